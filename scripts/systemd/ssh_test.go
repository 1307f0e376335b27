package systemd

import (
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hb/core/text/shellwords"
)

var compareSSH = flag.Bool("ssh", false, "compare hb exec with ssh")

// A chore is something that an administrator does on all machines.
type chore struct {
	name   string
	user   string // default: root
	before string // runs on the machines' consoles
	line   string // runs through ssh, and through hb exec
	after  string // runs on the consoles; it shows the effect, and undoes it
	only   string // the machine, if it is not all of them
	want   string // matches what ssh gives, so that two equal failures do not pass
}

// sshSetUp prepares a machine. Its data directory is a small file system, so that a chore can fill it.
const sshSetUp = `
	useradd -m -s /bin/bash -p '*' -G adm alice
	echo 'alice ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/alice
	echo "127.0.1.1 $(hostname)" >>/etc/hosts
	echo 'SITE="north pole"' >>/etc/environment
	printf '%s\n' '@adm soft nofile 2345' 'alice hard nofile 3456' '* - nproc 777' 'root soft stack 4096' >/etc/security/limits.d/site.conf
	printf '%s\n' 'AuthorizedKeysFile /etc/ssh/test/id.pub' 'StrictModes no' 'HostKey /etc/ssh/test/id' >/etc/ssh/sshd_config.d/test.conf
	install -o alice -m 600 /etc/ssh/test/id /home/alice/id
	mkdir -p /var/lib/hb /etc/hb/hb.d /srv/from /srv/to
	mount -t tmpfs -o size=400M,mode=711 data /var/lib/hb
	dpkg -i ` + packagesAt + `/1.deb
	printf '[socket]\nadmin = ["alice"]\n' >/etc/hb/hb.d/alice.toml
	usermod -aG hb alice
	chmod 755 /sys/fs/cgroup
	systemctl start ssh systemd-logind systemd-user-sessions
	loginctl enable-linger alice
	systemctl start user@$(id -u alice)`

func chores() []chore {
	const stopServer = `; grep -c '^State:.[SR]' /proc/$(cat /tmp/pid)/status; kill $(cat /tmp/pid); rm /tmp/pid`
	const nodePID = `systemctl show -P MainPID hb`
	return []chore{
		{name: "identity", user: "alice", line: `id; pwd; umask; echo $HOME $USER $LOGNAME $SHELL`, want: `adm.*/home/alice.*/bin/bash`},
		{name: "root", line: `id -un; pwd; echo $SHELL; grep -E 'NoNewPrivs|CapEff' /proc/self/status`, want: `root\n/root\n`},
		{name: "environment", user: "alice", line: `echo $SITE`, want: `north pole`},
		{name: "limits", user: "alice", line: `grep -E 'open files|processes' /proc/self/limits`, want: `777.*2345 +3456`},
		{name: "limits-of-root", line: `ulimit -s`, want: `4096`},
		{name: "exit-code", line: `echo out; echo err >&2; exit 7`, want: `exit 7.*out.*err`},
		{name: "input", line: `cat >/etc/motd`, after: `cat /etc/motd; rm /etc/motd`, want: `some input`},
		{name: "pipeline", line: `yes | head -1; seq 50000`, want: `y\n1\n.*50000`},
		{name: "sudo", user: "alice", line: `sudo id -un`, want: `exit 0.*root`},
		{name: "su", line: `su - alice -c 'id -un; sudo id -un'`, want: `alice\nroot`},
		{name: "add-user", line: `useradd -m bob && echo bob:secret | chpasswd`, after: `passwd -S bob | cut -d' ' -f2; userdel -r bob 2>/dev/null`, want: `\nP`},
		{name: "nohup", user: "alice", line: `nohup sleep 999 >log 2>&1 & echo $! >/tmp/pid`, after: `sleep 1` + stopServer, want: `after\n1`},
		{name: "daemon", line: `start-stop-daemon -S -b -m -p /tmp/pid -x /bin/sleep -- 999`, after: `systemctl stop hb; systemctl start hb` + stopServer, want: `after\n1`},
		{name: "tmux", user: "alice", line: `tmux new -d -s work 'sleep 999'`, after: `sleep 1; su alice -c 'tmux ls -F "#S"; tmux kill-server'`, want: `work`},
		{name: "service", line: `systemd-run -q -u web sleep 999 && systemctl restart web`, after: `systemctl is-active web; systemctl stop web`, want: `\nactive`},
		{name: "user-service", user: "alice", line: `systemd-run --user -q -u own sleep 999; systemctl --user is-active own; systemctl --user stop own`, want: `\nactive`},
		{name: "mount", line: `mount -t tmpfs scratch /srv/to`, after: `findmnt -no SOURCE /srv/to; umount /srv/to`, want: `scratch`},
		{name: "fuse", line: `echo shared >/srv/from/file; bindfs /srv/from /srv/to`, after: `sleep 1; cat /srv/to/file; umount /srv/to`, want: `shared`},
		{name: "network", line: `ip link set eth0 down; sleep 15; ip link set eth0 up; sleep 3; echo back`, want: `exit 0.*back`},
		{name: "firewall", only: "web3", want: `exit 0.*open`,
			line: `nft 'add table inet t; add chain inet t i { type filter hook input priority 0; }; add rule inet t i meta l4proto tcp drop' && sleep 20 && nft delete table inet t && echo open`},
		{name: "drain", only: "web2", user: "alice", line: `sudo hb drain 2>/dev/null && echo drained && hb resume`, want: `exit 0.*drained`},
		{name: "drained", only: "web2", before: `hb drain --kill-after 0s`, line: `echo here`, after: `hb resume`, want: `here`},
		{name: "stop-hb", line: `systemctl stop hb; systemctl is-active hb; systemctl start hb; systemctl is-active hb`, want: `inactive\nactive`},
		{name: "upgrade-hb", before: `dpkg -i ` + packagesAt + `/1.deb; ` + nodePID + ` >/tmp/old`, line: `dpkg -i ` + packagesAt + `/2.deb >/dev/null`,
			after: `dpkg-query -W hb; ` + nodePID + ` | cmp -s - /tmp/old || echo restarted`, want: `exit 0.*hb\t2\nrestarted`},
		{name: "reconfigure-hb", only: "web2", want: `exit 0.*done`, // a second runner process takes over, and must stay, too
			line: `mkdir -p /run/systemd/system/hb.service.d; printf '[Service]\nLimitRTTIME=%s\n' $(date +%s) >/run/systemd/system/hb.service.d/limit.conf
				systemctl daemon-reload; systemctl restart hb; sleep 3; systemctl stop hb; sleep 1; systemctl start hb; echo done`},
		{name: "remove-hb", only: "web3", line: `dpkg -r hb >/dev/null && ! test -e /usr/bin/hb && dpkg -i ` + packagesAt + `/2.deb >/dev/null 2>&1`,
			after: `dpkg --audit hb | grep -c half; systemctl is-active hb`, want: `exit 0.*0\nactive`},
		{name: "full-disk", only: "web3", before: `cat /dev/zero >/var/lib/hb/junk; until hb status | grep -q 'is full'; do sleep 1; cat /dev/zero >>/var/lib/hb/junk; done`,
			line: `df --output=pcent /var/lib/hb; seq 20000; rm /var/lib/hb/junk`, after: `test -e /var/lib/hb/junk || echo freed`, want: `exit 0.*100%.*20000.*freed`},
	}
}

// An outcome is what a line has given on one machine.
type outcome struct {
	Node           string
	Exit           json.Number
	Stdout, Stderr string
}

// A way runs the line of a chore on some machines, from the console of another.
type way func(t *testing.T, from *machine, c chore, names []string) []outcome

// asUser returns a line that runs as the user of a chore.
func (c chore) asUser(line string) string {
	if c.user == "" {
		return line
	}
	return shellwords.Join("runuser", "-u", c.user, "--", "sh", "-c", line)
}

// console runs a line on a machine, and returns its output whatever its exit code.
func console(m *machine, line string) string {
	out, _ := m.try("env", "-i", "-C", "/", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh", "-c", line)
	return out
}

func throughSSH(_ *testing.T, from *machine, c chore, names []string) (all []outcome) {
	key := "/etc/ssh/test/id"
	if c.user != "" {
		key = "/home/" + c.user + "/id"
	}
	// All connections stand before the first command starts, because that may cut the network.
	connect, run := "", ""
	for _, name := range names {
		ssh := "ssh -F none -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR -S /tmp/" + name + ".ssh -i " + key + " 10.0.0." + name[3:]
		connect += c.asUser(ssh+" -M -N -f") + " >/dev/null 2>&1\n"
		command := c.asUser(ssh + " " + shellwords.Quote("sleep 1; "+shellwords.Join("sh", "-c", c.line)))
		run += fmt.Sprintf("{ echo some input | %s >/tmp/%s.out 2>/tmp/%[2]s.err; printf $? >/tmp/%[2]s.exit; %s -O exit; } &\n", command, name, ssh)
	}
	console(from, "rm -f /tmp/web?.*\n"+connect+run+"wait")
	for _, name := range names {
		read := func(ext string) string { return console(from, "cat /tmp/"+name+ext) }
		all = append(all, outcome{name, json.Number(read(".exit")), read(".out"), read(".err")})
	}
	return all
}

func throughExec(t *testing.T, from *machine, c chore, names []string) []outcome {
	line := shellwords.Join("hb", "exec", "--json", "--stdin", "--on", strings.Join(names, ","), "--", "sh", "-c", c.line)
	out := console(from, "echo some input | "+c.asUser(line)+" 2>/tmp/said")
	if said := console(from, "cat /tmp/said"); said != "" {
		t.Log(said)
	}
	var task struct{ Elements []outcome }
	err := json.Unmarshal([]byte(out), &task)
	if err != nil {
		t.Fatalf("hb exec printed %q: %v", out, err)
	}
	return task.Elements
}

// do does a chore in one way, and returns a transcript for each machine.
func (c chore) do(t *testing.T, machines map[string]*machine, through way) map[string]string {
	names := []string{"web1", "web2", "web3"}
	if c.only != "" {
		names = []string{c.only}
	}
	for _, name := range names {
		console(machines[name], c.before)
	}
	machines["web1"].until(`hb exec --timeout 20s -- true`)
	transcripts := map[string]string{}
	for _, o := range through(t, machines["web1"], c, names) {
		transcripts[o.Node] = fmt.Sprintf("exit %s\n%s-- stderr\n%s-- after\n%s", o.Exit, o.Stdout, o.Stderr, console(machines[o.Node], c.after))
	}
	return transcripts
}

// startSSHCluster starts three members that also run sshd.
func startSSHCluster(t *testing.T) map[string]*machine {
	lan, files := newLAN(t), t.TempDir()
	makePackages(t, filepath.Join(files, packagesAt))
	run := func(line string, args ...string) {
		out, err := exec.Command("sh", append([]string{"-ec", line}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	run(`mkdir -p "$0/etc/ssh/test"; ssh-keygen -q -t ed25519 -N '' -f "$0/etc/ssh/test/id"`, files)
	machines := map[string]*machine{}
	for _, name := range []string{"web1", "web2", "web3"} {
		m := switchOn(t, func(root string) { run(`mkdir -p "$1"; cp -a "$0"/* "$1"`, files, root) })
		machines[name] = m
		m.up()
		lan.plug(name, m)
		m.sh("set -e; cd /" + sshSetUp)
	}
	token := machines["web1"].sh("hb init --allow-exec 2>/dev/null")
	machines["web2"].sh("hb join --allow-exec " + token)
	machines["web3"].sh("hb join --allow-exec " + token)
	machines["web1"].sh("hb wait members=3 voters=3 leader --timeout 60s")
	return machines
}

func TestExecDoesWhatSSHDoes(t *testing.T) {
	if !*compareSSH {
		t.Skip("SKIPPED: it takes minutes, so hb exec is NOT compared with ssh here; scripts/soak ssh does that")
	}
	for _, program := range []string{"/usr/sbin/sshd", "ssh", "sudo", "nft", "bindfs", "tmux", "dpkg-deb"} {
		_, err := exec.LookPath(program)
		if err != nil {
			t.Fatal(err)
		}
	}
	machines := startSSHCluster(t)
	for _, c := range chores() {
		t.Run(c.name, func(t *testing.T) {
			bySSH := c.do(t, machines, throughSSH)
			byExec := c.do(t, machines, throughExec)
			for name, want := range bySSH {
				if !regexp.MustCompile("(?s)" + c.want).MatchString(want) {
					t.Fatalf("on %s, ssh gave\n%.1000s\nwant a match of %q", name, want, c.want)
				}
				if got := byExec[name]; got != want {
					t.Fatalf("on %s, hb exec gave\n%.1000s\nand ssh gave\n%.1000s", name, got, want)
				}
			}
		})
	}
	t.Run("hint-of-hb-run", func(t *testing.T) {
		got := console(machines["web1"], `hb run --user root -- su alice -c 'sudo id'`)
		if !strings.Contains(got, "hint: allow_setuid") {
			t.Errorf("got %q, want a hint at allow_setuid", got)
		}
	})
	t.Run("reboot", func(t *testing.T) { // ssh exits 0 or 255, by chance
		got := console(machines["web1"], `hb exec --on web3 -- systemctl reboot; echo exit $?`)
		if !strings.HasSuffix(got, "exit 0\n") {
			t.Errorf("got %q, want exit 0", got)
		}
	})
}
