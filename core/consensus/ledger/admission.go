package ledger

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file admits machines. That may displace a member, and so end its tasks and its waits for locks.

// Trust makes the ledger that of a cluster with an authority, whose certificate
// this is, with its first member and its first token, which that member knows.
func (s *State) Trust(certificate []byte, founder *wire.Credential, first *wire.JoinToken) {
	s.authority.Found(certificate, founder, first)
	s.features = max(s.features, core.FeaturesCredentials)
}

// Succeed gives the cluster another authority, whose certificate this is and whose key
// the holder has; nobody had that of the last one any more. All who were let in stay so,
// under the keys that the ledger knows, but their certificates are void, as are all
// tokens: to be given others, each machine must join again, by a token. So nobody comes
// in who was forgotten. A machine that is restored under a member's name takes that
// member's place. It is for a ledger with which a new epoch begins.
func (s *State) Succeed(certificate []byte, holder *wire.Credential, first *wire.JoinToken) {
	if old, _ := s.holderOf(holder.Name, core.NodeID(holder.Node)); old != 0 {
		o := s.afterLastEntry()
		s.displace(o, old, holder.Name)
		s.followEnds(o)
	}
	holder.Index = s.applied
	if keysLost := s.authority.Replace(certificate, holder, first); keysLost {
		s.values.DropSecrets(s.applied)
	}
}

// admit judges a machine that wants in. The same machine by the same token is let
// in once more, and not counted twice, even when the token lets no further one
// in: its first answer may have been lost.
func (s *State) admit(o *Outcome, c *wire.Admit) *wire.Verdict {
	if v := s.authority.CheckEnabled(); v != nil {
		return v
	}
	if v := authority.CheckJoinRequest(c); v != nil {
		return v
	}
	k, v := s.knock(c, s.wall)
	if v != nil {
		return v
	}
	t, old := k.token, k.old
	if v := s.whyNotIdentity(c, old); v != nil {
		return v
	}
	if v := s.takeName(o, c); v != nil {
		return v
	}
	if k.served {
		return nil
	}
	if !k.again {
		s.authority.UseToken(t)
	}
	fresh := &wire.Credential{
		Node: c.Node, Name: c.Name, SignKey: c.SignKey, WrapKey: c.WrapKey, Token: t.Id, Index: s.applied,
		ForgetAfterNanos: t.ForgetAfterNanos, Worker: t.Worker,
	}
	inherit(s, fresh, old, c)
	if old != nil {
		fresh.Authority = old.Authority
	}
	s.authority.Admit(fresh)
	return nil
}

// knock is how a machine comes: by which token, what is known of it, whether it
// has come by that token before, and whether it needs nothing but what it was
// given then.
type knock struct {
	token         *wire.JoinToken
	old           *wire.Credential
	again, served bool
}

// knock judges a machine's token at a time. Whoever was forgotten hears that first: the
// token by which it came was revoked with it.
func (s *State) knock(c *wire.Admit, wall int64) (k knock, v *wire.Verdict) {
	k.token = s.authority.Token(c.Token)
	if k.token == nil || !bytes.Equal(k.token.Hash, c.Hash) {
		v := refuse(core.CodeDenied, "this cluster does not know the token %x", c.Token)
		v.Cause = string(core.CauseUnknownToken)
		v.Hint = "it was created long ago or before a recovery: hb token create, on a member, creates another"
		return k, v
	}
	if t, was := s.directory.Forgotten(core.NodeID(c.Node)); was {
		v := refuse(core.CodeBadInput, "%s (%v) was forgotten by its cluster, in entry %d", t.Name, core.NodeID(c.Node), t.Index)
		v.Cause = string(core.CauseForgotten)
		v.Hint = "to join as a new node, move its data directory away first"
		return k, v
	}
	k.old = s.authority.Find(core.NodeID(c.Node))
	k.again = k.old != nil && bytes.Equal(k.old.Token, k.token.Id) && sameKeys(k.old, c)
	k.served = k.again && k.old.Name == c.Name && (len(k.old.Certificate) == 0 || k.old.UntilNanos-wall > int64(renewable))
	if v := authority.CheckUsable(k.token, wall); v != nil && (!k.served || k.token.Revoked) {
		v.Hint = "hb token create, on a member, creates another"
		return k, v
	}
	return k, s.checkAdmit(c, k.token)
}

// WouldAdmit says why a machine would not be let in at a time, and changes nothing;
// nil if it would. A machine that has no ID yet, and no keys, may ask too.
func (s *State) WouldAdmit(c *wire.Admit, wall int64) *wire.Verdict {
	if v := s.authority.CheckEnabled(); v != nil {
		return v
	}
	k, v := s.knock(c, wall)
	if v != nil {
		return v
	}
	if c.Node != 0 {
		if v := s.whyNotIdentity(c, k.old); v != nil {
			return v
		}
	}
	if v := s.whyNotName(c); v != nil || k.old.GetName() == c.Name {
		return v
	}
	return s.whyNotSpelling(c)
}

// whyNotSpelling refuses a new name that differs only in case from another machine's. Host names ignore
// case, so that is most likely the same machine, installed anew. Apply does not have this rule, because
// old logs may hold such names.
func (s *State) whyNotSpelling(c *wire.Admit) *wire.Verdict {
	if holder, _ := s.holderOf(c.Name, core.NodeID(c.Node)); holder != 0 { // it is being replaced
		return nil
	}
	holder, name, state := s.holderFunc(core.NodeID(c.Node), func(name string) bool { return strings.EqualFold(name, c.Name) })
	if holder == 0 {
		return nil
	}
	v := refuse(core.CodeBadInput, "the name %s differs only in case from that of %s (%v), which is %s", c.Name, name, holder, state)
	v.Hint = "to take its place: --replace --name " + name + "; or remove it first: hb forget " + name + "; or choose another name with --name"
	if state == directory.Up && !c.Replace {
		v.Hint = "choose another name with --name"
	}
	return v
}

// renewable is what a certificate must have left for a machine that is let in
// again to be given the one it has; else it gets a further one.
const renewable = 24 * time.Hour

func sameKeys(c *wire.Credential, a *wire.Admit) bool {
	return bytes.Equal(c.SignKey, a.SignKey) && bytes.Equal(c.WrapKey, a.WrapKey)
}

// whyNotIdentity keeps a machine from coming under another's ID.
func (s *State) whyNotIdentity(c *wire.Admit, old *wire.Credential) *wire.Verdict {
	if m, there := s.directory.Member(core.NodeID(c.Node)); old != nil && !sameKeys(old, c) || old == nil && there && m.State != directory.Left {
		return refuse(core.CodeBadInput, "the ID %v belongs to another machine, which joined with other keys", core.NodeID(c.Node))
	}
	return nil
}

// takeName refuses a name that another has, unless that one is dead and to be
// forgotten.
func (s *State) takeName(o *Outcome, c *wire.Admit) *wire.Verdict {
	if v := s.whyNotName(c); v != nil {
		return v
	}
	if holder, _ := s.holderOf(c.Name, core.NodeID(c.Node)); holder != 0 {
		s.displace(o, holder, c.Name)
	}
	return nil
}

// displace forgets whoever has a name, for another machine that gets it.
func (s *State) displace(o *Outcome, holder core.NodeID, name string) {
	if m, there := s.directory.Member(holder); there {
		s.forgetMember(o, &wire.Forget{Node: uint64(holder), Instance: m.Row.Instance, Force: true})
		return
	}
	s.directory.AddTombstone(s.features, &wire.Tombstone{Node: uint64(holder), Name: name, Index: s.applied, Pool: s.authority.Find(holder).GetWorker().GetPool(), Token: s.tokenToRemember(holder)})
	s.authority.Remove(holder)
}

// whyNotName refuses a name that another has and keeps.
func (s *State) whyNotName(c *wire.Admit) *wire.Verdict {
	holder, state := s.holderOf(c.Name, core.NodeID(c.Node))
	switch {
	case holder == 0:
		return nil
	case state == directory.Up:
		v := refuse(core.CodeBadInput, "the name %s is taken by a living member (%v)", c.Name, holder)
		v.Cause = string(core.CauseNameInUse)
		v.Hint = "choose another name with --name"
		if c.Replace {
			v.Hint = "if that machine is to be replaced: switch it off, and try again after some seconds; else " + v.Hint
		}
		return v
	case !c.Replace:
		v := refuse(core.CodeBadInput, "the name %s is taken by a member that is down (%v)", c.Name, holder)
		v.Hint = "choose another name with --name; or use --replace, which removes that member for good"
		return v
	}
	return nil
}

// holderOf finds who else has a name: somebody in the directory who has not left,
// or was let in and has not come yet.
func (s *State) holderOf(name string, not core.NodeID) (core.NodeID, string) {
	holder, _, state := s.holderFunc(not, func(other string) bool { return other == name })
	return holder, state
}

// holderFunc is like holderOf for the first name that matches, and also returns that name.
func (s *State) holderFunc(not core.NodeID, matches func(name string) bool) (_ core.NodeID, name, state string) {
	for _, id := range slices.Concat(s.directory.MemberIDs(), s.directory.WorkerIDs()) {
		if m := s.directory.Find(id); matches(m.Row.Name) && m.State != directory.Left && id != not {
			return id, m.Row.Name, m.State
		}
	}
	admitted := s.authority.AdmittedFunc(func(c *wire.Credential) bool {
		id := core.NodeID(c.Node)
		return matches(c.Name) && id != not && (s.directory.Find(id) == nil || c.Worker != nil)
	})
	if len(admitted) == 0 {
		return 0, "", ""
	}
	return core.NodeID(admitted[0].Node), admitted[0].Name, directory.Down
}
