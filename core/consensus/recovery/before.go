package recovery

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

// NewPlanBefore is like NewPlan, but the plan gives up the entry at index and all later ones. It
// accepts an only voter, and a majority of the voters. If the entry is from before an earlier recovery,
// the plan uses a log of that epoch. The error is or wraps a *core.Fault.
func NewPlanBefore(all []*Survivor, index uint64, now time.Time, r *rand.Rand) (*Plan, error) {
	p, latest, err := compare(all, now)
	if err != nil {
		return nil, err
	}
	newest := p.From
	var later *ledger.State
	if earlier := p.earlierLog(index); earlier != nil && index <= newest.Snapshot {
		p.From, later = earlier, newest.Ledger
	}
	from := p.From
	switch {
	case from.Panic != nil && from.Panic.Index < index:
		return nil, from.refusal()
	case index > from.Index:
		return nil, core.Faultf(core.CodeBadInput, "the log in %s ends at entry %d, and has no entry %d", from.Where, from.Index, index).
			WithHint("check the number in the node's message; run hb recover on a voter that has this entry, or name its directory too")
	case index <= from.Snapshot:
		return nil, core.Faultf(core.CodeBadInput, "%s cannot go back to before entry %d: its snapshot already includes the entries up to %d", from.Where, index, from.Snapshot).
			WithHint("check the number in the node's message; use the directory of another member, or a backup: hb snapshot restore FILE")
	}
	if err := from.replay(index); err != nil {
		return nil, err
	}
	p.Loss = lossOf(from.Ledger, p.entriesFrom(from), index, later)
	p.Loss.Authority = !bytes.Equal(from.Ledger.Authority().Certificate(), newest.Ledger.Authority().Certificate())
	p.Older = slices.DeleteFunc(p.Older, func(s *Survivor) bool { return s == from })

	// Fencing tokens count from the old log's end, because another version of hb may have
	// applied the entries that are given up.
	end := from.Index
	for _, s := range p.All {
		end = max(end, s.Index, s.DoubtIndex)
	}
	p.Epoch = latest.Next(r.Uint64())
	p.Index = beginIndex(newest.Epoch(), newest.Written, end, now)
	return p, nil
}

// refusal returns the error for a plan that would need the entry that s cannot apply.
func (s *Survivor) refusal() error {
	s.Panic.Fault = s.Panic.Fault.WithHint("install a version of hb that can apply it; or run hb recover --before %d, which gives up this entry and all later ones", s.Panic.Index)
	return s.Panic
}

// wordsBefore returns the first paragraphs of Words for a plan with a Loss.
func (p *Plan) wordsBefore() []string {
	first := p.Loss.First
	when := fmt.Sprintf("When: only if a bug stops the voters at entry %d, and no version of hb that you can install applies it. "+
		"Stop all members first: if a majority of the voters goes on, this splits the cluster in two.", first)
	if p.From.Panic == nil || p.From.Panic.Index != first {
		when += fmt.Sprintf(" hb recover itself has applied entry %d without an error: check the number, and try to start the node first.", first)
	}
	missing := fmt.Sprintf("What may be missing too: whatever other voters have after entry %d. It cannot be listed here.", p.Loss.Last)
	words := []string{when, p.wordsWhat()}
	words = append(words, p.Loss.words()...)
	if !p.onlyVoter() {
		words = append(words, missing)
	}
	return append(words, p.wordsAccess()...)
}

// wordsAccess explains what the loss means for who may enter the cluster.
func (p *Plan) wordsAccess() []string {
	var words []string
	if len(p.Loss.Removed) > 0 {
		words = append(words, "Machines that were forgotten or replaced, or had left, and belong to the cluster again: "+machineNames(p.Loss.Removed)+".")
	}
	if len(words) > 0 && len(p.From.Ledger.Authority().Certificate()) > 0 && !p.succeeded() {
		words = append(words, "Security: whoever has one of these machines can enter the cluster from the moment that this node starts, "+
			"until you remove it again. A member controls the whole cluster. If you do not trust them, add --new-authority, which voids all certificates and tokens.")
	}
	isOwn := func(m Machine) bool { return uint64(m.ID) == p.Own.Identity.GetNode() }
	if others := slices.DeleteFunc(slices.Clone(p.Loss.Joined), isOwn); len(others) > 0 {
		words = append(words, "Machines that joined in these entries, and must join again with hb join TOKEN: "+machineNames(others)+".")
	}
	return words
}

// Repairs returns the commands that remove the machines which the plan brings back,
// and replace the key if a rotation is given up. They are to be run once the node has started.
func (p *Plan) Repairs() []string {
	if p.Loss == nil {
		return nil
	}
	var commands []string
	for _, m := range p.Loss.Removed {
		if uint64(m.ID) != p.Own.Identity.Node {
			commands = append(commands, "hb forget --force --yes "+m.ID.String())
		}
	}
	if p.Loss.KeyRotated {
		commands = append(commands, "hb keys rotate")
	}
	return commands
}

// wordsPause explains the pause in which a plan with a Loss leaves the cluster.
const wordsPause = "Paused: no task starts and no schedule fires, not even for an event, until hb resume --cluster. " +
	"Remove the cause first, for example with hb schedule remove or hb task cancel."
