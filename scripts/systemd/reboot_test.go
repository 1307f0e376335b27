package systemd

import (
	"regexp"
	"testing"
	"time"
)

// The words of hb-jobs(7) reboot machines as their administrator would, also the one on
// which they are typed.
func TestAllMachinesRebootOneAfterTheOther(t *testing.T) {
	t.Parallel()
	lan := newLAN(t)
	machines := map[string]*machine{}
	for _, name := range []string{"web1", "web2", "web3"} {
		m := switchOn(t, func(root string) { install(t, root) })
		machines[name] = m
		m.up()
		lan.plug(name, m)
		m.sh(`systemd-sysusers && systemctl add-wants hb-test.target hb
			mkdir -p /etc/hb && cat >/etc/hb/hb.toml <<'EOT'
[node]
name = "` + name + `"
reboot = ["systemctl", "reboot"]
[tasks.web-ok]
command = ["sh", "-c", "echo $HB_NODE is well"]
EOT`)
	}
	token := machines["web1"].sh("hb init 2>/dev/null")
	for _, name := range []string{"web2", "web3"} {
		machines[name].sh("hb join " + token)
	}
	web1 := machines["web1"]
	web1.sh("hb wait members=3 voters=3 leader --timeout 60s && hb leader transfer web1")
	before := map[string]string{}
	for name, m := range machines {
		before[name] = m.sh("cat /proc/sys/kernel/random/boot_id")
	}

	said := web1.sh("hb run --all --drain --reboot --check web-ok >/tmp/out 2>&1 & until grep -o 'task [0-9a-v]*' /tmp/out; do sleep 0.1; done")
	task := regexp.MustCompile(`[0-9a-v]{26}`).FindString(said)
	if task == "" {
		t.Fatalf("it names no task: %s", said)
	}
	var order []string
	for deadline := time.Now().Add(3 * time.Minute); len(order) < 3; {
		if time.Now().After(deadline) {
			t.Fatalf("only %v have rebooted; %s", order, machines["web1"].sh("hb task show "+task))
		}
		for name, m := range machines {
			select {
			case <-m.over:
				order = append(order, name)
				m.power()
				m.up()
				lan.plug(name, m)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	if order[2] != "web1" {
		t.Errorf("they rebooted as %v; the leader was web1", order)
	}
	web1.sh("hb wait ready --timeout 60s") // a machine is up before its node is
	web1.want("hb task wait "+task+" --timeout 60s && hb tasks --name reboot -o plain", "succeeded")
	for name, m := range machines {
		if now := m.sh("cat /proc/sys/kernel/random/boot_id"); now == before[name] {
			t.Errorf("%s has not rebooted", name)
		}
	}
	web1.want("hb members -o json | grep -c '\"drained\": *true' || true", "0")
}
