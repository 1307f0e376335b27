package ledger

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file is the values that people share in the cluster: small ones, such as a setting
// or the version that is to run. Some are secrets: they come sealed with the key of a
// generation (core/trust/seal, secret.go), and the ledger cannot open them.

// The bounds of values.
const (
	MaxValueBytes  = 64 << 10 // of one
	MaxValuesBytes = 16 << 20 // of all, with their keys
	MaxValueKey    = 256      // bytes
)

// ValueSet is the event of a value that was set or unset, for schedules: set:KEY.
const ValueSet = "set"

// values is the part of the ledger about them.
type values struct {
	list    []*wire.Value // by key
	bytes   int           // of all, with their keys
	changed uint64        // the index at which one changed last
}

// Values are all there are, by key.
func (s *State) Values() []*wire.Value { return slices.Clone(s.values.list) }

// ValuesChanged is the index at which a value was set or unset last.
func (s *State) ValuesChanged() uint64 { return s.values.changed }

// Value finds one.
func (s *State) Value(key string) (*wire.Value, bool) {
	i, known := s.findValue(key)
	if !known {
		return nil, false
	}
	return s.values.list[i], true
}

func (s *State) findValue(key string) (int, bool) {
	return slices.BinarySearchFunc(s.values.list, key, func(v *wire.Value, key string) int { return strings.Compare(v.Key, key) })
}

// CheckKey returns an error unless a value can have this key: printed, it must be one line.
func CheckKey(key string) error {
	switch {
	case key == "" || len(key) > MaxValueKey:
		return fmt.Errorf("a key must have 1 to %d bytes, not %d", MaxValueKey, len(key))
	case !utf8.ValidString(key):
		return fmt.Errorf("the key %q is not in UTF-8", key)
	case strings.ContainsFunc(key, unicode.IsControl):
		return fmt.Errorf("the key %q has a line break or another control character", key)
	}
	return nil
}

// CheckSecretKey returns an error unless a secret can have this key: the task that asks for
// it finds it in a file of that name.
func CheckSecretKey(key string) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	if strings.Contains(key, "/") || key == "." || key == ".." || len(key) > maxFileName {
		return fmt.Errorf("the key %q cannot be the name of a file, but tasks get a secret as a file with that name", key)
	}
	return nil
}

const (
	maxFileName = 255 // bytes, as Linux has it
	// sealedMore is more than a value grows when it is sealed.
	sealedMore = 64
)

// HasSecrets reports whether a secret is among the values.
func (s *State) HasSecrets() bool { return slices.ContainsFunc(s.values.list, isSecret) }

// Secrets returns the keys of the values that are secrets.
func (s *State) Secrets() (keys []string) {
	for _, v := range s.values.list {
		if isSecret(v) {
			keys = append(keys, v.Key)
		}
	}
	return keys
}

// dropSecrets deletes all secrets, when the keys that they are sealed with are lost.
func (s *State) dropSecrets() {
	for _, v := range s.values.list {
		if isSecret(v) {
			s.values.bytes -= sizeOfValue(v)
			s.values.changed = s.applied
		}
	}
	s.values.list = slices.DeleteFunc(s.Values(), isSecret)
}

func isSecret(v *wire.Value) bool { return v.GetGeneration() != 0 }

func sizeOfValue(v *wire.Value) int { return len(v.Key) + len(v.Value) }

// mostOfValue is how long a value may be as the log has it.
func mostOfValue(generation uint32) int {
	if generation != 0 {
		return MaxValueBytes + sealedMore
	}
	return MaxValueBytes
}

// judgeSecret sees whether a secret can be set. Its key may be one generation behind, for it may
// have been on its way while that was replaced: whoever makes the next takes both along.
func (s *State) judgeSecret(c *wire.SetValue) *wire.Verdict {
	newest := s.DatagramKey().GetGeneration()
	if err := CheckSecretKey(c.Key); err != nil {
		return refuse(core.CodeBadInput, "%v", err)
	}
	if c.Generation > newest || c.Generation+1 < newest {
		return refuse(core.CodeBusy, "the cluster replaced its key while it received the secret: try again")
	}
	return nil
}

// setValue sets a value, or unsets it. What is there already, as it is wanted, stays: with
// its index, so that nobody who watches it hears of a change that is none.
func (s *State) setValue(o *Outcome, c *wire.SetValue) {
	if err := CheckKey(c.GetKey()); err != nil {
		o.Verdict = refuse(core.CodeBadInput, "%v", err)
		return
	}
	i, known := s.findValue(c.Key)
	old := &wire.Value{}
	if known {
		old = s.values.list[i]
	}
	size := len(c.Key) + len(c.Value)
	switch {
	case known && o.Command.GetOwnersOnly() && UserOf(old.By) != o.Command.User:
		o.Verdict = notOwner("value "+c.Key, UserOf(old.By))
	case len(c.Value) > mostOfValue(c.Generation):
		o.Verdict = refuse(core.CodeBadInput, "the value is too long (%d bytes; limit %d)", len(c.Value), MaxValueBytes)
	case c.IfAbsent && known:
		o.Verdict = refuse(core.CodeNo, "%s is already set, at index %d", c.Key, old.Index)
	case c.IfIndex != 0 && !known && !c.Unset:
		o.Verdict = refuse(core.CodeNo, "%s is not set", c.Key)
	case c.IfIndex != 0 && known && c.IfIndex != old.Index:
		o.Verdict = refuse(core.CodeNo, "%s has changed: its index is now %d, not %d", c.Key, old.Index, c.IfIndex)
	case c.Unset && !known:
		o.Verdict = refuse(core.CodeUnheard, "%s is not set", c.Key)
	case !c.Unset && known && string(old.Value) == string(c.Value) && old.Generation == c.Generation:
		provenance{s}.confirmValue(o, i)
	case !c.Unset && isSecret(old) && c.Generation == 0:
		o.Verdict = refuse(core.CodeBadInput, "%s is a secret, but everybody could read this value", c.Key)
		o.Verdict.Hint = "use hb set --secret, or delete it first with hb unset"
	case c.Generation != 0 && s.judgeSecret(c) != nil:
		o.Verdict = s.judgeSecret(c)
	case !c.Unset && !s.roomForValue(o.Command, old, size):
		o.Verdict = refuse(core.CodeBusy, "there is no room for this value: all together have %d bytes, and the limit is %d", s.values.bytes, MaxValuesBytes)
		o.Verdict.Hint = "hb get lists them with their sizes; hb unset deletes one"
	default:
		s.changeValue(o, c, i, known)
	}
}

func (s *State) changeValue(o *Outcome, c *wire.SetValue, i int, known bool) {
	v := &s.values
	v.list = slices.Clone(v.list) // a reader keeps what it got
	if known {
		v.bytes -= sizeOfValue(v.list[i])
		v.list = slices.Delete(v.list, i, i+1)
	}
	if !c.Unset {
		fresh := &wire.Value{Key: c.Key, Value: c.Value, Index: s.applied, SetNanos: s.wall, By: c.By, Generation: c.Generation}
		fresh.ByNonAdmin = provenance{s}.byOrdinaryUser(o.Command)
		v.list = slices.Insert(v.list, i, fresh)
		v.bytes += sizeOfValue(fresh)
	}
	v.changed = s.applied
	ev := valueEvent(c)
	o.Events = append(o.Events, ev)
	o.byNonAdmin = !o.Command.GetAdmin()
	for _, sc := range s.Schedules() {
		if waitsForValue(sc, c.Key) {
			s.answerEvent(o, proto.CloneOf(sc), ev, nil)
		}
	}
	o.byNonAdmin = false
}

// valueEvent returns the event of a command that sets or unsets a value.
func valueEvent(c *wire.SetValue) Event {
	ev := Event{"value-set", c.Key, fmt.Sprintf("%d bytes", len(c.Value))}
	switch {
	case c.Unset:
		ev.Kind, ev.Detail = "value-unset", ""
	case c.Generation != 0:
		ev.Detail = "a secret"
	}
	return ev
}

func waitsForValue(sc *wire.Schedule, key string) bool {
	return !sc.Paused && sc.Event == ValueSet+":"+key
}

// loadValues takes records from outside.
func (s *State) loadValues(l *wire.Ledger) error {
	s.values = values{list: l.Values, changed: l.ValuesIndex}
	for _, v := range l.Values {
		s.values.bytes += sizeOfValue(v)
	}
	return s.checkValues()
}

func (s *State) checkValues() error {
	bytes, last := 0, ""
	for _, v := range s.values.list {
		err := CheckKey(v.GetKey())
		if isSecret(v) && err == nil {
			err = CheckSecretKey(v.Key)
		}
		if err != nil || v.Key <= last || v.Index == 0 || v.Index > s.applied || v.Index > s.values.changed || len(v.Value) > mostOfValue(v.Generation) || v.Generation > s.DatagramKey().GetGeneration() {
			return fmt.Errorf("value %q at %d, behind %q, of %d bytes: %v", v.GetKey(), v.GetIndex(), last, len(v.GetValue()), err)
		}
		last = v.Key
		bytes += sizeOfValue(v)
	}
	if bytes != s.values.bytes || bytes > adminTier.ceiling(MaxValuesBytes) || s.values.changed > s.applied {
		return fmt.Errorf("the values have %d bytes, not %d, and changed at %d", bytes, s.values.bytes, s.values.changed)
	}
	return nil
}
