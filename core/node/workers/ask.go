package workers

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/wire"
)

const (
	// maxAnswer limits the values in one answer, in bytes.
	maxAnswer = 1 << 20
	// maxAnswerValues limits their number, so that the worker can decode them within wire.MaxWeight.
	maxAnswerValues = 300_000
	// readUnit is how many bytes count as a further read, and maxReadCost the most that one read counts.
	readUnit    = 4 << 10
	maxReadCost = 50
)

// handleAsk answers the request of a worker's local client. It drops one that exceeds the worker's
// rate, and the worker repeats it.
func (p *Part) handleAsk(s *session, q *wire.WorkerAsk) {
	answer := &wire.WorkerAnswer{Id: q.Id}
	reply := func(f *core.Fault) {
		answer.Applied = p.view.Ledger().Applied()
		if f != nil {
			answer.Refused = wire.VerdictOf(f)
		}
		p.send(s.id, &wire.Envelope{Body: &wire.Envelope_WorkerAnswer{WorkerAnswer: answer}})
	}
	switch tooLarge := wire.CheckWorkerAsk(q); {
	case tooLarge != nil:
		reply(tooLarge)
	case q.Drain != nil && s.drain != 0 && q.Id <= s.drain: // a late copy must not undo what has followed it
		p.sendStatus(s)
		reply(nil)
	case q.Drain != nil && !s.entries.take(p.view.Now(), entryRate):
		reply(core.Faultf(core.CodeBusy, "this worker has made too many changes").WithHint("try again in a few seconds"))
	case q.Drain != nil:
		drain := &wire.Drain{Node: uint64(s.id), On: q.Drain.On, Evict: q.Drain.Evict, Own: true}
		p.commit.Decide(&wire.Command{Body: &wire.Command_Drain{Drain: drain}}, func(r commit.Result) {
			if p.sessions[s.id] == s { // otherwise the worker asks the next leader
				if r.Err() == nil {
					s.drain = max(s.drain, q.Id)
				}
				p.sendStatus(s)
				reply(r.Err())
			}
		})
	case p.mayRead(s):
		p.commit.Read(func(r commit.ReadIndex) {
			if r.OK && p.mayRead(s) {
				var f *core.Fault
				answer.Values, f = p.readValues(s.id, q.Keys)
				s.values.Charge(p.view.Now(), valueRate.limits(), readCost(q, answer))
				reply(f)
			}
		})
	}
}

func (p *Part) mayRead(s *session) bool { return s.values.Delay(p.view.Now(), valueRate.limits()) == 0 }

// readCost returns for how many small reads a read counts. One of all values looks at each.
func readCost(q *wire.WorkerAsk, answer *wire.WorkerAnswer) int {
	if len(q.Keys) == 0 {
		return maxReadCost
	}
	return min(1+(proto.Size(q)+proto.Size(answer))/readUnit, maxReadCost)
}

// readValues returns the values of keys for a worker, or all that it may read. It omits secrets,
// and who has set a value.
func (p *Part) readValues(id core.NodeID, keys []string) ([]*wire.Value, *core.Fault) {
	c, _ := p.view.Ledger().Authority().Admitted(id)
	allowed := func(key string) bool {
		return slices.ContainsFunc(c.GetWorker().GetValues(), func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	}
	var found []*wire.Value
	if len(keys) == 0 {
		found = slices.DeleteFunc(p.view.Ledger().Values().All(), func(v *wire.Value) bool { return !allowed(v.Key) })
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if !allowed(key) {
			return nil, core.Faultf(core.CodeDenied, "this worker may not read the value %.80q", key).
				WithHint("its join token needs --values PREFIX")
		}
		if v, ok := p.view.Ledger().Values().Get(key); ok {
			found = append(found, v)
		}
	}
	return valuesForWorker(found)
}

// valuesForWorker returns the values without secrets and authors, or an error if they do not fit
// into one answer.
func valuesForWorker(found []*wire.Value) ([]*wire.Value, *core.Fault) {
	var list []*wire.Value
	size := 0
	for _, v := range found {
		if v.Generation != 0 {
			continue
		}
		if size += len(v.Key) + len(v.Value); size > maxAnswer {
			return nil, core.Faultf(core.CodeBadInput, "a worker can read at most %d bytes of values at once", maxAnswer).WithHint("name fewer keys")
		}
		if len(list) == maxAnswerValues {
			return nil, core.Faultf(core.CodeBadInput, "a worker can read at most %d values at once", maxAnswerValues).WithHint("name fewer keys")
		}
		list = append(list, &wire.Value{Key: v.Key, Value: v.Value, Index: v.Index, SetNanos: v.SetNanos})
	}
	return list, nil
}

// addSecrets adds to the frame of a grant the secrets of its task. It reports false if this node
// cannot decrypt them yet; the dispatcher then repeats the grant.
func (p *Part) addSecrets(m *wire.Agreed, e *wire.Envelope) bool {
	c, _ := p.view.Ledger().Authority().Admitted(core.NodeID(m.GetRow().GetId()))
	wanted := ledger.DefinitionOf(e.GetGrant().Spec, m.GetOffer()).GetSecrets()
	for _, key := range c.GetWorker().GetSecrets() {
		if !slices.Contains(wanted, key) {
			continue
		}
		value, f := p.host.Secret(key)
		secret := &wire.TaskSecret{Key: key, Value: value}
		if f != nil && f.Code == core.CodeBusy {
			return false
		} else if f != nil {
			secret.Refused = wire.VerdictOf(f)
		}
		e.Secrets = append(e.Secrets, secret)
	}
	return true
}
