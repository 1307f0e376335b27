package systemd

import (
	"testing"
)

const tasks = `cat >>/etc/hb/hb.toml <<'EOT'
[tasks.nap]
command = ["sleep", "600"]
[tasks.who]
command = ["id", "-un"]
[tasks.mount]
command = ["mount", "-t", "tmpfs", "hb-task", "/mnt"]
user = "root"
[tasks.ask]
command = ["hb", "members", "-o", "plain"]
EOT`

// Tasks outlive the daemon in a scope of their own, and new ones run after whatever
// has happened to the daemon.
func TestATaskRunsAfterEveryEndOfTheDaemon(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("ip link set lo up && systemd-sysusers")
	m.sh("hb init --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1")
	m.sh("systemctl stop hb")
	m.sh(tasks)
	m.sh("systemctl start hb && hb wait ready leader")
	for range 3 {
		m.want("hb run who", "hb")
		m.sh("hb submit --once nap")
		m.until("pgrep -x sleep")
		const naps = "systemctl is-active 'hb-tasks-*.scope' && pgrep -x sleep | xargs"
		before := m.sh(naps)
		m.sh("systemctl restart hb && hb wait ready leader")
		m.want("hb run who", "hb")
		m.sh("systemctl kill --signal=KILL --kill-who=main hb")
		m.until("systemctl is-active hb && hb wait ready leader --timeout 10s")
		m.want("hb run who", "hb")
		if after := m.sh(naps); after != before {
			t.Errorf("%q ran before the daemon ended, and %q after it", before, after)
		}
		m.sh("systemctl stop hb && ! pgrep -x sleep && ! pgrep -f '[h]b runner' && systemctl start hb && hb wait ready leader")
	}
	m.want("hb run who", "hb")

	// Before version 248 systemd did not tell a service's main process that it is that.
	m.sh("mkdir -p /etc/systemd/system/hb.service.d && printf '[Service]\nUnsetEnvironment=SYSTEMD_EXEC_PID\n' >/etc/systemd/system/hb.service.d/old.conf")
	m.sh("systemctl daemon-reload && systemctl stop hb && systemctl start hb && hb wait ready leader")
	m.want("hb run who && systemctl is-active 'hb-tasks-*.scope'", "active")
}

func TestTheServiceDoesWhatItsUnitPromises(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("ip link set lo up && systemd-sysusers && id hb")

	// hb init enables and starts it, and comes back when it is a member.
	m.sh("hb init --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1")
	m.want("systemctl is-enabled hb", "enabled")
	m.want("systemctl is-active hb", "active")
	m.until("systemctl show -P StatusText hb | grep -q '^leader, term [0-9]*, 1/1 alive$'")
	m.want("stat -c '%A %U %G' /run/hb /var/lib/hb", "drwxr-x--- root hb\ndrwx--x--x root root")

	// a reload
	m.sh(tasks)
	m.sh("systemctl reload hb")
	m.until("hb tasks defined | grep -q ^who")
	m.sh("cp /etc/hb/hb.toml /tmp/right && echo 'nonsense = 1' >>/etc/hb/hb.toml && ! systemctl reload hb")
	m.want("journalctl -u hb -o cat", "nonsense")
	m.sh("cp /tmp/right /etc/hb/hb.toml && systemctl reload hb")
	m.until("stat -c '%A %U %G' /run/hb/hb.sock | grep -qx 'srw-rw---- root hb'")

	// Tasks find a normal machine.
	m.want("hb run who", "hb")
	m.sh("hb run mount")
	m.want("grep hb-task /proc/1/mounts", "/mnt")
	m.want("hb run ask", "n1")

	// A restart, and a daemon that hangs, let tasks go on.
	m.sh("hb submit nap >/tmp/task")
	m.until("pgrep -x sleep >/tmp/pid")
	m.sh("systemctl restart hb && hb wait ready leader && kill -0 $(cat /tmp/pid)")
	m.sh("systemctl kill --signal=KILL --kill-who=main hb")
	m.until("test $(systemctl show -P NRestarts hb) = 1 && hb wait ready leader --timeout 10s")
	m.sh("kill -0 $(cat /tmp/pid)")

	// What needs the cluster waits for the target.
	m.sh("systemctl start hb-online.target")
	m.want("systemctl is-active hb-online.target hb-wait-online.service", "active\nactive")
	m.sh("systemctl restart hb")
	m.want("systemctl is-active hb-online.target", "active")

	// Its end ends tasks, and leaves nothing.
	m.sh("mkdir /tmp/container && mount --bind /run/hb /tmp/container")
	m.sh("systemctl stop hb")
	m.want("systemctl is-failed hb || true", "inactive")
	m.sh("! pgrep -x sleep && ! pgrep -f '[h]b runner'")
	m.want("setpriv --reuid 12345 --regid 12345 --clear-groups hb status 2>&1 || true", "/run/hb/hb.sock: no such socket")

	// A bind mount of the socket's directory works again after a start.
	m.sh("systemctl start hb && hb wait ready --socket /tmp/container/hb.sock --timeout 30s")
	m.want("stat -c '%A %U %G' /run/hb", "drwxr-x--- root hb")
	m.sh("systemctl stop hb")

	// Without credentials it does not try again and again.
	m.sh("mv /var/lib/hb /var/lib/hb.aside; systemctl start hb && exit 1; systemctl show -P ExecMainStatus hb | grep -x 78")
	m.want("systemctl is-failed hb", "failed")
	m.want("systemctl show -P StatusText hb", "this machine is not a member of a cluster yet")
	m.want("journalctl -u hb -p err -o cat", "this machine is not a member of a cluster yet")
}

func TestTheSocketGoesToAGroupThatIsMadeLaterAndWhoHasLeftIsNotStartedAgain(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("ip link set lo up; { userdel hb; groupdel hb; } 2>&1 || true; ! getent group hb") // in its own copy of /etc
	const other = "--config /tmp/other.toml"
	m.sh("hb init " + other + " --data /tmp/other --socket /tmp/other.sock --name n0 --no-start --bind 127.0.0.1:7200 >/tmp/token")
	m.sh("systemd-run --unit other hb node " + other)
	m.until("hb wait ready --socket /tmp/other.sock --timeout 5s")
	const join = "hb join @/tmp/token 127.0.0.1:7200 --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1"
	m.sh(join)
	m.want("stat -c '%A %U %G' /run/hb /run/hb/hb.sock", "drwxr-x--- root root\nsrw------- root root")

	m.sh("groupadd --system hb && systemctl reload hb")
	m.until("stat -c '%A %U %G' /run/hb/hb.sock | grep -qx 'srw-rw---- root hb'")
	m.until("stat -c '%A %U %G' /run/hb | grep -qx 'drwxr-x--- root hb'")
	m.sh("setpriv --reuid 12345 --regid $(getent group hb | cut -d: -f3) --clear-groups hb members -o plain | grep -q ^n1")

	m.want("systemctl is-enabled hb", "enabled")
	m.want("hb leave --yes --timeout 60s 2>&1", "disabled hb.service: ")
	m.want("systemctl is-enabled hb || true", "disabled")
	m.until("test $(systemctl is-active hb || true) = inactive")
	m.sh("systemctl start hb && exit 1; systemctl show -P ExecMainStatus hb | grep -x 78")
	m.want("systemctl show -P StatusText hb", "this machine has left its cluster")
	m.want("systemctl is-active hb || true", "failed")
	m.sh("systemctl reset-failed hb && " + join)
	m.want("systemctl is-enabled hb", "enabled")

	// A node that cannot start says why to whoever joins, and not only to the journal.
	m.sh("systemctl stop hb && sed -i 's/127.0.0.1:7117/127.0.0.1:7200/' /etc/hb/hb.toml")
	m.want("hb join @/tmp/token 127.0.0.1:7200 2>&1 && exit 1 || true", "tried again and again: cannot listen on TCP port 127.0.0.1:7200: it is in use")
}
