package commit_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

func set(key string) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetValue{SetValue: &wire.SetValue{Key: key}}}
}

func note() *wire.Command {
	return &wire.Command{Body: &wire.Command_Note{Note: &wire.Note{Text: []byte("x")}}}
}

// propose proposes command and returns the list that collects its results.
func propose(c *parttest.Cluster, command *wire.Command) *[]commit.Result {
	var results []commit.Result
	c.Commit.Propose(command, func(r commit.Result) { results = append(results, r) })
	return &results
}

func follower() *parttest.Cluster {
	c := parttest.New(3, nil)
	c.Leader = 2
	return c
}

func TestCommandsShareAnEntryWhileTheDiskIsBusy(t *testing.T) {
	c := parttest.New(3, nil)
	c.DiskBusy = true
	a := propose(c, set("a"))
	c.Settle()
	b := propose(c, set("b"))
	c.DiskBusy = false
	c.Settle()
	if len(*a) != 1 || len(*b) != 1 || (*a)[0].Err() != nil || (*a)[0].Fence.Index() != (*b)[0].Fence.Index() {
		t.Errorf("results %+v and %+v, want one each, at the same index", *a, *b)
	}
}

func TestOnlyWhatMayBeAppliedTwiceIsSentAgain(t *testing.T) {
	for _, test := range []struct {
		command *wire.Command
		want    int
	}{{set("a"), 4}, {note(), 1}} {
		c := follower()
		propose(c, test.command)
		c.Pass(2500 * time.Millisecond)
		c.Commit.Resend()
		if got := len(parttest.Sent[*wire.Envelope_Propose](c)); got != test.want {
			t.Errorf("%T was sent %d times, want %d", test.command.Body, got, test.want)
		}
	}
}

func TestAProposalSaysWhetherItMayBeInTheLog(t *testing.T) {
	for _, test := range []struct {
		name       string
		leader     core.NodeID
		redirected bool
		want       core.Code
	}{
		{"no leader", 0, false, core.CodeNoQuorum},
		{"silent leader", 2, false, core.CodeTimeout},
		{"former leader", 2, true, core.CodeNoQuorum},
	} {
		c, command := follower(), note()
		c.Leader = test.leader
		results := propose(c, command)
		if test.redirected {
			c.Leader = 0
			c.Commit.Redirect(command)
		}
		c.Pass(2 * commit.ProposeLimit)
		if len(*results) != 1 || (*results)[0].Err().Code != test.want {
			t.Errorf("%s: results %+v, want one with code %d", test.name, *results, test.want)
		}
	}
}

func TestTheProposalOfAClientThatLeftIsDropped(t *testing.T) {
	c := follower()
	id := c.Open("alice")
	c.Commit.ProposeFor(id, set("a"), func(commit.Result) { t.Error("the callback ran") })
	c.Clients.Cancel(id)
	c.Pass(3 * time.Second)
	sent := parttest.Sent[*wire.Envelope_Propose](c)
	if open, _ := c.Commit.Pending(); open != 0 || len(sent) != 1 || sent[0].GetPropose().Command.User != "alice" {
		t.Errorf("%d proposals are open after %v", open, sent)
	}
}

func TestADeposedLeaderPassesItsBatchToTheNext(t *testing.T) {
	c := parttest.New(3, nil)
	c.DiskBusy = true
	propose(c, note())
	remote := set("a")
	remote.Proposer, remote.Id = 3, 7
	c.Commit.HandlePropose(3, &wire.Propose{Id: 7, Command: remote})
	c.Leader = 2
	c.Commit.Deposed()
	c.Commit.Resend()
	if len(c.Frames) != 2 || c.Frames[0].To != 3 || core.Code(c.Frames[0].GetProposed().GetVerdict().GetCode()) != core.CodeNoQuorum ||
		c.Frames[1].To != 2 || c.Frames[1].GetPropose() == nil {
		t.Errorf("frames %v, want a redirect to 3 and the note to 2", c.Frames)
	}
}

func TestAReadIsConfirmedOnlyByARoundThatBeganAfterIt(t *testing.T) {
	c := follower()
	var done []int
	for i := range 3 {
		c.Commit.Confirm(func(r commit.ReadIndex) {
			if r.OK {
				done = append(done, i)
			}
		})
	}
	for round, want := range [][]int{{0}, {0, 1, 2}} {
		answer := &wire.ReadIndexed{Id: c.Frames[round].GetReadIndex().Id, Index: 1, Leader: 2}
		c.Commit.HandleReadIndexed(answer)
		c.Commit.HandleReadIndexed(answer) // a duplicate confirms nothing more
		if !slices.Equal(done, want) {
			t.Fatalf("after round %d the reads %v are confirmed, want %v", round, done, want)
		}
	}
}

func TestAReadWaitsUntilItsIndexIsApplied(t *testing.T) {
	c, done := follower(), false
	c.Commit.ReadFor(c.Open(""), func() { done = true })
	c.Commit.HandleReadIndexed(&wire.ReadIndexed{Id: c.Frames[0].GetReadIndex().Id, Index: c.Ledger.Applied() + 1, Leader: 2})
	c.Settle()
	if done || !c.Commit.NeedsLog() {
		t.Fatalf("done = %t, NeedsLog = %t before the entry was applied", done, c.Commit.NeedsLog())
	}
	c.Apply(note())
	c.Settle()
	if !done {
		t.Error("the read still waits")
	}
}

func TestAReadWithoutAQuorumFailsLaterOnASlowNetwork(t *testing.T) {
	c := follower()
	c.RoundTrip = 500 * time.Millisecond
	id := c.Open("")
	c.Commit.ReadFor(id, func() { t.Error("the read was confirmed") })
	c.Pass(5900 * time.Millisecond)
	if answer, ok := c.Answer(id); ok {
		t.Fatalf("answered too early: %v", answer)
	}
	c.Pass(100 * time.Millisecond)
	answer, _ := c.Answer(id)
	if f, ok := answer.(*core.Fault); !ok || f.Code != core.CodeNoQuorum {
		t.Errorf("answer %v, want no quorum", answer)
	}
}

func TestTheLeaderIgnoresCopiesOfAPendingProposal(t *testing.T) {
	c := parttest.New(3, nil)
	serial := uint64(0)
	send := func() {
		remote := set("a")
		remote.Proposer, remote.Id = 3, 7
		serial++
		c.Commit.HandlePropose(3, &wire.Propose{Id: 7, Command: remote, Serial: serial, Repeat: serial > 2, Term: c.View.Log().Term(), Stamp: int64(c.View.Now())})
	}
	c.DiskBusy = true
	send()
	send()
	c.DiskBusy = false
	c.Settle()
	if len(c.Committed) != 1 {
		t.Fatalf("the log has %d copies, want 1", len(c.Committed))
	}
	send() // the answer may have been lost
	c.Settle()
	if answers := parttest.Sent[*wire.Envelope_Proposed](c); len(answers) != 2 {
		t.Errorf("got the answers %v, want another for the copy that came after the first", answers)
	}
}

func TestACommandThatFitsNoEntryIsRefusedAlone(t *testing.T) {
	c := parttest.New(3, nil)
	c.DiskBusy = true
	small := propose(c, set("a"))
	huge := propose(c, &wire.Command{Body: &wire.Command_Deed{Deed: &wire.Deed{Text: strings.Repeat("x", 1<<20)}}})
	c.DiskBusy = false
	c.Settle()
	if len(*huge) != 1 || (*huge)[0].Fence != 0 || (*huge)[0].Verdict.GetCode() != uint32(core.CodeBadInput) {
		t.Errorf("the huge command: got %+v, want bad input without a place in the log", *huge)
	}
	if len(*small) != 1 || (*small)[0].Err() != nil {
		t.Errorf("the small command: got %+v, want success", *small)
	}
}

func TestAProposalWaitsLongerBehindItsNodesOwnBacklog(t *testing.T) {
	c := follower()
	began := c.Now
	results := propose(c, set("a"))
	for len(*results) == 0 && c.Now.Sub(began) < time.Minute {
		c.Commit.Backlogged()
		c.Pass(time.Second)
	}
	if got := c.Now.Sub(began); got != commit.SlowCommitLimit {
		t.Errorf("it has waited for %v, want %v", got, commit.SlowCommitLimit)
	}
}
