package ledger

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// pooled returns a cluster of the member a (1), the worker w (2) of the pool gpu, and the worker
// x (3) of the pool spot, which takes any task. Each worker's token has its number.
func pooled(t *testing.T) *book {
	b := trusted(t)
	b.raiseTo(core.FeaturesNow)
	b.yes(makeToken(1, time.Hour, 0))
	for i, rights := range []*wire.WorkerRights{{Pool: "gpu"}, {Pool: "spot", AnyTask: true}} {
		id, name := uint64(i+2), "wx"[i:i+1]
		b.yes(workerToken(byte(id), rights))
		b.yes(admitting(byte(id), id, name))
		b.yes(coming(id, name))
		b.yes(offers(id, true))
	}
	return b
}

func workerToken(n byte, rights *wire.WorkerRights) *wire.Command {
	c := makeToken(n, time.Hour, 0)
	c.GetCreateToken().Worker = rights
	return c
}

func TestWorkerTokensNeedTheirLevelAndValidRights(t *testing.T) {
	b := trusted(t)
	b.raiseTo(core.FeaturesWorkers - 1)
	b.no(core.CodeBusy, workerToken(9, &wire.WorkerRights{Pool: "gpu"}))
	b.raiseTo(core.FeaturesWorkers)
	for _, r := range []*wire.WorkerRights{{}, {Pool: "-x"}, {Pool: "a b"}, {Pool: "a", Secrets: []string{"../k"}}, {Pool: "a", Values: []string{""}}} {
		b.no(core.CodeBadInput, workerToken(9, r))
	}
}

func TestWorkersAreNoMembers(t *testing.T) {
	b := pooled(t)
	b.yes(up(&wire.Row{Id: 2, Name: "b", Addr: "10.0.0.1:7117", Raft: 7, Pool: "spot", AnyTask: true, Instance: 2, Features: 1}))
	b.restart()
	if m, _ := b.directory.Member(2); !proto.Equal(m.Row, &wire.Row{Id: 2, Name: "w", Pool: "gpu", Instance: 2, Features: 1}) {
		t.Errorf("the row is %v", m.Row)
	}
	if _, ok := b.authority.Credential(2); ok || len(b.directory.Members()) != 1 || len(b.authority.Credentials()) != 1 {
		t.Errorf("members %v, credentials %v", b.directory.Members(), b.authority.Credentials())
	}
	if level, _ := b.directory.Attainable(); level != core.FeaturesNow {
		t.Errorf("a worker holds the level at %d", level)
	}
	b.no(core.CodeBadInput, &wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: 2, Vote: uint32(directory.VoteWanted)}}})
	b.no(core.CodeUnheard, &wire.Command{Body: &wire.Command_Entrust{Entrust: &wire.Entrust{Node: 2, WrapKey: key(102), Sealed: []byte("k")}}})
	b.yes(&wire.Command{Body: &wire.Command_RotateKey{RotateKey: &wire.RotateKey{Generation: 1, Wraps: []*wire.WrappedKey{{Node: 1, WrapKey: key(101), Sealed: []byte("k")}}}}})
	b.yes(forget(2, 2, true))
	if b.KeyIsStale() {
		t.Error("forgetting a worker rotates the key")
	}
}

func TestWorkersNeverChangeTheirRoleOrDisplaceOthers(t *testing.T) {
	b := pooled(t)
	b.no(core.CodeBadInput, admitting(1, 2, "w"))
	b.no(core.CodeBadInput, admitting(3, 2, "w"))
	b.no(core.CodeBadInput, admitting(2, 1, "a"))
	b.no(core.CodeDenied, admitting(2, 2, "renamed"))
	b.Begin(core.Epoch(0).Next(1), b.Applied()+1, 1, 77)
	b.wantMember(2, directory.Down, 1)
	b.no(core.CodeBadInput, admitting(1, 2, "w"))
	b.no(core.CodeBadInput, admitting(2, 9, "a", replacing))
	b.no(core.CodeBadInput, admitting(2, 9, "x", replacing))
	b.yes(admitting(2, 9, "w", replacing))
	b.yes(down(directory.Left, 1, 1))
	b.no(core.CodeBadInput, admitting(2, 1, "heir"))
}

func TestWorkersGetOnlyTheTasksThatTheirTokenAllows(t *testing.T) {
	for want, specs := range map[string][]*wire.Spec{
		"ax": {{}, {Where: []string{"k!=v"}}},
		"w":  {{Pool: "gpu"}, {Pool: "gpu", On: "w"}, {Pool: "gpu", All: true}, {Pool: "gpu", Env: []string{"HB_EVENT_KIND=failed"}}},
		"a":  {{All: true}, {On: OnLeader}, {Place: &wire.Place{To: "/etc"}}, {Env: []string{"HB_FAILED_TASK=1"}}, {Env: []string{"HB_EVENT_KIND=failed"}}},
		"":   {{On: "x"}, {On: "w"}, {Pool: "gpu", On: "a"}, {Pool: "none"}},
	} {
		for _, spec := range specs {
			b, got := pooled(t), ""
			spec.Argv = []string{"true"}
			for _, m := range b.directory.All() {
				if Objection(spec, m) == "" {
					got += m.Row.Name
				}
			}
			if refused := b.Hopeless(spec) != nil; got != want || refused != (want == "") {
				t.Errorf("%v may run on %q, want %q; refused: %t", spec, got, want, refused)
			}
		}
	}
	b := pooled(t)
	b.yes(submit(1, &wire.Spec{Argv: []string{"true"}}))
	b.no(core.CodeDenied, assign(1, 1, 2, 1))
	b.yes(submit(2, &wire.Spec{Argv: []string{"true"}, All: true}))
	if b.task(2).Elements != 1 || len(b.task(2).Missing) > 0 {
		t.Errorf("--all became %v", b.task(2))
	}
}

func TestWorkersOffersCountOnlyForTheirPool(t *testing.T) {
	b := pooled(t)
	b.yes(offers(1, true, &wire.Definition{Name: "job"}))
	c := offers(3, true, &wire.Definition{Name: "job", Once: true})
	c.GetOffer().RunOnce = true
	b.yes(c)
	for pool, want := range map[string]bool{"": false, "gpu": false, "spot": true} {
		if spec := (&wire.Spec{Name: "job", Pool: pool}); b.RunsOnce(spec) != want || (b.OnceBy(spec) != "") != want {
			t.Errorf("pool %q: once %t, by %q", pool, b.RunsOnce(spec), b.OnceBy(spec))
		}
	}
}

func TestWorkersUndoOnlyTheirOwnDrain(t *testing.T) {
	b := pooled(t)
	own := func(on bool) *wire.Command {
		c := drain(2, on, false)
		c.GetDrain().Own = true
		return c
	}
	b.yes(own(true))
	b.yes(down(Restart, 2, 1))
	b.yes(coming(2, "w"))
	b.yes(own(false))
	b.yes(own(true))
	b.yes(drain(2, true, false))
	b.yes(own(true))
	b.no(core.CodeDenied, own(false))
	b.yes(drain(2, true, true))
	b.yes(own(true))
	if !b.wantMember(2, directory.Up, 1).Evict {
		t.Error("a worker has cancelled its eviction")
	}
}

func TestAnEphemeralWorkerLapsesWhateverItsToken(t *testing.T) {
	ephemeral := func(a *wire.Admit) { a.Ephemeral = true }
	b := pooled(t)
	b.no(core.CodeBadInput, admitting(1, 7, "e", ephemeral)) // the token is for members
	b.yes(admitting(2, 7, "e", ephemeral))
	b.yes(coming(7, "e"))
	b.yes(down(Crash, 7, 1))
	b.yes(down(Crash, 2, 1))
	b.restart()
	b.later(9 * time.Minute)
	b.no(core.CodeNo, lapsed(7))
	b.later(time.Minute)
	b.yes(lapsed(7))
	b.no(core.CodeNo, lapsed(2))
}

func TestAnEphemeralWorkerLapsesNoSoonerThanItsDownAfter(t *testing.T) {
	for _, tt := range []struct{ downAfter, forgetAfter, want time.Duration }{
		{time.Minute, 0, 10 * time.Minute},
		{15 * time.Minute, 0, 15 * time.Minute},
		{15 * time.Minute, 20 * time.Minute, 20 * time.Minute},
	} {
		b := pooled(t)
		token := workerToken(4, &wire.WorkerRights{Pool: "office", DownAfterNanos: int64(tt.downAfter)})
		token.GetCreateToken().ForgetAfterNanos = int64(tt.forgetAfter)
		b.yes(token)
		b.yes(admitting(4, 7, "e", func(a *wire.Admit) { a.Ephemeral = true }))
		b.yes(coming(7, "e"))
		b.yes(down(Crash, 7, 1))
		b.restart()
		b.later(tt.want - 5*time.Second)
		b.no(core.CodeNo, lapsed(7))
		b.later(5 * time.Second)
		b.yes(lapsed(7))
	}
}
