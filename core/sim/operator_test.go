package sim

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/lifecycle"
)

// requestKinds returns the types of requests that core/node and its parts declare, like "keys.Get".
func requestKinds(t *testing.T) map[string]bool {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^(?:type |\t)([A-Z]\w+) struct ?\{\s+(?:request|requests\.Base)\s`)
	kinds := map[string]bool{}
	for _, pattern := range []string{"../node/*.go", "../node/*/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range declaration.FindAllSubmatch(text, -1) {
				kinds[filepath.Base(filepath.Dir(file))+"."+string(m[1])] = true
			}
		}
	}
	return kinds
}

// Equal traces say nothing about a request that no seed makes.
func TestTheSeedsUseEveryKindOfRequest(t *testing.T) {
	skipIfShort(t)
	declared := requestKinds(t)
	unused := maps.Clone(declared)
	watch := func(s Seen) {
		kind := fmt.Sprintf("%T", s.Body)
		delete(unused, kind)
		if s.Body != nil && !declared[kind] {
			t.Fatalf("requestKinds does not find %s", kind)
		}
	}
	const seeds = 20
	for seed := uint64(1); seed == 1 || seed <= seeds && len(unused) > 0; seed++ {
		simulate(t, Options{Seed: seed, Faults: AllFaults(), Drills: true, Watch: watch})
	}
	if len(unused) > 0 {
		t.Errorf("%d seeds have made no request of the kinds %v: add them to the operator", seeds, slices.Sorted(maps.Keys(unused)))
	}
}

func TestAReinstalledVoterWithoutASuccessorKeepsItsVoteUntilForgotten(t *testing.T) {
	w := startCluster(t, 1413, 5)
	o, leader := &operator{w: w}, w.Leader()
	wiped, leaves := (leader+1)%5, (leader+2)%5
	o.require(leader, node.SetVoters{Target: 5})
	reach(t, w, 30*time.Second, node.Condition{Kind: "voters", N: 5})
	old := w.Node(wiped).Part().Raft
	w.Wipe(wiped)
	w.Restart(wiped)
	until(t, w, 30*time.Second, func() bool { return len(w.referee.ledger.Directory().Members()) == 6 })
	pass(t, w, time.Second)
	w.hosts[leaves].asked = true
	o.require(leaves, lifecycle.Leave{})
	pass(t, w, time.Minute)
	if voters := w.Node(leader).Part().Voters; len(voters) != 5 || !slices.Contains(voters, old) {
		t.Fatalf("voters = %v, want five that include %v", voters, old)
	}
	o.awaitVoters(leader)
	pass(t, w, time.Second)
	if voters := w.Node(leader).Part().Voters; len(voters) != 3 || slices.Contains(voters, old) {
		t.Fatalf("voters = %v, want three without %v", voters, old)
	}
}
