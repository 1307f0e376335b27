package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestACommandAmongTheSeedsPrintsMembers(t *testing.T) {
	dir := t.TempDir()
	program := func(name, text string) string {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return ExecSeed + "/bin/sh " + dir + "/" + name
	}
	hosts, failed := ExpandSeeds(t.Context(), []string{
		"db1:7117", program("peers", `printf '10.0.0.1:7117\r\n\n# down\n%s\n' "$1"`) + " web1",
		program("none", "true"), program("bad", "echo no key >&2; exit 3"), ExecSeed + dir + "/gone",
	})
	if got := fmt.Sprint(hosts); got != "[db1:7117 10.0.0.1:7117 web1]" {
		t.Errorf("got %s", got)
	}
	for i, want := range []string{"prints no member", "exit status 3: no key", "no such file"} {
		if i >= len(failed) || !strings.Contains(failed[i].Error(), want) {
			t.Errorf("failed: %v, want %q", failed, want)
		}
	}
}

func TestAMistypedSeedIsToleratedBesideAValidOne(t *testing.T) {
	for seeds, want := range map[string]int{`"10.0.0.300:7117", "db1:7117"`: 1, `"10.0.0.300:7117"`: 0} {
		path := filepath.Join(t.TempDir(), "hb.toml")
		if err := os.WriteFile(path, []byte("[cluster]\nseeds = ["+seeds+"]\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		if c, findings := Load(path); len(findings) != 1 || findings[0].Tolerated != (want > 0) || len(c.Cluster.Seeds) != want {
			t.Errorf("%s: seeds %q, findings %+v", seeds, c.Cluster.Seeds, findings)
		}
	}
}
