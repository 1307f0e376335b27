package commit_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

func TestAVerdictIsCommittedOnlyInItsTerm(t *testing.T) {
	for _, test := range []struct {
		name        string
		first, next core.NodeID // the leaders; a next of 0 means that the term goes on
		want        bool
	}{
		{"the term goes on", 1, 0, true},
		{"another member is elected", 1, 2, false},
		{"this node is elected again", 1, 1, false},
		{"this node leads only later", 2, 1, false},
	} {
		c := parttest.New(3, nil)
		c.Leader = test.first
		c.DiskBusy = true
		before := c.Ledger.Applied()
		var results []commit.Result
		c.Commit.Decide(set("a"), func(r commit.Result) { results = append(results, r) })
		c.Commit.Decide(set("b"), nil)
		if test.next != 0 {
			c.Commit.Deposed()
			c.Leader = test.next
			c.Term++
			c.Commit.Resend()
		}
		c.DiskBusy = false
		c.Pass(2 * time.Second)
		if got := c.Ledger.Applied() > before; got != test.want {
			t.Errorf("%s: committed is %t, want %t", test.name, got, test.want)
		}
		if len(results) != 1 || (results[0].Err() == nil) != test.want {
			t.Errorf("%s: results %+v, want one whose success is %t", test.name, results, test.want)
		}
		if sent := parttest.Sent[*wire.Envelope_Propose](c); len(sent) > 0 {
			t.Errorf("%s: forwarded %v, want nothing", test.name, sent)
		}
	}
}

func TestAVerdictThatWaitsInTheLogDoesNotTimeOut(t *testing.T) {
	c := parttest.New(3, nil)
	c.NoQuorum = true
	var results []commit.Result
	c.Commit.Decide(set("a"), func(r commit.Result) { results = append(results, r) })
	c.Pass(time.Minute)
	if lag := c.Commit.Lag(); len(results) > 0 || lag != time.Minute {
		t.Fatalf("results %+v with a lag of %v, want none and a minute", results, lag)
	}
	c.NoQuorum = false
	c.Settle()
	if lag := c.Commit.Lag(); len(results) != 1 || results[0].Err() != nil || lag != 0 {
		t.Errorf("results %+v with a lag of %v, want a success and none", results, lag)
	}
}
