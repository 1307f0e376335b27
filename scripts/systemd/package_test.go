package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// An upgrade starts a node again, but not into a configuration that the new version
// refuses, and never fails itself; who removes hb and installs it again has the same member.
func TestPackagesComeAndGoWithoutLosingTheNode(t *testing.T) {
	t.Parallel()
	const (
		installed = packageScripts + "/postinstall configure 2>&1"
		removed   = packageScripts + "/preremove remove 2>&1"
		ready     = "hb wait ready leader --timeout 30s"
		process   = "systemctl show -P MainPID hb"
		identity  = "hb status --json | jq -r .id"
	)
	m := boot(t)
	m.sh("ip link set lo up && " + installed)
	m.want("systemctl is-active hb || true", "inactive") // hb init starts a node, not the package
	m.sh("hb init --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1")
	first, who := m.sh(process), m.sh(identity)

	m.sh("cp /etc/hb/hb.toml /tmp/right && echo 'nonsense = 1' >>/etc/hb/hb.toml")
	m.want(installed, "nonsense")
	if now := m.sh(process); now != first {
		t.Errorf("a configuration that cannot be read ended the node: process %s, and %s after the upgrade", first, now)
	}
	m.sh("cp /tmp/right /etc/hb/hb.toml && " + installed + " && " + ready)
	if now := m.sh(process); now == first {
		t.Error("after an upgrade the old version goes on")
	}

	// A node that could not start, as an old version cannot on newer data, is started by the
	// next package.
	m.sh("systemctl stop hb && mv /var/lib/hb/pki /tmp/pki && ! systemctl start hb && mv /tmp/pki /var/lib/hb/pki && " + installed + " && " + ready)

	m.sh(removed)
	m.want("systemctl is-active hb || true", "inactive")
	m.want("systemctl is-enabled hb || true", "disabled")
	m.sh(installed + " && " + ready)
	m.want("systemctl is-enabled hb", "enabled")
	if now := m.sh(identity); now != who || len(who) != 16 {
		t.Errorf("removed and installed again: the member %s has become %s", who, now)
	}
}

// During an upgrade dpkg runs the postrm of the installed package, and that of hb 0.6 clears the
// state of a failed unit.
func TestDpkgStartsAFailedNodeButNoStoppedOne(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("SKIPPED: dpkg-deb is not installed, so an upgrade by dpkg is NOT tested in this run")
	}
	const (
		upgrade = "dpkg -i " + packagesAt + "/2.deb"
		fail    = "systemctl stop hb && mv /var/lib/hb/pki /tmp/pki && ! systemctl start hb && mv /tmp/pki /var/lib/hb/pki && systemctl is-failed hb"
		state   = "echo is $(systemctl is-active hb)"
	)
	m := switchOn(t, func(root string) {
		packages := filepath.Join(root, packagesAt)
		makePackages(t, packages)
		if err := os.CopyFS(filepath.Join(packages, "testdata"), os.DirFS("testdata")); err != nil {
			t.Fatal(err)
		}
	})
	m.up()
	m.sh("ip link set lo up && dpkg -i " + packagesAt + "/1.deb")
	m.sh("hb init --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1")
	for _, postrm := range []string{"cat " + packagesAt + "/testdata/postremove-0.6 >/var/lib/dpkg/info/hb.postrm", "true"} {
		m.sh(postrm + " && " + fail + " && " + upgrade)
		m.want(state, "is active")
		m.sh(postrm + " && systemctl stop hb && " + upgrade)
		m.want(state, "is inactive")
	}

	// A node that the new version cannot start either stays visible as failed.
	m.sh(fail + " && echo 'nonsense = 1' >>/etc/hb/hb.toml && " + upgrade)
	m.want(state, "is failed")
}

func TestPackageKeepsTheAdministratorsMemoryProtection(t *testing.T) {
	t.Parallel()
	const (
		prepare = `cd /etc/systemd/system
			rm -rf ./*slice* /etc/systemd/system.control /run/systemd/system.control /usr/lib/systemd/system/system.slice.d
			old=/usr/lib/systemd/system/system.slice.d/50-hb.conf
			put() { mkdir -p "$(dirname "$1")"; printf '[Slice]\n%s\n' "$2" >"$1"; }
			`
		mebibytes = "systemctl daemon-reload; echo $(($(systemctl show -P MemoryMin system.slice) >> 20))"
	)
	m := boot(t)
	m.want("systemctl show -P MemoryMin system.slice", "134217728")
	for _, test := range []struct{ setting, want string }{
		{"systemctl set-property system.slice MemoryMin=1G", "1024"},
		{"systemctl set-property --runtime system.slice MemoryMin=2G", "2048"},
		{"put system.slice.d/0.conf ' MemoryMin = 1G'", "1024"},
		{"put system.slice.d/override.conf MemoryMin=16M", "16"},
		{"put slice.d/0.conf MemoryMin=1G", "1024"},
		{"put system.slice MemoryMin=1G", "1024"},
		{"put ./-.slice.d/memory.conf DefaultMemoryMin=1G", "0"}, // unset, so that the default applies
		{"put system.slice CPUWeight=200", "128"},
		{"put system.slice '#MemoryMin=1G'", "128"},
		{"put $old MemoryMin=128M", "128"},
		{"put $old MemoryMin=128M; put system.slice MemoryMin=1G", "1024"},
		{"mkdir system.slice.d; ln -s /dev/null system.slice.d/50-hb.conf", "0"},
		{"true", "128"},
	} {
		m.sh(prepare + test.setting)
		if got := m.sh(mebibytes); got != test.want {
			t.Errorf("%s: system.slice has MemoryMin=%sM, want %sM", test.setting, got, test.want)
		}
	}
}

// Debian's systemd looks for generators only in /lib, also where that is no link to /usr/lib.
func TestTheGeneratorIsInLibWhereUsrIsNotMerged(t *testing.T) {
	t.Parallel()
	const (
		generator = "/lib/systemd/system-generators/hb-memory-generator"
		unmerge   = `mkdir /tmp/split && cd /tmp/split && mkdir -p usr etc dev proc out lib/systemd &&
			for dir in usr etc dev proc; do mount --rbind /$dir $dir; done &&
			ln -s usr/bin usr/sbin usr/lib64 . &&
			find /usr/lib -mindepth 1 -maxdepth 1 ! -name systemd -exec ln -s -t lib {} +`
		inside   = "chroot /tmp/split "
		generate = inside + generator + " /out && cat /tmp/split/out/system.slice.d/*.conf && rm -r /tmp/split/out/*"
		count    = "echo $(find /tmp/split/lib/systemd -name 'hb-*' | wc -l) links"
	)
	m := boot(t)
	m.sh(unmerge)
	for _, end := range []string{"upgrade", "remove"} {
		m.sh(inside + packageScripts + "/postinstall configure")
		m.want(generate, "MemoryMin=128M")
		m.sh(inside + packageScripts + "/postremove " + end)
		m.want(count, "0 links")
	}

	// With a merged /usr, the name in /lib is the package's own file, which must stay.
	m.sh(packageScripts + "/postinstall configure && " + packageScripts + "/postremove upgrade")
	m.want("stat -c %F /usr"+generator, "regular file")
}

func TestTheGeneratorCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	m := boot(t)
	m.sh("mkdir -p /etc/systemd/system-generators && ln -s /dev/null /etc/systemd/system-generators/hb-memory-generator")
	if got := m.sh("systemctl daemon-reload; systemctl show -P MemoryMin system.slice"); got != "0" {
		t.Errorf("system.slice has MemoryMin=%s, want 0", got)
	}
}
