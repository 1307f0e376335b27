package host

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"hb/commands/call"
	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger/directory"
	"hb/core/enroll"
	"hb/core/trust/pki"
)

// joinAgain rejoins after the node has exited because it was forgotten. If that fails, the error
// says why the node exited.
func joinAgain(ctx context.Context, c *call.Call, conf *config.Config, ended error) (bool, error) {
	s := &setup{Call: c, conf: conf, data: conf.Node.Data, local: newLocalNode(conf.Node.Data, conf)}
	defer s.local.resume()
	own, err := pki.Load(s.data)
	if err != nil {
		return false, ended
	}
	s.name = own.Identity.Name
	if own.IsWorker() {
		s.findProxies()
	}
	j := s.joinOptions(nil)
	known := sync.OnceValue(func() (addrs []string) {
		if state, err := j.Look(s.data); err == nil {
			for _, m := range state.Directory().Members() {
				if m.State != directory.Left && core.NodeID(m.Row.Id) != own.Identity.Node {
					addrs = append(addrs, m.Row.Addr)
				}
			}
		}
		return append(addrs, pki.KeptSeeds(s.data)...)
	})
	j.Find = func(ctx context.Context) ([]string, error) { return s.findSeeds(ctx, known()) }
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	got, err := enroll.Again(ctx, j, ended)
	switch {
	case err != nil:
		return false, rejoinError(ended, err)
	case got == nil:
		return false, ended
	case got.Before:
		fmt.Fprintf(c.Stderr, "%v; but the cluster confirms that it is a member, so the node starts again\n", ended)
		return true, nil
	}
	fmt.Fprintf(c.Stderr, "%v; it has joined again, as %v, by the token that it had joined by; what it was is put aside in %s\n", ended, got.Credentials.Identity.Node, s.data)
	return true, nil
}

// rejoinError returns the error of a forgotten node that was not readmitted. If the cause may be
// temporary, the exit code allows a restart.
func rejoinError(ended, why error) error {
	f := core.Faultf(core.CodeBadInput, "%v; it cannot join again by the token that it had joined by: %v", ended, why)
	if refused, is := why.(*core.Fault); is && refused.Code != core.CodeDenied {
		f.Code = refused.Code
	}
	if errors.Is(why, core.CauseError(core.CauseNameInUse)) {
		return f.WithHint("another machine has its name; if this is a copy of that one, hb join --new-machine --name NAME TOKEN HOST gives it an identity of its own")
	}
	return f.WithHint("hb join TOKEN lets it join again, with a token of hb token create on a member; a worker needs one that was created with --worker POOL")
}
