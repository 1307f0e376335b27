package address

import (
	"testing"

	"hb/netutil/nettest"
)

func TestWatcherReportsEveryChange(t *testing.T) {
	me := nettest.NewNamespace(t)
	var w *Watcher
	var err error
	me.Do(func() { w, err = Watch() })
	if err != nil {
		t.Fatal(err)
	}
	told := make(chan error)
	go func() {
		for {
			err := w.Wait()
			told <- err
			if err != nil {
				return
			}
		}
	}()
	for _, change := range []string{"link add eth type veth peer name end", "link set eth up", "addr add 10.1.0.1/24 dev eth", "addr del 10.1.0.1/24 dev eth", "link del eth"} {
		me.IP(change)
		if err := nettest.Await(t, told, change); err != nil {
			t.Fatalf("%s: %v", change, err)
		}
	}
	_ = w.Close()
	for nettest.Await(t, told, "the end") == nil { // a change may be told in several parts
	}
}
