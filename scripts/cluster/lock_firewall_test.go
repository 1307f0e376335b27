package cluster

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// The simulator's TCP fails only in both directions, and for all ports.
func TestAFirewallAtTheLeaderCostsNoLock(t *testing.T) {
	skipIfShort(t)
	for name, rule := range map[string]struct{ hook, match string }{
		"no TCP arrives":     {"input", "meta l4proto tcp"},
		"no TCP leaves":      {"output", "meta l4proto tcp"},
		"its port is closed": {"input", "tcp dport 7117"},
		"it reaches no port": {"output", "tcp dport 7117"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t}
			f.l, f.c = lanCluster(t, 3)
			f.keepsLock(func(leader, _ int) {
				f.l.nft(leader, "add table inet hb; add chain inet hb c { type filter hook "+rule.hook+" priority 0 ; }; add rule inet hb c "+rule.match+" drop")
			})
		})
	}
}

// The simulator's TCP does not remember round trips. Linux does, and retransmits late after a congestion.
func TestABrokenLinkCostsNoLockIfTheKernelRetransmitsLate(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	f := &faulty{t: t}
	f.l, f.c = lanCluster(t, 3)
	for i := range f.c.nodes {
		f.l.ip("-n", f.l.host(i), "route", "replace", "10.77.0.0/24", "dev", "eth0", "rto_min", "3s")
	}
	f.keepsLock(f.l.cut)
}

// keepsLock starts the cluster, and checks that a follower's lock outlasts a fault.
func (f *faulty) keepsLock(fault func(leader, holder int)) {
	t := f.t
	f.c.startAll()
	for _, n := range f.c.nodes {
		f.c.must(n, "wait", "ready", "members=3", "voters=3", "leader", "--timeout", "90s")
	}
	leader := f.c.leader(f.c.nodes[0])
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// The command outlasts its lease, and fails if it loses the lock.
	holder := exec.CommandContext(ctx, binary(t), "--socket", f.c.other(leader).Socket,
		"lock", "--lease", "5s", "service", "--", "sh", "-c", "sleep 1; echo; sleep 9")
	var said strings.Builder
	holder.Stderr = &said
	out, err := holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Errorf("the command has not started: %v", err)
	}
	fault(f.at(leader), f.at(f.c.other(leader)))
	if err := holder.Wait(); err != nil {
		t.Errorf("hb lock: %v: %s", err, &said)
	}
}
