package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/wire"
)

// byRole returns the hosts that vote, and the others.
func byRole(w *World) (voters, members []int) {
	for i := range w.hosts {
		if w.votes(i) {
			voters = append(voters, i)
		} else {
			members = append(members, i)
		}
	}
	return voters, members
}

func setZone(t *testing.T, w *World, zone string, hosts ...int) {
	t.Helper()
	for _, i := range hosts {
		answer[node.TagsView](t, w, w.Ask(i, node.SetTags{Set: map[string]string{"zone": zone}}))
	}
}

func wish(t *testing.T, w *World, host int, vote directory.Vote) {
	t.Helper()
	answer[status.VotersView](t, w, w.Ask(0, node.SetVote{Node: w.Node(host).ID(), Vote: vote}))
}

func TestStatusNamesAZoneWithAMajorityUntilTheVotesMayMove(t *testing.T) {
	w := startCluster(t, 61, 5)
	voters, members := byRole(w)
	wish(t, w, members[1], directory.VoteUnwanted)
	setZone(t, w, "x", voters...)
	setZone(t, w, "y", members[0])
	setZone(t, w, "z", members[1])
	pass(t, w, time.Minute)
	if v := answer[status.View](t, w, w.Ask(members[1], status.Get{})); v.MajorityZone != "x" || v.MajorityVotes != 2 || w.votes(members[1]) {
		t.Fatalf("zone %q has %d votes", v.MajorityZone, v.MajorityVotes)
	}
	wish(t, w, members[1], directory.VoteAuto)
	settle(t, w, 0, func(v status.VotersView) bool { return voting(v, w.Node(members[1]).ID()) })
	if v := answer[status.View](t, w, w.Ask(0, status.Get{})); v.MajorityZone != "" {
		t.Errorf("zone %q has %d votes", v.MajorityZone, v.MajorityVotes)
	}
	w.PowerCut(voters...)
	pass(t, w, 5*time.Second)
	if !slices.Contains(members, w.Leader()) {
		t.Error("the cluster does not survive the loss of zone x")
	}
}

func TestNoVoteMovesWhileALinkBetweenVotersIsBroken(t *testing.T) {
	w := startCluster(t, 62, 4)
	voters, members := byRole(w)
	followers := slices.DeleteFunc(slices.Clone(voters), func(i int) bool { return i == w.Leader() })
	w.Partition(followers[:1], followers[1:])
	until(t, w, time.Minute, func() bool { return len(w.referee.ledger.Directory().Health().GetLinks()) > 0 })
	setZone(t, w, "x", voters...)
	setZone(t, w, "y", members...)
	pass(t, w, time.Minute)
	if w.votes(members[0]) {
		t.Fatal("a vote has moved")
	}
	w.Heal()
	until(t, w, 2*time.Minute, func() bool { return w.votes(members[0]) })
}

func TestAVoterThatRestartsAgainAndAgainLosesItsVoteForAnHour(t *testing.T) {
	w := startCluster(t, 63, 4)
	voters, members := byRole(w)
	flapper, spare := voters[2], members[0]
	setZone(t, w, "x", voters[0], voters[1])
	setZone(t, w, "y", flapper)
	setZone(t, w, "x", spare)
	for range 3 {
		pass(t, w, 30*time.Second)
		if !w.votes(flapper) {
			t.Fatal("it has lost its vote too soon")
		}
		w.Kill(flapper)
		w.Restart(flapper)
	}
	v := settle(t, w, spare, func(v status.VotersView) bool { return voting(v, w.Node(spare).ID()) })
	if last := v.Members[3]; last.ID != w.Node(flapper).ID() || !strings.Contains(last.Why, "restarted several times") {
		t.Errorf("the member without a vote is %+v", last)
	}
	if testing.Short() {
		return
	}
	pass(t, w, 58*time.Minute)
	if w.votes(flapper) {
		t.Fatal("it has its vote back too soon")
	}
	until(t, w, 3*time.Minute, func() bool { return w.votes(flapper) })
}

// joinable returns a cluster of one, whose other hosts need a token.
func joinable(t *testing.T, hosts int) (*World, *crush) {
	w := New(Options{Seed: 64, Nodes: hosts, Sealed: true, Tokens: true})
	t.Cleanup(w.Close)
	c := &crush{t: t, w: w, luck: w.chance("crush"), asks: map[int]*Call{}, blank: map[int]bool{}, ended: map[string]int{}}
	for i := 1; i < hosts; i++ {
		c.blank[i] = true
	}
	w.Start(1)
	reach(t, w, 20*time.Second, node.Condition{Kind: "leader"})
	until(t, w, 20*time.Second, func() bool { return level(t, w, 0).Cluster == core.FeaturesNow })
	return w, c
}

func TestVotesLeaveMembersThatJoinedToBeForgotten(t *testing.T) {
	w, c := joinable(t, 5)
	join := func(forgetAfter time.Duration, hosts ...int) {
		c.createFor(0, time.Hour, forgetAfter)
		pass(t, w, time.Second)
		for _, i := range hosts {
			until(t, w, time.Minute, func() bool { c.knock(i); return !c.blank[i] })
		}
	}
	join(time.Hour, 1, 2)
	reach(t, w, time.Minute, node.Condition{Kind: "voters", N: 3})
	c.change(&wire.Command{Body: &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: c.tokens[0]}}})
	join(0, 3, 4)
	until(t, w, time.Minute, func() bool { voters, _ := byRole(w); return slices.Equal(voters, []int{0, 3, 4}) })
	for _, i := range []int{3, 4} { // the new voters can let machines in
		until(t, w, time.Minute, func() bool {
			c, _ := w.referee.ledger.Authority().Credential(w.Node(i).ID())
			return len(c.Authority) > 0
		})
	}
}

// withWorkers returns a cluster of one machine that stays, and workers.
func withWorkers(t *testing.T, workers int, forgetAfter time.Duration) *World {
	w, c := joinable(t, 1+workers)
	c.createFor(0, time.Hour, forgetAfter)
	pass(t, w, time.Second)
	for i := 1; i <= workers; i++ {
		until(t, w, time.Minute, func() bool { c.knock(i); return !c.blank[i] })
	}
	reach(t, w, time.Minute, node.Condition{Kind: "members", N: uint64(1 + workers)}, node.Condition{Kind: "voters", N: 3})
	return w
}

func TestAMajorityOfWorkersIsReportedAndAnOnlyVoterForgetsThemAll(t *testing.T) {
	w := withWorkers(t, 4, 20*time.Second)
	view := func() status.View { return answer[status.View](t, w, w.Ask(0, status.Get{})) }
	pass(t, w, time.Second)
	if !strings.Contains(view().Faults.EphemeralMajority, "hb voters set 1") {
		t.Errorf("the warning is %q", view().Faults.EphemeralMajority)
	}
	answer[status.VotersView](t, w, w.Ask(0, node.SetVoters{Target: 1}))
	pass(t, w, 20*time.Second)

	applied := view().Applied
	w.Partition([]int{0}, others(w, 0))
	pass(t, w, 8*time.Second)
	if v := view(); v.Health != "isolated" {
		t.Errorf("after a short cut it is %s, with %d more entries", v.Health, v.Applied-applied)
	}
	w.PowerCut(1, 2, 3, 4)
	until(t, w, 2*time.Minute, func() bool { return w.referee.let.lapses == 4 })
	if v := view(); v.Health != "healthy" || v.Faults.EphemeralMajority != "" {
		t.Errorf("%+v", v)
	}
}

func TestAnOnlyVoterNoticesManyWorkersGoAtOnce(t *testing.T) {
	w := withWorkers(t, 24, time.Minute)
	answer[status.VotersView](t, w, w.Ask(0, node.SetVoters{Target: 1}))
	pass(t, w, 20*time.Second)
	if v := answer[status.VotersView](t, w, w.Ask(0, node.SetVoters{Target: 3})); v.Settled && v.Voting != 3 {
		t.Errorf("it calls %d voters settled", v.Voting)
	}
	answer[status.VotersView](t, w, w.Ask(0, node.SetVoters{Target: 1}))
	pass(t, w, 5*time.Second)
	w.PowerCut(others(w, 0)...)
	pass(t, w, 20*time.Second)
	for _, m := range answer[status.MembersView](t, w, w.Ask(0, status.GetMembers{})).Members {
		if !m.Self && m.Status == core.Alive {
			t.Errorf("%s is not suspected yet", m.Name)
		}
	}
	until(t, w, 100*time.Second, func() bool { return w.referee.let.lapses == 24 })
}

func TestEveryMemberHasTheEventOfAMovedVote(t *testing.T) {
	w := startCluster(t, 65, 4)
	voters, members := byRole(w)
	pass(t, w, 5*time.Second)
	w.PowerCut(voters[2])
	pass(t, w, 30*time.Second)
	w.Restart(voters[2])
	pass(t, w, 30*time.Second)
	want := fmt.Sprintf("n%d takes the vote of n%d: n%[2]d is down (hb voters demote n%[1]d prevents this)", members[0]+1, voters[2]+1)
	for i := range w.hosts {
		c := w.Ask(i, status.FollowEvents{})
		until(t, w, time.Second, func() bool { return c.Done })
		var moves []string
		for _, r := range c.Replies {
			if e, _ := r.(node.Record); e.Kind == ledger.VoteMoved && strings.Contains(e.Detail, "takes") {
				moves = append(moves, e.Detail)
			}
		}
		if !slices.Equal(moves, []string{want}) {
			t.Errorf("n%d has %q", i+1, moves)
		}
	}
}
