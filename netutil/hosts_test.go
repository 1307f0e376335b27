package netutil

import (
	"fmt"
	"os"
	"testing"
)

func TestFindHostFallsBackToGetent(t *testing.T) {
	const script = `#!/bin/sh
[ "$*" = "ahosts printer.lab.invalid" ] && printf '198.51.100.7    STREAM printer\n198.51.100.7    DGRAM\n2001:db8::7     STREAM\n'`
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/getent", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	found, err := FindHost(t.Context(), "printer.lab.invalid")
	if err != nil || fmt.Sprint(found) != "[198.51.100.7 2001:db8::7]" {
		t.Errorf("got %v, %v", found, err)
	}
}
