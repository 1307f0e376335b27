package directory

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Save adds the directory to a snapshot.
func (v *View) Save(snapshot *wire.Ledger) {
	snapshot.Members = v.All()
	snapshot.Tombstones = slices.Clone(v.tombstones)
	snapshot.Voters = v.voters
	snapshot.Health = v.health
	snapshot.AwaitedWorkers = v.awaited
}

// Load fills an empty table from a snapshot, and checks it.
func (t *Table) Load(snapshot *wire.Ledger) error {
	for _, m := range snapshot.Members {
		if err := checkRow(m); err != nil {
			return err
		}
		id := core.NodeID(m.Row.Id)
		if t.rows[id] != nil {
			return fmt.Errorf("member %v is there twice", id)
		}
		if other, taken := t.upByName[m.Row.Name]; taken && m.State == Up {
			return fmt.Errorf("members %v and %v have one name", other, id)
		}
		t.Put(m)
	}
	for _, tombstone := range snapshot.Tombstones {
		if id := core.NodeID(tombstone.Node); id == 0 || t.tombstoneByID[id] != nil {
			return fmt.Errorf("member %v is forgotten twice", id)
		}
		t.AddTombstone(core.Features(snapshot.Features), tombstone)
	}
	if snapshot.Voters != 0 && !ValidVoters(snapshot.Voters) {
		return fmt.Errorf("%d voters", snapshot.Voters)
	}
	t.voters = snapshot.Voters
	t.health = snapshot.Health
	t.awaited = snapshot.AwaitedWorkers
	return nil
}

// Check returns an error unless each row is valid, and each machine that is up is found by its name.
func (v *View) Check() error {
	for _, m := range v.All() {
		if err := checkRow(m); err != nil {
			return err
		}
		if id := core.NodeID(m.Row.Id); m.State == Up && v.upByName[m.Row.Name] != id {
			return fmt.Errorf("member %v is up, but its name is %v's", id, v.upByName[m.Row.Name])
		}
	}
	return nil
}

func checkRow(m *wire.Agreed) error {
	id := core.NodeID(m.GetRow().GetId())
	if id == 0 || m.Row.Name == "" {
		return fmt.Errorf("a member without an ID or a name: %v", m)
	}
	if !slices.Contains([]string{Up, Down, Left}, m.State) {
		return fmt.Errorf("member %v is %q", id, m.State)
	}
	if err := wire.CheckAmounts(m.Offer.GetHas()); err != nil {
		return fmt.Errorf("member %v has %w", id, err)
	}
	staleVote := m.State == Left && Vote(m.Vote) != VoteAuto
	if Vote(m.Vote) > VoteNever || staleVote {
		return fmt.Errorf("member %v is %q, and has the preference %d about its vote", id, m.State, m.Vote)
	}
	return nil
}
