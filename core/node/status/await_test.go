package status

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
)

func TestAwaitIsAnsweredWhenAllConditionsHold(t *testing.T) {
	for _, test := range []struct {
		conditions []Condition
		noQuorum   bool
		want       bool
	}{
		{[]Condition{{Kind: "ready"}, {Kind: "leader"}, {Kind: "quorum"}}, false, true},
		{[]Condition{{Kind: "ready"}}, true, false},
		{[]Condition{{Kind: "leader"}}, true, false},
		{[]Condition{{Kind: "members", N: 4}, {Kind: "voters", N: 3}, {Kind: "applied", N: 1}}, true, true},
		{[]Condition{{Kind: "members", N: 4}, {Kind: "voters", N: 4}}, false, false},
		{[]Condition{{Kind: "members", N: 5}}, false, false},
		{[]Condition{{Kind: "applied", N: 99}}, false, false},
		{[]Condition{{Kind: "gone", Node: "n3"}}, false, false},
		{[]Condition{{Kind: "gone", Node: "n4"}}, false, true},
	} {
		f := newFixture(t)
		f.down(4, ledger.Crash)
		f.NoQuorum = test.noQuorum
		if body, done := f.Answer(f.ask(Await{Conditions: test.conditions})); body != nil || done != test.want {
			t.Errorf("%+v: answer %v, complete: %t", test, body, done)
		}
	}
}

func TestAwaitRefusesAnUnknownNameOnceAQuorumHasAnswered(t *testing.T) {
	f := newFixture(t)
	f.NoQuorum = true
	id := f.ask(Await{Conditions: []Condition{{Kind: "gone", Node: "typo"}}})
	if body, done := f.Answer(id); done {
		t.Fatalf("answer %v without a quorum", body)
	}
	f.NoQuorum = false
	f.Settle()
	if fault := answer[*core.Fault](t, f, id); fault.Code != core.CodeUnheard {
		t.Errorf("fault %v", fault)
	}
}
