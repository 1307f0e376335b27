package daemon

import (
	"net/netip"
	"os"
	"testing"

	"hb/core/config"
)

func TestAStoredAddressHoldsOnlyWhileItIsWholeAndTheSeedsAreTheSame(t *testing.T) {
	var conf config.Config
	conf.Node.Data, conf.Cluster.Seeds = t.TempDir(), []string{"web1"}
	f, want := newAddressFile(&conf), netip.MustParseAddr("10.0.0.123")
	if got := f.load(); got.IsValid() {
		t.Errorf("without a file: %v", got)
	}
	if err := f.save(want); err != nil || f.load() != want {
		t.Fatalf("stored %v, loaded %v: %v", want, f.load(), err)
	}
	conf.Cluster.Seeds = []string{"web1.vpn"}
	if got := newAddressFile(&conf).load(); got.IsValid() {
		t.Errorf("with other seeds: %v", got)
	}
	whole, err := os.ReadFile(f.path)
	if err != nil {
		t.Fatal(err)
	}
	for n := range whole {
		if err := os.WriteFile(f.path, whole[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		if got := f.load(); got.IsValid() {
			t.Errorf("from %q: %v", whole[:n], got)
		}
	}
}
