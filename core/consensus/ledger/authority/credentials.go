package authority

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// MaxEndorsements limits the endorsements of a voter.
const MaxEndorsements = 8

const (
	publicKeyBytes      = 32
	maxNameBytes        = 63 // of a machine or a pool
	maxCertificateBytes = 8 << 10
	maxSealedBytes      = 1 << 10
	maxEndorsementBytes = 256
)

// Find returns the credential of a member or a worker, or nil.
func (v *View) Find(id core.NodeID) *wire.Credential { return v.credentials[id] }

// Admitted is like Find, and also reports whether there is a credential.
func (v *View) Admitted(id core.NodeID) (*wire.Credential, bool) {
	c, ok := v.credentials[id]
	return c, ok
}

// AllAdmitted returns the credentials of members and workers, sorted by ID.
func (v *View) AllAdmitted() []*wire.Credential {
	return v.AdmittedFunc(func(*wire.Credential) bool { return true })
}

// AdmittedFunc returns those of AllAdmitted that satisfy keep.
func (v *View) AdmittedFunc(keep func(*wire.Credential) bool) []*wire.Credential {
	var list []*wire.Credential
	for _, c := range v.credentials { // sorted below
		if keep(c) {
			list = append(list, c)
		}
	}
	slices.SortFunc(list, func(a, b *wire.Credential) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// Credential returns the credential of a member. It finds no worker, so that code which does not
// know of workers gives them no vote, key or log entry.
func (v *View) Credential(id core.NodeID) (*wire.Credential, bool) {
	if c, ok := v.credentials[id]; ok && c.Worker == nil {
		return c, true
	}
	return nil, false
}

// Credentials returns those of the members, without workers, sorted by ID.
func (v *View) Credentials() []*wire.Credential {
	return v.AdmittedFunc(func(c *wire.Credential) bool { return c.Worker == nil })
}

// CountAdmitted returns how many members and workers are admitted.
func (v *View) CountAdmitted() int { return len(v.credentials) }

// WorkersByPool returns how many workers are admitted to each pool.
func (v *View) WorkersByPool() map[string]int {
	counts := map[string]int{}
	for _, c := range v.credentials { // sums are the same in any order
		if c.Worker != nil {
			counts[c.Worker.Pool]++
		}
	}
	return counts
}

// Ephemeral reports whether a machine is to be forgotten once it has been down for some time.
func (v *View) Ephemeral(id core.NodeID) bool { return v.credentials[id].GetForgetAfterNanos() != 0 }

// DownAfter returns the --down-after of the token with which a worker has joined, or 0.
func (v *View) DownAfter(id core.NodeID) time.Duration {
	return time.Duration(v.credentials[id].GetWorker().GetDownAfterNanos())
}

// CheckAdmitted refuses the row of a machine without a credential, if the cluster has an authority.
func (v *View) CheckAdmitted(row *wire.Row) *wire.Verdict {
	if id := core.NodeID(row.Id); len(v.certificate) > 0 && v.credentials[id] == nil {
		return subject.Refuse(core.CodeDenied, "%s (%v) was not let in", row.Name, id)
	}
	return nil
}

// CheckJoinRequest refuses a request from which no credential can be made.
func CheckJoinRequest(c *wire.Admit) *wire.Verdict {
	identified := c.GetNode() != 0 && c.Name != "" && len(c.Name) <= maxNameBytes
	if !identified || !validKeys(c.SignKey, c.WrapKey) {
		return subject.Refuse(core.CodeBadInput, "the machine sent no usable ID, name or key")
	}
	return nil
}

func validKeys(sign, wrap []byte) bool {
	return len(sign) == publicKeyBytes && len(wrap) == publicKeyBytes
}

// Admit stores a credential, in the place of any that its machine had.
func (t *Table) Admit(c *wire.Credential) { t.credentials[core.NodeID(c.Node)] = c }

// Remove deletes the credential of a machine, if it has one.
func (t *Table) Remove(id core.NodeID) { delete(t.credentials, id) }

// Certify stores the certificate that a machine waits for. If several voters issue one, the first wins.
func (t *Table) Certify(c *wire.Certify) *wire.Verdict {
	id := core.NodeID(c.GetNode())
	old, known := t.Admitted(id)
	switch {
	case !known || !bytes.Equal(old.SignKey, c.SignKey):
		return subject.Refuse(core.CodeUnheard, "nobody with this key was let in as %v", id)
	case len(c.Certificate) == 0 || len(c.Certificate) > maxCertificateBytes:
		return subject.Refuse(core.CodeBadInput, "a certificate of %d bytes", len(c.Certificate))
	case len(old.Certificate) > 0:
		return nil
	}
	credential := t.edit(old)
	credential.Certificate = c.Certificate
	credential.UntilNanos = c.UntilNanos
	return nil
}

// Recertify drops the proposer's certificate from the table, so that a voter issues another. The
// dropped one stays valid until it expires.
func (t *Table) Recertify(proposer core.NodeID, c *wire.Recertify) *wire.Verdict {
	id := core.NodeID(c.GetNode())
	old, known := t.Admitted(id)
	switch {
	case !known:
		return subject.Refuse(core.CodeUnheard, "%v was not let in", id)
	case proposer != id:
		return subject.Refuse(core.CodeDenied, "%v asks for a certificate of %v", proposer, id)
	case len(old.Certificate) == 0 || old.UntilNanos != c.UntilNanos:
		return nil // a repeated command must not drop the new certificate
	}
	credential := t.edit(old)
	credential.Certificate = nil
	credential.UntilNanos = 0
	return nil
}

// Entrust stores the authority's private key, sealed for a member. An empty one takes it away.
func (t *Table) Entrust(c *wire.Entrust) *wire.Verdict {
	id := core.NodeID(c.GetNode())
	old, known := t.Credential(id)
	switch {
	case !known || !bytes.Equal(old.WrapKey, c.WrapKey):
		return subject.Refuse(core.CodeUnheard, "nobody with this key was let in as %v", id)
	case len(c.Sealed) > maxSealedBytes:
		return subject.Refuse(core.CodeBadInput, "a sealed key of %d bytes", len(c.Sealed))
	case len(c.Endorsements) > MaxEndorsements || proto.Size(c) > maxSealedBytes+MaxEndorsements*maxEndorsementBytes:
		return subject.Refuse(core.CodeBadInput, "too many or too large endorsements")
	}
	credential := t.edit(old)
	credential.Authority = c.Sealed
	credential.Endorsements = c.Endorsements
	return nil
}

// edit replaces a credential with a copy, and returns that for the current command to modify.
func (t *Table) edit(old *wire.Credential) *wire.Credential {
	c := proto.CloneOf(old)
	t.credentials[core.NodeID(c.Node)] = c
	return c
}
