package systemd

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var examplesDeb = flag.String("examples", "", "run the manual's examples with the package `FILE`")

// examplePrograms are the Debian packages that the examples use. They are installed on the
// test's machines, not on this one.
const examplePrograms = "apache2-utils bsd-mailx ca-certificates cron curl dpkg-dev exim4-daemon-light gcc jq libc6-dev make " +
	"nginx-light openssh-server openssl postgresql-15 rsync snakemake ansible-core prometheus"

// stepTimeout is how long a step may take. The longest compiles hb.
const stepTimeout = 10 * time.Minute

// TestExamplesRun runs the steps of each page on three new machines.
func TestExamplesRun(t *testing.T) {
	if *examplesDeb == "" {
		t.Skip("SKIPPED: the manual's examples take long, so they are NOT run here; scripts/soak examples runs them")
	}
	files := prepareFiles(t)
	for _, p := range pages {
		t.Run(p.name, func(t *testing.T) {
			sections := p.sections(t)
			l := newLab(t, files)
			// The first section sets the machines up for all others.
			l.runSection(t, sections[0])
			for _, s := range sections[1:] {
				t.Run(s.name, func(t *testing.T) { l.runSection(t, s) })
			}
		})
	}
}

// prepareFiles returns a directory with the packages and other files that the machines of a lab need.
func prepareFiles(t *testing.T) string {
	if os.Geteuid() != 0 {
		t.Fatal("the machines need root")
	}
	files := t.TempDir()
	shared, err := os.MkdirTemp("/mnt", "hb-shared-") // the machines have their own /tmp and /var
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(shared) })
	prepare := exec.Command("bash", "-ec", `
		mkdir -p "$1/debian/partial"
		apt-get install -qy --download-only --no-install-recommends --no-upgrade \
			-o Debug::NoLocking=1 -o Dir::Cache::archives="$1/debian" `+examplePrograms+`
		cp "$2" "$1/hb.deb"
		echo "$3" >"$1/shared"
		echo "${HB_DASK-}" >"$1/dask"
		cp testdata/steps.bash ../../man/hb-operations.7.md "$1"
		go env GOROOT GOCACHE GOMODCACHE >"$1/go.env"
		tar -C ../.. -cf "$1/source.tar" go.mod go.sum main.go commands core man netutil`, "bash", files, *examplesDeb, shared)
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return files
}

// A lab is the machines web1, web2 and web3 on a network of their own.
type lab struct {
	lan      lan
	machines map[string]*machine
	token    string // the join token that a step printed last
}

// newLab boots the machines, with a copy of files in packagesAt.
func newLab(t *testing.T, files string) *lab {
	l := &lab{lan: newLAN(t), machines: map[string]*machine{}}
	for _, name := range []string{"web1", "web2", "web3"} {
		l.machines[name] = switchOn(t, func(root string) {
			if err := os.CopyFS(filepath.Join(root, packagesAt), os.DirFS(files)); err != nil {
				t.Fatal(err)
			}
		})
		l.machines[name].up()
		l.lan.plug(name, l.machines[name])
	}
	var all sync.WaitGroup
	for name, m := range l.machines {
		all.Go(func() {
			if out, err := m.runStep(t.Context(), "root", "", "prepare_machine"); err != nil {
				t.Errorf("%s: %v: %s", name, err, out)
			}
		})
	}
	all.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return l
}

func (l *lab) runSection(t *testing.T, s section) {
	if s.name == "Dask" && os.Getenv("HB_DASK") == "" {
		t.Skip("SKIPPED: HB_DASK names no Python environment with dask-jobqueue, so that recipe is NOT tested")
	}
	began := time.Now()
	for _, st := range s.steps {
		switch st.who {
		case "not run":
			t.Logf("not run: %s", strings.Join(strings.Fields(st.script), " "))
		case "elsewhere", "prose":
		case "off":
			l.off(t, st.script)
		case "on":
			l.on(st.script)
		case "reboots":
			l.awaitReboot(t, st.script)
		default:
			for who := range strings.FieldsSeq(st.who) {
				l.run(t, who, st)
			}
		}
	}
	t.Logf("%5.1f s  %s", time.Since(began).Seconds(), s.name)
}

// runStep runs a script after steps.bash, in an environment like that of a login.
func (m *machine) runStep(ctx context.Context, user, token, script string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	script = fmt.Sprintf("PACKAGE=%[1]s/hb.deb TOKEN=%[2]s\n. %[1]s/steps.bash\n%[3]s", packagesAt, token, script)
	cmd := m.command(ctx, "env", "-i", "/usr/sbin/runuser", "-u", user, "--", "/bin/bash", "-c", script)
	cmd.WaitDelay = time.Second
	return cmd.CombinedOutput()
}

// run runs a step as [USER@]MACHINE.
func (l *lab) run(t *testing.T, who string, st step) {
	user, name, ok := strings.Cut(who, "@")
	if !ok {
		user, name = "root", who
	}
	m := l.machines[name]
	if m == nil {
		t.Fatalf("line %d: there is no machine %q", st.line, name)
	}
	out, err := m.runStep(t.Context(), user, l.token, st.script)
	if err != nil {
		journal := m.sh("journalctl --no-pager -n 200 | grep -vE 'runuser|kernel|journald' | tail -n 15")
		t.Fatalf("line %d, %s: %s\n%v:\n%s\nthe journal:\n%s", st.line, who, st.script, err, out, journal)
	}
	if token := tokens.Find(out); token != nil {
		l.token = string(token)
	}
}

// off cuts the power of a machine.
func (l *lab) off(t *testing.T, name string) {
	l.lan.ip("-n", l.lan.name, "link", "del", name)
	if err := syscall.Kill(l.machines[name].pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-l.machines[name].over
}

func (l *lab) on(name string) {
	// The kernel may not have removed the link of the last boot yet.
	_ = exec.Command("ip", "-n", l.lan.name, "link", "del", name).Run()
	l.machines[name].power()
	l.machines[name].up()
	l.lan.plug(name, l.machines[name])
}

// awaitReboot waits until each of the named machines has shut down, and starts it again.
func (l *lab) awaitReboot(t *testing.T, names string) {
	waiting := strings.Fields(names)
	for deadline := time.Now().Add(3 * time.Minute); len(waiting) > 0; {
		if time.Now().After(deadline) {
			t.Fatalf("%v did not reboot:\n%s", waiting, l.machines[waiting[0]].sh("hb tasks; journalctl --no-pager -n 25"))
		}
		select {
		case <-l.machines[waiting[0]].over:
			l.on(waiting[0])
			waiting = waiting[1:]
		case <-time.After(50 * time.Millisecond):
			waiting = append(waiting[1:], waiting[0])
		}
	}
}
