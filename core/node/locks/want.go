package locks

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// Want says that a client would run the service of a lock, but cannot. Its answer is nil.
type Want struct {
	request
	Name, Reason string
	Tries        bool // as in wire.WantLock
}

func (p *Part) handleWant(id uint64, q Want) {
	want := &wire.WantLock{Name: q.Name, Node: uint64(p.view.ID()), Reason: q.Reason, Tries: q.Tries}
	if refusal := ledger.JudgeWant(want); refusal != nil {
		p.clients.Reply(id, refusal.Fault())
		return
	}
	p.vacancies.Prune(p.view.Now())
	if p.view.Ledger().Features() < core.FeaturesVacancies || !p.vacancies.IsDue(p.view.Now(), want, p.clients.User(id)) {
		p.clients.Reply(id, nil)
		return
	}
	p.proposeAndReply(id, p.commit.WithUser(id, &wire.Command{Body: &wire.Command_WantLock{WantLock: want}}))
}

// noteVacancies passes what an entry says about locks to the table of vacancies.
func (p *Part) noteVacancies(outcomes []ledger.Outcome) {
	for i := range outcomes {
		o := &outcomes[i]
		if want := o.Command.GetWantLock(); want != nil && o.Verdict == nil {
			p.vacancies.Add(p.view.Now(), want, o.Command.User)
		} else if o.Locked {
			p.vacancies.Prune(p.view.Now())
		}
	}
}
