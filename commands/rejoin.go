package commands

import (
	"context"
	"fmt"
	"sync"

	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/enroll"
	"hb/core/trust/pki"
)

// joinAgain has a machine join whose node has ended because it was forgotten. If it cannot,
// the error says why the node has ended.
func (c *call) joinAgain(ctx context.Context, conf *config.Config, ended error) (bool, error) {
	s := &setup{call: c, conf: conf, data: conf.Node.Data, local: newLocalNode(conf.Node.Data, conf)}
	defer s.local.resume()
	own, err := pki.Load(s.data)
	if err != nil {
		return false, ended
	}
	s.name = own.Identity.Name
	j := s.joining(nil)
	known := sync.OnceValue(func() (addrs []string) {
		if state, err := j.Look(s.data); err == nil {
			for _, m := range state.Members() {
				if m.State != ledger.Left && core.NodeID(m.Row.Id) != own.Identity.Node {
					addrs = append(addrs, m.Row.Addr)
				}
			}
		}
		return append(addrs, pki.KeptSeeds(s.data)...)
	})
	j.Find = func(ctx context.Context) ([]string, error) { return s.findSeeds(ctx, known()) }
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	got, err := enroll.Again(ctx, j, ended)
	switch {
	case err != nil:
		return false, notAgain(ended, err)
	case got == nil:
		return false, ended
	case got.Before:
		fmt.Fprintf(c.stderr, "%v; but the cluster confirms that it is a member, so the node starts again\n", ended)
		return true, nil
	}
	fmt.Fprintf(c.stderr, "%v; it has joined again, as %v, by the token that it had joined by; what it was is put aside in %s\n", ended, got.Credentials.Identity.Node, s.data)
	return true, nil
}

// notAgain is why a node has ended that was forgotten, and is not let in again. If that may
// change by itself, whoever starts it again can try again.
func notAgain(ended, why error) error {
	f := core.Faultf(core.CodeBadInput, "%v; it cannot join again by the token that it had joined by: %v", ended, why)
	if refused, is := why.(*core.Fault); is && refused.Code != core.CodeDenied {
		f.Code = refused.Code
	}
	return f.WithHint("hb join TOKEN makes it a member again, with a token of hb token create on a member")
}
