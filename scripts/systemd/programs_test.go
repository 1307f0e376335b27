package systemd

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

var programsPattern = flag.String("programs", "", "compare the real programs that match `PATTERN`")

// comparedPrograms are the Debian packages that programs/compare needs.
const comparedPrograms = "curl gawk gcc git gunicorn jq libc6-dev make nginx-light nodejs openssl parallel " +
	"perl php-cli python3 rsync ruby sqlite3 tcl xz-utils"

func TestProgramsBehaveAsWithoutHB(t *testing.T) {
	if *programsPattern == "" {
		t.Skip("SKIPPED: real programs take long, so they are NOT compared here; scripts/soak programs does that")
	}
	if os.Geteuid() != 0 {
		t.Fatal("the machine needs root")
	}
	const dir = "/usr/share/hb-programs"
	m := switchOn(t, func(root string) {
		install(t, root)
		download := exec.Command("bash", "-ec", `
			mkdir -p "$1/partial"
			cp programs/* "$1"
			apt-get install -qy --download-only --no-install-recommends --no-upgrade \
				-o Debug::NoLocking=1 -o Dir::Cache::archives="$1" `+comparedPrograms, "bash", filepath.Join(root, dir))
		if out, err := download.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	})
	m.up()
	compare := m.command(t.Context(), "env", "-i", "-C", dir, "./compare", *programsPattern)
	compare.Stdout, compare.Stderr, compare.WaitDelay = t.Output(), t.Output(), time.Second
	if err := compare.Run(); err != nil {
		t.Error(err)
	}
}
