package systemd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// What the sections of hb-operations(7) find is made here, and what they promise is looked
// at; their own lines come from the page. A line is for the machines before its colon.
var (
	before = map[string]string{
		"GO BACK AFTER AN UPGRADE": `
			web2 web3: dpkg -i PACKAGE && hb wait ready members=3`,
		"BACK UP": `
			web1 web2 web3: dpkg -i PACKAGE && hb wait ready members=3`,
		"RESTORE TO NEW MACHINES": `
			web1 web2 web3: dpkg -P hb`,
		"RECOVER AFTER THE LOSS OF MOST VOTERS": `
			web1: hb wait voters=3
			web2 web3: systemctl stop hb
			web1: until hb status | grep no-quorum; do sleep 0.1; done`,
		"RECOVER FROM AN ENTRY THAT HB CANNOT APPLY": `
			web1: mkdir -p /etc/hb/hb.d && printf '[tasks.failover]\ncommand = ["true"]\n' >/etc/hb/hb.d/failover.toml && systemctl reload hb
			web1: timeout 30 sh -c 'until hb schedule add failover @yearly failover; do sleep 0.2; done'
			web1: echo "entry to give up: $(hb log append cause)"`,
		"REPLACE THE CERTIFICATE AUTHORITY": `
			web1: hb token create
			web3: hb join TOKEN`,
		"ADD WORKERS IN A CLOUD": `
			web3: hb leave --yes && dpkg -P hb`,
		"MOVE TO OTHER ADDRESSES": `
			web2 web3: sed -i '/^.discover/a beacons = false' /etc/hb/hb.toml && systemctl restart hb && hb wait members=3
			web1 web2 web3: ip addr flush dev eth0 && ip addr add $(hostname | sed s/web/10.0.1./)/24 brd + dev eth0`,
		"USE IPV6": `
			web1 web2 web3: dpkg -P hb && ip addr flush dev eth0
			web1 web2: ip addr add $(hostname | sed s/web/fd00::/)/64 dev eth0 nodad && dpkg -i PACKAGE`,
	}
	after = map[string]string{
		"UPGRADE": `
			web1: dpkg -s hb | grep 'Version: 2'
			web2: dpkg -s hb | grep 'Version: 1'`,
		"GO BACK AFTER AN UPGRADE": `
			web3: dpkg -i OLD-PACKAGE && hb recover --rejoin --yes && systemctl start hb
			web1: hb wait members=3 voters=3 && dpkg -s hb | grep 'Version: 1'`,
		"BACK UP": `
			web1: rm /var/backups/hb && sed 's/.* root //' /etc/cron.d/hb | sh && test -s /var/backups/hb`,
		"REPLACE A MACHINE": `
			web1: hb wait members=3 && test $(hb members -o plain | wc -l) = 3`,
		"RECOVER AFTER THE LOSS OF MOST VOTERS": `
			web1: hb wait members=2 leader && test $(hb members -o plain | wc -l) = 2`,
		"RECOVER FROM AN ENTRY THAT HB CANNOT APPLY": `
			web1: hb wait members=2 leader && ! hb status | grep paused`,
		"REPLACE THE CERTIFICATE AUTHORITY": `
			web1: hb wait members=3 voters=3`,
		"UNINSTALL": `
			web3: ! ls /etc/hb /var/lib/hb
			web1: hb wait members=2 gone=web3`,
		"ADD A WITNESS TO TWO MACHINES": `
			web1: hb wait voters=3 && hb members | grep 'web3.*voter.*drained'`,
		"ADD WORKERS IN A CLOUD": `
			web3: hb join --replace --timeout 5m --seed exec:/usr/local/bin/peers TOKEN && hb leave --yes
			web3: hb join --replace --timeout 5m --seed exec:/usr/local/bin/peers TOKEN
			web1: hb wait workers=1 && hb run --pool spot -- true && hb token create
			web3: hb leave --yes && hb join TOKEN
			web1: hb wait members=3 voters=3`,
		"USE IPV6": `
			web1: hb wait members=2 && hb members | grep 'web2.*fd00::2'
			web2: hb init --no-start --config /tmp/six/hb.toml --data /tmp/six 2>&1 | grep 'so its node listens on \[::\]$'`,
		"MOVE TO OTHER ADDRESSES": `
			web1 web2 web3: hb wait members=3 leader && timeout 60 sh -c 'until test $(hb members | grep -c 10.0.1.) = 3; do sleep 0.1; done'`,
	}
)

// operations are the machines of the page, and what its words in capitals stand for.
type operations struct {
	t        *testing.T
	machines map[string]*machine
	words    map[string]string
}

// What matters of the page are its sections, and its blocks with lines behind a prompt,
// which are typed; the others of these are printed, among other things.
var (
	parts  = regexp.MustCompile("(?ms)^###? ([^\n]+)$|^```console\n(.*?)^```")
	typed  = regexp.MustCompile(`^(web\d)# (.*)$`)
	entry  = regexp.MustCompile(`entry to give up: (\d+)`)
	tokens = regexp.MustCompile(`hb[12]_[0-9a-v]{20,}`)
)

// course is the order in which the sections are typed. Each finds the machines as the last has left them.
var course = []string{
	"INSTALL", "UPGRADE", "GO BACK AFTER AN UPGRADE", "BACK UP", "RESTORE TO NEW MACHINES", "REPLACE A MACHINE",
	"RECOVER AFTER THE LOSS OF MOST VOTERS", "RECOVER FROM AN ENTRY THAT HB CANNOT APPLY", "REPLACE THE CERTIFICATE AUTHORITY",
	"REMOVE A MEMBER", "UNINSTALL", "ADD A WITNESS TO TWO MACHINES", workersSection, "MOVE TO OTHER ADDRESSES", "USE IPV6",
}

// workersSection is the one section of the course whose lines are in hb-workers(7).
const workersSection = "ADD WORKERS IN A CLOUD"

// consoleBlocks returns a page of the manual, and its console blocks by their headings.
func consoleBlocks(t *testing.T, name string) (page string, blocks map[string][]string) {
	t.Helper()
	text, err := os.ReadFile("../../man/" + name + ".7.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks = map[string][]string{}
	section := ""
	for _, part := range parts.FindAllStringSubmatch(string(text), -1) {
		if part[1] != "" {
			section = part[1]
		} else {
			blocks[section] = append(blocks[section], part[2])
		}
	}
	return string(text), blocks
}

func TestEveryLineOfTheManualOfOperationsDoesWhatItSays(t *testing.T) {
	t.Parallel()
	page, blocks := consoleBlocks(t, "hb-operations")
	_, ofWorkers := consoleBlocks(t, "hb-workers")
	blocks[workersSection] = append(blocks[workersSection], ofWorkers[workersSection]...)
	got := slices.Sorted(maps.Keys(blocks))
	want := slices.Sorted(slices.Values(course))
	if !slices.Equal(got, want) {
		t.Fatalf("the sections with lines to type are %q, but the course has %q", got, want)
	}
	o := threeMachines(t)
	for _, m := range o.machines {
		m.layUnits(page)
	}
	lines := 0
	for _, section := range course {
		o.prepare(before[section])
		if section == "UPGRADE" {
			o.words["PACKAGE"] = packagesAt + "/2.deb"
		}
		for _, block := range blocks[section] {
			lines += o.console(block)
		}
		o.prepare(after[section])
	}
	if lines < 40 {
		t.Errorf("the page has %d lines to type", lines)
	}
}

// packagesAt is where machines have the packages.
const packagesAt = "/var/hb-packages"

// threeMachines boots web1, web2 and web3 on a network of their own, with two versions of
// hb's package.
func threeMachines(t *testing.T) *operations {
	t.Helper()
	for _, tool := range []string{"dpkg-deb", "ip", "script"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("SKIPPED: %s is not installed, so hb-operations(7) is NOT tested in this run", tool)
		}
	}
	o := &operations{t: t, machines: map[string]*machine{}, words: map[string]string{"PACKAGE": packagesAt + "/1.deb", "OLD-PACKAGE": packagesAt + "/1.deb"}}
	packages := t.TempDir()
	for i := range 3 {
		o.machines[fmt.Sprint("web", i+1)] = switchOn(t, func(root string) {
			if i == 0 {
				makePackages(t, packages)
			}
			if err := os.CopyFS(filepath.Join(root, packagesAt), os.DirFS(packages)); err != nil {
				t.Fatal(err)
			}
		})
	}
	lan := newLAN(t)
	for name, m := range o.machines {
		m.up()
		lan.plug(name, m)
	}
	return o
}

// makePackages makes 1.deb and 2.deb, of the tree that this is, or 1.deb of an older hb
// if HB_OLD names one. scripts/packages/try tries what is released.
func makePackages(t *testing.T, into string) {
	t.Helper()
	tree := t.TempDir()
	if err := os.CopyFS(tree, os.DirFS("root")); err != nil {
		t.Fatal(err)
	}
	run := func(line string) {
		t.Helper()
		cmd := exec.Command("sh", "-ec", line)
		cmd.Env = append(os.Environ(), "tree="+tree, "into="+into)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	run(`mkdir -p "$tree/usr/bin" "$tree/DEBIAN"
		for script in preinst:preinstall postinst:postinstall prerm:preremove postrm:postremove; do
			install -m 755 "../packages/${script#*:}" "$tree/DEBIAN/${script%:*}"
		done`)
	layProgram(t, into)
	for _, version := range []string{"1", "2"} {
		control := "Package: hb\nVersion: " + version + "\nArchitecture: " + runtime.GOARCH + "\nMaintainer: hb\nDescription: hb, for a test\n"
		if err := os.WriteFile(filepath.Join(tree, "DEBIAN/control"), []byte(control), 0o644); err != nil {
			t.Fatal(err)
		}
		program := "$into/hb"
		if old := os.Getenv("HB_OLD"); old != "" && version == "1" {
			program = old
		}
		run(`cp "` + program + `" "$tree/usr/bin/hb"; dpkg-deb --root-owner-group -Znone --build "$tree" "$into/` + version + `.deb"`)
	}
	run(`rm "$into/hb"`)
}

// filled puts what they stand for in the place of a line's words in capitals.
func (o *operations) filled(line string) string {
	return regexp.MustCompile(`[A-Z]+(-[A-Z]+)*`).ReplaceAllStringFunc(line, func(word string) string {
		if is, known := o.words[word]; known {
			return is
		}
		return word
	})
}

// prepare has machines run lines that the page does not have.
func (o *operations) prepare(lines string) {
	o.t.Helper()
	for line := range strings.Lines(lines) {
		names, command, _ := strings.Cut(strings.TrimSpace(line), ": ")
		for _, name := range strings.Fields(names) {
			o.learn(o.machines[name].sh(o.filled(command)))
		}
	}
}

// learn remembers the token and the entry that were printed last.
func (o *operations) learn(printed string) {
	if found := entry.FindStringSubmatch(printed); found != nil {
		o.words["ENTRY"] = found[1]
	}
	if all := tokens.FindAllString(printed, -1); len(all) > 0 {
		o.words["TOKEN"] = all[len(all)-1]
	}
}

// console types the lines of a block, one after the other, and counts them. Each must
// succeed, and print the lines that follow it in the page, where "..." is anything.
func (o *operations) console(block string) (lines int) {
	o.t.Helper()
	printed, line := "", ""
	for next := range strings.Lines(block) {
		next = strings.TrimSuffix(next, "\n")
		if words := typed.FindStringSubmatch(next); words != nil {
			line, lines = next, lines+1
			printed = o.machines[words[1]].typed(o.filled(words[2]))
			o.learn(printed)
			continue
		}
		want := strings.ReplaceAll(regexp.QuoteMeta(next), `\.\.\.`, ".*")
		if !regexp.MustCompile("(?m)^" + want + "\r?$").MatchString(printed) {
			o.t.Errorf("%s\nprints no line %q:\n%s", line, next, printed)
		}
	}
	return lines
}

// typed runs a line as root types it: on a terminal, where questions are answered by yes.
// /tmp is the machine's own. The terminal has a size, for hb 0.1 asks on no other.
func (m *machine) typed(line string) string {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	from := time.Now()
	cmd := m.command(ctx, "sh", "-c", `cd /tmp && exec script --quiet --return --command "stty cols 80 rows 24; $0" /dev/null`, line)
	keyboard, keys, err := os.Pipe()
	if err != nil {
		m.t.Fatal(err)
	}
	defer keyboard.Close()
	defer keys.Close() // only now: script waits two seconds after an end of its input
	keys.WriteString("y\n")
	cmd.Stdin = keyboard
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Fatalf("%s: %v\n%s\nthe journal:\n%s", line, err, out, m.sh("journalctl --no-pager -n 60 -u hb"))
	}
	m.t.Logf("%5.1f s  %s", time.Since(from).Seconds(), line)
	return string(out)
}
