package schedule

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/commands/console"
)

func TestImportFailsIfAUserCannotBeLookedUp(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "getent"), []byte("#!/bin/sh\nkill -KILL $$\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for _, o := range []ImportOptions{{Zone: "UTC"}, {Zone: "UTC", System: true, SystemSet: true}} {
		var out strings.Builder
		err := Import(&console.Console{Stdin: strings.NewReader("0 3 * * * rita-of-ldap backup\n"), Stdout: &out, Stderr: io.Discard}, "-", o)
		if err == nil || !strings.Contains(err.Error(), "cannot look up the user rita-of-ldap") || out.Len() > 0 {
			t.Errorf("%+v: got %v and %q, want only an error about the lookup", o, err, out.String())
		}
	}
}
