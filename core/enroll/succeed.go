package enroll

import (
	"errors"
	"io/fs"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/trust/pki"
)

// Succession is a new authority for a cluster that goes on.
type Succession struct {
	Founding
	// Node is who holds the authority's key; zero: a machine that was no member, whose
	// ID follows from its keys.
	Node core.NodeID
	// Anew begins one even though the node holds the key of the last. If the node's own keys
	// are damaged, it sets them aside and makes new ones.
	Anew bool
}

// Succeed begins a new authority in a ledger with which a new epoch begins, if the key of
// the one it has cannot be opened with the keys in the data directory, or f.Anew says so;
// nil if it can, or if the cluster has no credentials. The node's keys and certificate are on disk then;
// the caller keeps the ledger. The error is a *core.Fault.
func (f Succession) Succeed(s *ledger.State) (*Founded, error) {
	if len(s.Authority().Certificate()) == 0 {
		return nil, nil
	}
	keys, err := pki.LoadKeys(f.Data)
	if f.Anew && pki.IsDamage(err) {
		if _, err := pki.SetAside(f.Data); err != nil {
			return nil, err
		}
		err = fs.ErrNotExist
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if keys, err = pki.NewKeys(f.Random); err == nil {
			err = pki.SaveKeys(f.Data, keys)
		}
	case err == nil && !f.Anew && f.holds(s, keys):
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if f.Node == 0 {
		f.Node = keys.Public().NodeID()
	}
	if own, err := pki.Load(f.Data); err == nil && own.IsWorker() {
		return nil, errWorker(f.Data)
	}
	out := &Founded{}
	holder, first, err := f.establish(s.Cluster(), f.Node, keys, out)
	if err != nil {
		return nil, err
	}
	s.Succeed(out.Credentials.CA, holder, first)
	return out, out.Credentials.Save(f.Data)
}

// holds reports whether the node has credentials of the ledger's authority, and that
// one's key.
func (f Succession) holds(s *ledger.State, keys *pki.Keys) bool {
	own, err := pki.Load(f.Data)
	if err != nil || pki.FingerprintOf(own.CA) != pki.FingerprintOf(s.Authority().Certificate()) {
		return false
	}
	c, _ := s.Authority().Credential(own.Identity.Node)
	_, err = pki.OpenAuthority(s.Authority().Certificate(), c.GetAuthority(), keys)
	return err == nil
}

func errWorker(data string) error {
	return core.Faultf(core.CodeBadInput, "%s belongs to a worker, which cannot become a member", data).WithHint("run hb leave first, or move that directory away")
}
