package transport

import (
	"net/netip"
	"os"
	"reflect"
	"testing"

	"hb/core/config"
)

func TestAStoredAddressHoldsOnlyWhileItIsWholeAndTheSeedsAreTheSame(t *testing.T) {
	var conf config.Config
	conf.Node.Data, conf.Cluster.Seeds = t.TempDir(), []string{"web1"}
	f, want := newAddressFile(&conf), netip.MustParseAddr("10.0.0.123")
	if got := f.load().Proven; got.IsValid() {
		t.Errorf("without a file: %v", got)
	}
	if err := f.save(addressRecord{Proven: want}); err != nil || f.load().Proven != want {
		t.Fatalf("stored %v, loaded %v: %v", want, f.load().Proven, err)
	}
	conf.Cluster.Seeds = []string{"web1.vpn"}
	if got := newAddressFile(&conf).load().Proven; got.IsValid() {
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
		if got := f.load().Proven; got.IsValid() {
			t.Errorf("from %q: %v", whole[:n], got)
		}
	}
}

func TestTheWayBackIsStored(t *testing.T) {
	f := addressFile{t.TempDir() + "/address", "seeds []\n"}
	home, fallback := netip.MustParseAddr("10.0.0.3"), netip.MustParseAddr("198.51.100.3")
	want := addressRecord{Proven: fallback, Move: addressMove{home, fallback, home, "which is gone", 1}}
	want.Homes.Addrs, want.Homes.Returns = []netip.Addr{home}, 2
	if err := f.save(want); err != nil || !reflect.DeepEqual(f.load(), want) {
		t.Fatalf("loaded %+v: %v", f.load(), err)
	}
	if err := os.Truncate(f.path, 60); err != nil || !reflect.DeepEqual(f.load(), addressRecord{Proven: fallback}) {
		t.Errorf("from a damaged file: %+v, %v", f.load(), err)
	}
}
