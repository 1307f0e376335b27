package node

import (
	"fmt"
	"slices"
	"testing"

	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// How long the first events, and those that follow, are gathered for a line.
const headlinePause, headlineEvery = time.Second, 5 * time.Second

// happened has the node take in an event about each of some subjects.
func (s *solo) happened(kind, detail string, subjects ...string) {
	for _, subject := range subjects {
		s.n.status.Record(Record{Wall: s.n.view.Wall(), Index: s.n.ledger.Applied(), Kind: kind, Subject: subject, Detail: detail})
	}
}

func TestTheLogTellsWhatMattersOnceAndInFewLines(t *testing.T) {
	s := found(t)
	s.pass(headlineEvery + headlinePause)
	if !slices.Contains(s.lines, "leader n1: term 2") {
		t.Errorf("the first leader is not told: %q", s.lines)
	}
	s.lines, s.warned = nil, nil
	var rack []string
	for i := range 200 {
		rack = append(rack, fmt.Sprintf("web%03d", i+1))
	}
	s.happened("agreed-down", ledger.Crash, rack...)
	s.happened("agreed-down", ledger.Shutdown, "db1")
	s.happened("member-dead", "no answer", rack...)
	s.happened("task-done", "exit 1", "t1")
	s.happened("leader", "term 9", "web2")
	s.happened("agreed-up", "instance 4 at 10.0.0.3:7117", "web3")
	s.pass(headlineEvery + headlinePause)
	s.happened("agreed-up", "instance 5 at 10.0.0.4:7117", "web4")
	s.happened("agreed-up", "instance 6 at 10.0.0.5:7117", "web5")
	s.happened("agreed-down", ledger.Overdue, "web6")
	s.pass(headlineEvery + headlinePause)
	want := []string{
		"agreed-down web[001-200], 200 in all: crash",
		"agreed-down db1: shutdown",
		"leader web2: term 9",
		"agreed-up web3: instance 4 at 10.0.0.3:7117 (the member is up, and the number counts the starts of its node)",
		"agreed-up web4, web5",
		"agreed-down web6: overdue",
	}
	if !slices.Equal(s.lines, want) {
		t.Errorf("logged %q, want %q", s.lines, want)
	}
	if !slices.Equal(s.warned, []string{want[0], want[5]}) {
		t.Errorf("warned of %q", s.warned)
	}
}

func TestWhatHappenedJustBeforeTheEndIsLogged(t *testing.T) {
	s := found(t)
	s.happened("agreed-down", ledger.Crash, "web1")
	s.tell(Shutdown{})
	s.until("stopped", func() bool { return s.stopped != nil })
	if !slices.Contains(s.lines, "agreed-down web1: crash") {
		t.Errorf("logged %q", s.lines)
	}
}

func TestWhatHappenedBeforeAStartIsNotLoggedAgain(t *testing.T) {
	s := crowded(t)
	s.n.self.Instance, s.lines = 2, nil // the log knows of the first start
	s.happened("agreed-down", ledger.Crash, "web1")
	s.pass(headlineEvery)
	up := &wire.Row{Id: uint64(s.n.self.ID), Raft: uint64(s.n.self.Raft), Name: "n1", Addr: "10.0.0.1:7117", Instance: 2, Features: uint32(core.FeaturesNow)}
	s.n.ledger.Apply(s.n.ledger.Applied()+1, &wire.Entry{Commands: []*wire.Command{{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{up}}}}}})
	s.happened("agreed-down", ledger.Crash, "web2")
	s.pass(headlineEvery)
	if !slices.Contains(s.lines, "agreed-down web2: crash") || slices.Contains(s.lines, "agreed-down web1: crash") {
		t.Errorf("logged %q", s.lines)
	}
}
