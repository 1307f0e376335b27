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

func TestFindHostKeepsTheZoneOfAnAddress(t *testing.T) {
	found, err := FindHost(t.Context(), "fe80::1%eth0")
	if want := "[fe80::1%eth0]"; err != nil || fmt.Sprint(found) != want {
		t.Errorf("got %v, %v; want %s", found, err, want)
	}
}

func TestAnAdvertisedAddressMayStandInBrackets(t *testing.T) {
	at, err := ExpandAddr([]string{"[fd00::1]"})
	if want := "[fd00::1]:0"; err != nil || at.String() != want {
		t.Errorf("got %v, %v; want %s", at, err, want)
	}
}
