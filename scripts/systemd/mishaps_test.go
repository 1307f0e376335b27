package systemd

import (
	"strings"
	"testing"
)

// What goes wrong on a machine is told by its own commands, with what to do; and that helps.
func TestAMishapOnAMachineIsToldAndMended(t *testing.T) {
	t.Parallel()
	lan, machines := newLAN(t), []*machine{}
	for _, name := range []string{"web1", "web2", "web3"} {
		m := switchOn(t, func(root string) { install(t, root) })
		machines = append(machines, m)
		m.up()
		lan.plug(name, m)
		m.sh("systemd-sysusers")
	}
	web1, web3 := machines[0], machines[2]
	token := web1.sh("hb init 2>/dev/null")
	for _, m := range machines[1:] {
		m.sh("hb join " + token)
	}
	web3.sh(tasks + "\nsystemctl reload hb && hb wait members=3 voters=3 leader")

	// Once it is started again, a node knows its cluster, and since when its tasks run.
	const since = "hb task show $(cat /tmp/nap) | tail -n 1 | grep '^1 *web3 *20'"
	web3.sh("hb submit --on web3 nap >/tmp/nap")
	web3.until(since)
	for range 5 {
		web3.want("systemctl restart hb && hb status", "healthy")
	}
	web3.until(since)

	// A mistake in hb.toml keeps a node from starting again, and not its tasks from running.
	web3.sh("cp /etc/hb/hb.toml /tmp/right && echo 'nonsense = 1' >>/etc/hb/hb.toml && ! systemctl restart hb")
	said := web3.sh("hb doctor --wrong -o plain || true")
	for _, words := range []string{"nonsense", "tasks that run on although their node does not: 1", "systemctl stop 'hb-tasks-*.scope'"} {
		if !strings.Contains(said, words) {
			t.Errorf("with a mistake in hb.toml hb doctor does not say %q:\n%s", words, said)
		}
	}

	// Nobody works under the name of another.
	web3.sh("sed 's/^.node.$/[node]\\nname = \"web1\"/' /tmp/right >/etc/hb/hb.toml && systemctl start hb")
	web1.until("hb doctor --wrong -o plain | grep -P '^member-name\\t.*10.0.0.3:7117 has the name of another: web1'")
	web1.want("hb status", "10.0.0.3:7117 has the name of another: web1")
	web3.sh("cp /tmp/right /etc/hb/hb.toml && systemctl restart hb && hb wait ready")
	web3.want("hb run --on web3 who", "hb")

	// A node whose data is gone ends, instead of confirming what it cannot keep.
	web3.sh("rm -r /var/lib/hb")
	web3.until("systemctl is-failed hb")
	web3.want("journalctl -u hb -o cat", "/var/lib/hb was deleted, moved or covered by a mount while the node ran")
	web3.want("hb doctor --wrong || true", "hb join --replace TOKEN")
	web1.until("journalctl -u hb -p warning -o cat | grep -x 'warning: agreed-down web3: crash'")
	web1.want("journalctl -u hb -p warning -o cat | grep -c 'member of cluster' || true", "0")
	web3.until("hb join --replace " + token)
	web3.sh("hb wait ready members=3 --timeout 60s")
	web3.want("hb run --on web3 who", "hb")
	web1.until("! hb status | grep '^warning\\|^critical'")
	web3.want("journalctl -u hb -o cat | grep -c 'problem isolated' || true", "0")
}
