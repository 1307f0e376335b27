package systemd

import (
	"os"
	"regexp"
	"testing"
)

// unitFile matches a unit that a page of the manual prints, behind the path where it belongs.
var unitFile = regexp.MustCompile("\\*(/etc/systemd/system/[^*]+)\\*[^`]*```ini\n([^`]*)```")

// layUnits puts the units that a page prints on a machine, and returns how many there are.
func (m *machine) layUnits(page string) int {
	m.t.Helper()
	units := unitFile.FindAllStringSubmatch(page, -1)
	for _, unit := range units {
		m.sh("cat >" + unit[1] + " <<'END'\n" + unit[2] + "END")
	}
	return len(units)
}

// The hot standby of hb-jobs(7) gets its address, and runs as the user that its unit says.
func TestTheServiceOfTheManualRunsWithItsAddress(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../man/hb-jobs.7.md")
	if err != nil {
		t.Fatal(err)
	}
	m := boot(t)
	newLAN(t).plug("web1", m)
	m.sh("systemd-sysusers")
	m.sh("printf '#!/bin/sh\\nid -un >/tmp/web-user\\nexec sleep 600\\n' >/usr/local/bin/web && chmod 755 /usr/local/bin/web")
	if n := m.layUnits(string(page)); n != 4 {
		t.Fatalf("hb-jobs(7) prints %d units", n)
	}
	m.sh("hb init --name n1 && systemctl enable --now web")
	m.until("grep -x www-data /tmp/web-user")
	m.want("ip -o addr show eth0", "10.0.0.9/24")
	m.want("hb lock --list -o plain", "web")
	m.sh("systemctl stop web")
	m.until("! ip -o addr show eth0 | grep 10.0.0.9")
}
