package ledger

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// A --key outlasts the move of its task to the history: the ledger keeps a wire.HeldKey in the
// place of the record. No key is forgotten before its time. When there are too many, new ones
// are refused. Only an Expire frees keys: a leader whose clock is in doubt proposes none.

const (
	// KeyAfterSuccess is how long after its task's success a key lasts, without --keep.
	KeyAfterSuccess = 24 * time.Hour
	// KeyAfterFailure is the same after any other end.
	KeyAfterFailure = 7 * 24 * time.Hour
	// MaxKeys is how many keys may last at once, not counting the reserves.
	MaxKeys = 100_000
)

type keyHash = [16]byte

func hashOf(b []byte) keyHash {
	sum := sha256.Sum256(b)
	return keyHash(sum[:])
}

func keyLife(spec *wire.Spec, status string) int64 {
	if status == Succeeded {
		return cmp.Or(spec.KeepNanos, int64(KeyAfterSuccess))
	}
	return cmp.Or(spec.KeepNanos, int64(KeyAfterFailure))
}

// keyUntil returns the Unix time, in nanoseconds, after which the key of an ended task is free.
func keyUntil(p *past) int64 { return plus(p.ended, keyLife(p.spec, p.status)) }

// workOf returns a hash that is equal for specs that sameButTime considers equal.
func workOf(level core.Features, spec *wire.Spec) []byte {
	if level >= core.FeaturesTurnOrder {
		spec = WithoutTurnOrder(spec)
	}
	spec = proto.CloneOf(signedLike(withoutFetchPlan(spec), nil))
	spec.Required = nil
	spec.AtNanos = min(spec.AtNanos, 1)
	sum := hashOf(wire.Marshal(spec))
	return sum[:]
}

func heldKey(level core.Features, p *past, until int64) *wire.HeldKey {
	name, id := hashOf([]byte(keyOf(p.spec))), p.id
	if level < core.FeaturesUsersApart && p.spec.OwnersOnly && ByAdmin(p.spec) {
		name = jointAdminKey(p.spec.Key)
	}
	return &wire.HeldKey{
		Name: name[:], Task: id[:], Order: p.submitted.at, Work: workOf(level, p.spec), UntilNanos: until, By: p.spec.By, Admin: p.spec.Admin,
	}
}

// jointAdminKey returns the name under which a private key of any administrator is held below core.FeaturesUsersApart.
func jointAdminKey(key string) keyHash { return hashOf([]byte("root\xff" + key)) }

// heldKeys are the keys of tasks that have moved.
type heldKeys struct {
	list   []*wire.HeldKey // by compareKeys
	byName map[keyHash]*wire.HeldKey
}

func compareKeys(a, b *wire.HeldKey) int {
	return cmp.Or(cmp.Compare(a.UntilNanos, b.UntilNanos), bytes.Compare(a.Name, b.Name))
}

func (h *heldKeys) add(k *wire.HeldKey) {
	if h.byName == nil {
		h.byName = map[keyHash]*wire.HeldKey{}
	}
	at, _ := slices.BinarySearchFunc(h.list, k, compareKeys)
	h.list, h.byName[keyHash(k.Name)] = slices.Insert(h.list, at, k), k
}

// lapse frees the keys whose time is over.
func (h *heldKeys) lapse(now int64) {
	for len(h.list) > 0 && h.list[0].UntilNanos < now {
		delete(h.byName, keyHash(h.list[0].Name))
		h.list[0], h.list = nil, h.list[1:]
	}
}

// find is index.withKey for held keys.
func (h *heldKeys) find(level core.Features, spec *wire.Spec) *wire.HeldKey {
	if own := h.byName[hashOf([]byte(privateKey(spec)))]; own != nil {
		return own
	}
	if roots := h.byName[hashOf([]byte(adminKey("root", spec.Key)))]; roots != nil && level >= core.FeaturesUsersApart && ByRootsTask(spec) {
		return roots
	}
	if joint := h.byName[jointAdminKey(spec.Key)]; joint != nil && ByAdmin(spec) {
		if level < core.FeaturesUsersApart || joint.By == spec.By {
			return joint
		}
	}
	if shared := h.byName[hashOf([]byte(spec.Key))]; shared != nil && sharesKeys(level, spec, &wire.Spec{By: shared.By, Admin: shared.Admin}) {
		return shared
	}
	return nil
}

func (h *heldKeys) load(list []*wire.HeldKey) error {
	for _, k := range list {
		if len(k.GetName()) != len(keyHash{}) || len(k.Task) != len(core.TaskID{}) || h.byName[keyHash(k.Name)] != nil {
			return fmt.Errorf("the key %x of task %x is malformed, or there twice", k.GetName(), k.GetTask())
		}
		h.add(k)
	}
	return nil
}

// judgeKey answers a submit whose key is taken, or has no room, and reports whether it did.
func (s *State) judgeKey(o *Outcome, spec *wire.Spec) (answered bool) {
	if spec.Key == "" {
		return false
	}
	first := s.tasks.withKey(s.features, spec)
	var holder core.TaskID
	same := false
	if first != nil {
		o.Task, holder, same = first.record(), first.id(), sameButTime(s.features, first.spec(), spec)
	} else if held := s.archive.keys.find(s.features, spec); held != nil {
		o.Earlier, holder, same = held, core.TaskID(held.Task), bytes.Equal(held.Work, workOf(s.features, spec))
	} else {
		o.Verdict = s.roomForKey(spec)
		return o.Verdict != nil
	}
	if !same {
		o.Verdict = refuse(core.CodeBadInput, "key %q already belongs to task %v, which is a different task", spec.Key, holder)
	}
	return true
}

// KeysDue reports whether an Expire at the Unix time now, in nanoseconds, would free a held key.
func (s *State) KeysDue(now int64) bool {
	list := s.archive.keys.list
	return len(list) > 0 && list[0].UntilNanos < now
}

// Keys returns how many keys are taken.
func (s *State) Keys() int { return len(s.tasks.keys) + len(s.archive.keys.list) }

// roomForKey refuses a new key when too many are taken.
func (s *State) roomForKey(spec *wire.Spec) *wire.Verdict {
	if !s.archives() || s.Keys() < s.bounds.keys {
		return nil
	}
	own := 1
	for _, k := range s.archive.keys.list {
		if k.By == spec.By {
			own++
		}
	}
	for _, e := range s.tasks.keys { // a count is the same in any order
		if e.spec().By == spec.By {
			own++
		}
	}
	if s.tierOf(ByAdmin(spec), false).admits(s.bounds.keys, s.Keys()+1, own) {
		return nil
	}
	v := refuse(core.CodeBusy, "there is no room for the key %q: %d keys are taken, and the limit is %d", spec.Key, s.Keys(), s.bounds.keys)
	v.Hint = "a key lasts for a day after a success and a week after a failure; a shorter --keep frees it sooner"
	return v
}
