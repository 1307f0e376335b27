package replog

import (
	"slices"
	"testing"
	"time"

	"hb/core"
)

// A termBook lets every world check the promise of Predecessors, without any margin.
type termBook struct {
	reads     map[uint64]core.Instant // by ticket, when it began
	proposed  map[string]core.Instant // by data
	confirmed map[uint64]core.Instant // by term, when its last confirmed read began
	until     map[uint64]core.Instant // by term, Predecessors.Until
}

func newTermBook() termBook {
	return termBook{map[uint64]core.Instant{}, map[string]core.Instant{}, map[uint64]core.Instant{}, map[uint64]core.Instant{}}
}

func (w *world) readConfirmed(read ReadOK) {
	b := &w.terms
	b.confirmed[read.Term] = max(b.confirmed[read.Term], b.reads[read.Ticket])
	for term := range b.until {
		w.compareTerms(read.Term, term)
	}
}

func (w *world) termBegan(s *site, led Led) {
	b := &w.terms
	before := led.Predecessors
	b.until[led.Term] = before.Until
	for term := range b.confirmed {
		w.compareTerms(term, led.Term)
	}
	for i := s.log.FirstIndex(); i <= before.Index; i++ {
		e := s.log.EntryAt(i)
		if late := b.proposed[string(e.GetData())].Sub(before.Until); late > 0 || e.GetTerm() >= led.Term {
			w.t.Fatalf("term %d inherits entry %d of term %d, which was proposed %v after Until", led.Term, i, e.GetTerm(), late)
		}
	}
}

func (w *world) compareTerms(earlier, later uint64) {
	if late := w.terms.confirmed[earlier].Sub(w.terms.until[later]); earlier < later && late > 0 {
		w.t.Fatalf("term %d confirmed a read that began %v after the Until of term %d", earlier, late, later)
	}
}

// separate cuts some sites off from the others.
func (w *world) separate(sites ...*site) {
	w.cut = func(a, b int) bool {
		return slices.Contains(sites, w.sites[a-1]) != slices.Contains(sites, w.sites[b-1])
	}
}

// confirmRead begins a read at the leader, and waits until it is confirmed.
func (w *world) confirmRead(leader *site) {
	ticket := w.read(leader)
	w.until("a read", time.Second, func() bool { return w.answers[ticket] == "ok" })
}

// awaitSuccessor waits until another site leads.
func (w *world) awaitSuccessor(old *site) *site {
	w.until("another leader", 10*time.Second, func() bool { return w.leader() != nil && w.leader() != old })
	return w.leader()
}

func TestVotesDateTheLastRead(t *testing.T) {
	for _, c := range []struct {
		name    string
		between func(w *world, witness *site)
		exact   bool
	}{
		{"a voter that was there", func(*world, *site) {}, true},
		{"a voter that has restarted", func(w *world, s *site) {
			w.crash(s, false)
			w.start(s)
		}, true},
		{"an older voter", func(_ *world, s *site) { s.older = true }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			winners := map[int]bool{}
			for seed := range uint64(40) {
				w := newWorld(t, seed)
				w.cluster(3)
				old, witness, absent := w.sites[0], w.sites[1], w.sites[2]
				w.separate(absent)
				w.run(2 * time.Second)
				w.confirmRead(old)
				w.separate(old)
				cut := w.now
				c.between(w, witness)
				next := w.awaitSuccessor(old)
				winners[next.n] = true
				if late := w.terms.until[next.led].Sub(cut); c.exact && late > w.delay {
					t.Errorf("seed %d: Until is %v after the cut, want at most %v", seed, late, w.delay)
				}
			}
			if len(winners) != 2 {
				t.Errorf("the winners are %v, want both survivors", winners)
			}
		})
	}
}

// The heir has a slow disk, and wins with the vote of the old leader,
// which has gone on confirming reads with the third voter.
func TestALeaderThatHandsOverDatesItsLastRead(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, seed)
		w.cluster(3)
		w.run(time.Second)
		old, heir, third := w.sites[0], w.sites[1], w.sites[2]
		heir.stall = true
		w.step(old, Transfer{To: heir.raft})
		w.until("a campaign", time.Second, func() bool { return heir.log.Term() > old.log.Term() })
		w.separate(heir)
		w.run(200 * time.Millisecond)
		w.confirmRead(old)
		w.separate(third)
		w.unstall(heir)
		if next := w.awaitSuccessor(old); next != heir {
			t.Fatalf("seed %d: site %d leads, want %d", seed, next.n, heir.n)
		}
	}
}

// Three voters become five. Only the two new ones confirm the last read, and one of the old ones
// is elected before it learns that the change is complete.
func TestNewVotersDateTheLastRead(t *testing.T) {
	reached := 0
	for seed := range uint64(40) {
		w := newWorld(t, seed)
		w.cluster(5)
		old := w.leader()
		behind := slices.DeleteFunc(slices.Clone(w.sites), func(s *site) bool { return s == old || !isVoter(old.log.Conf(), s.raft) })
		w.target = 5
		w.tellPeers(0)
		w.until("five voters", time.Minute, func() bool { return len(old.log.Voters()) == 5 && !old.log.Joint() })
		w.separate(behind...)
		w.run(300 * time.Millisecond)
		w.confirmRead(old)
		w.separate(old)
		terms := len(w.leaders)
		w.until("an election", 10*time.Second, func() bool { return len(w.leaders) > terms })
		if slices.ContainsFunc(behind, func(s *site) bool { return s.log.Leading() && s.log.Joint() }) {
			reached++
		}
		w.awaitSuccessor(old)
	}
	if reached == 0 {
		t.Error("no voter was elected in the joint configuration")
	}
}
