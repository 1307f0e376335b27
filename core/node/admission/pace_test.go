package admission_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/admission"
	"hb/core/wire"
)

// workerAdmit returns the request of machine id with the token of a pool, which it creates.
func (s *scene) workerAdmit(id byte, pool string) *wire.Admit {
	token := &wire.CreateToken{Id: fmt.Appendf(nil, "%5s", pool), Hash: keyOf(9), TtlNanos: int64(time.Hour), Worker: &wire.WorkerRights{Pool: pool}}
	s.Apply(&wire.Command{Body: &wire.Command_CreateToken{CreateToken: token}})
	a := admit(id)
	a.Token = token.Id
	return a
}

func (s *scene) send(q admission.Request) uint64 {
	id := s.Open("")
	s.part.Handle(id, q)
	return id
}

func (s *scene) enrolled(ids ...uint64) (n int) {
	for _, id := range ids {
		body, _ := s.Answer(id)
		if _, ok := body.(admission.Enrolled); ok {
			n++
		}
	}
	return n
}

func TestJoinsOfOneTokenAreDelayedButSucceed(t *testing.T) {
	s := newScene(t)
	var fleet []uint64
	for id := range byte(240) {
		fleet = append(fleet, s.send(admission.Enroll{Admit: s.workerAdmit(10+id, "spot")}))
	}
	others := []uint64{s.send(admission.Enroll{Admit: s.workerAdmit(3, "gpu")}), s.send(admission.Enroll{Admit: admit(2)})}
	s.Settle()
	if got, beside := s.enrolled(fleet...), s.enrolled(others...); got != 100 || beside != 2 {
		t.Errorf("%d of the fleet and %d others have joined at once, want 100 and 2", got, beside)
	}
	s.Pass(3 * time.Second)
	if got := s.enrolled(fleet...); got != len(fleet) || !slices.Equal(slices.Compact(s.usedUp), []string{"spot"}) {
		t.Errorf("%d have joined after 3 s, and the shares of %v are used up; want %d, and spot", got, slices.Compact(s.usedUp), len(fleet))
	}
}

func TestAFloodOfRenewalsIsToldToTryAgain(t *testing.T) {
	s := newScene(t)
	a := s.workerAdmit(10, "spot")
	s.ask(admission.Enroll{Admit: a})
	var last uint64
	for range 2*ledger.MaxWorkers + 1 {
		last = s.send(admission.Readmit{Admit: a})
	}
	body, _ := s.Answer(last)
	if f, ok := body.(*core.Fault); !ok || f.Code != core.CodeBusy {
		t.Errorf("got %v, want to be told that the member is busy", body)
	}
}

func TestAWorkerRenewsOnlyAsAWorker(t *testing.T) {
	s := newScene(t)
	a := s.workerAdmit(10, "spot")
	s.ask(admission.Enroll{Admit: a})
	s.notary.last = nil
	asMember := admit(10)
	s.ask(admission.Readmit{Admit: asMember})
	if c := s.notary.last; c.GetWorker().GetPool() != "spot" || !bytes.Equal(c.SignKey, a.SignKey) {
		t.Errorf("the notary has signed %v, want the credential of a worker of spot", c)
	}
	s.wantFault(admission.Enroll{Admit: asMember}, core.CodeBadInput, "but the token is for a member")
}
