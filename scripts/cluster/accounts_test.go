package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/netutil/nettest"
	"hb/scripts/nodes"
)

// A machine is a host of a lan with its own accounts, processes and directories. hb uses its
// default paths there. All machines of a test share /mnt, which has the programs.
type machine struct {
	*node
	t    *testing.T
	init int // the process that holds its namespaces
}

// hbAccount is the ID that bootScript gives the user hb.
const hbAccount = 990

// bootScript sets a machine up, and then stays as its first process. The users alice and bob
// are in the group hb, and $0 is the directory that becomes /mnt.
const bootScript = `set -eu
mount --bind "$0" /mnt
cd /
for dir in /etc /run /home /var/lib /var/cache /var/tmp /dev/shm /tmp; do
	mount -t tmpfs -o mode=755 none $dir
done
chmod 1777 /tmp /var/tmp /dev/shm
printf '%s\n' root:x:0:0::/home/root:/bin/sh hb:x:990:990::/:/bin/false \
	alice:x:2101:2101::/home/alice:/bin/sh bob:x:2102:2102::/home/bob:/bin/sh >/etc/passwd
printf '%s\n' root:x:0: hb:x:990:alice,bob alice:x:2101: bob:x:2102: >/etc/group
for user in root alice bob; do
	install -d -m 700 -o $user /home/$user
done
mkdir -p /etc/hb/hb.d
: >/run/booted
while :; do
	sleep 3600
done`

// newMachines returns members that were set up as the README says, and that define some named tasks.
func newMachines(t *testing.T, count int, definitions string) (machines []*machine, shared string) {
	t.Helper()
	l := newLAN(t, count)
	for _, program := range []string{"unshare", "nsenter", "setpriv"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: without %s (Debian package util-linux), several users are NOT tested in this run", program)
		}
	}
	shared = t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const install = `chmod 1777 "$0" && install -m 755 "$1" "$0/hb" && install -m 755 "$2" "$0/test"`
	if r := output(t, exec.Command("sh", "-c", install, shared, binary(t), self)); r.code != 0 {
		t.Fatalf("installing the programs: %s", r.err)
	}
	c := &cluster{t: t}
	for i := range count {
		m := &machine{node: c.add(fmt.Sprintf("n%d", i+1), fmt.Sprintf("10.77.0.%d:7117", i+1)), t: t}
		m.boot(l.host(i), shared)
		// The slots are for the many tasks that run at once.
		flags := " --no-start --allow-exec --slots 64 --name " + m.Name
		if i == 0 {
			c.token = strings.TrimSpace(m.must("root", "hb init"+flags))
		} else {
			m.must("root", "hb join"+flags+" "+c.token+" "+c.nodes[0].Addr)
		}
		m.must("root", "cat >/etc/hb/hb.d/tasks.toml <<'END'\n"+definitions+"\nEND")
		m.Instead = m.command("root", "hb", "node").Args
		c.start(m.node)
		m.must("root", fmt.Sprintf("hb wait ready leader members=%d --timeout 60s", i+1))
		machines = append(machines, m)
	}
	return machines, shared
}

// boot starts the machine's first process. When the test kills that, the kernel kills all others.
func (m *machine) boot(netns, shared string) {
	m.t.Helper()
	cmd := nodes.Command(netns, "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", bootScript, shared)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	m.init = cmd.Process.Pid
	nettest.Eventually(m.t, m.Name+" has booted", func() bool {
		_, err := os.Stat(filepath.Join(m.proc(), "root/run/booted"))
		return err == nil
	})
}

func (m *machine) proc() string { return fmt.Sprintf("/proc/%d", m.init) }

// command returns a command that runs as if a user had logged in to the machine.
func (m *machine) command(user string, argv ...string) *exec.Cmd {
	namespaces := m.proc() + "/ns/"
	args := []string{
		"--net=" + namespaces + "net", "--mount=" + namespaces + "mnt", "--pid=" + namespaces + "pid_for_children",
		"setpriv", "--reuid", user, "--regid", user, "--init-groups",
		"env", "-i", "-C", "/home/" + user, "HOME=/home/" + user, "PATH=/mnt:/usr/bin:/bin",
	}
	return exec.Command("nsenter", append(args, argv...)...)
}

// must runs a shell script as a user, and returns its output. Each command has to succeed. The
// script is in no command line, where other users would see it.
func (m *machine) must(user, script string) string {
	m.t.Helper()
	cmd := m.command(user, "sh", "-eu")
	cmd.Stdin = strings.NewReader("{\n" + script + "\n} </dev/null")
	r := output(m.t, cmd)
	if r.code != 0 {
		m.t.Fatalf("a script of %s on %s: exit %d\n%s%s", user, m.Name, r.code, r.out, r.err)
	}
	return r.out
}
