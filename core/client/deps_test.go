package client

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// A program that imports the client must not link a node.
func TestTheLibraryLinksNoNode(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "hb/core/api", "hb/core/client/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	if !slices.Contains(deps, "hb/core/api") {
		t.Fatalf("go list printed %q", out)
	}
	for _, dep := range deps {
		for _, banned := range []string{"hb/core/node", "hb/core/consensus/ledger", "hb/core/wire", "hb/core/membership/detect", "hb/netutil", "raft", "netlink", "protobuf"} {
			if strings.Contains(dep, banned) {
				t.Errorf("the library imports %s", dep)
			}
		}
	}
}
