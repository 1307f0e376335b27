package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"hb/core/trust/pki"
)

// A Record says on which machine a node's keys belong.
type Record struct {
	Owner Identity `json:"owner"`
	// Changed lists the values in which a clone differs; it is empty on the owner. It is stored,
	// so that a clone stays one while a value is missing, or cannot be read by the node's user.
	Changed []string `json:"changed,omitempty"`
}

// IsClone reports whether the keys are on another machine than their owner.
func (r Record) IsClone() bool { return len(r.Changed) > 0 }

// Next returns the record as it is to be on the machine now.
func (r Record) Next(now Identity) Record {
	var changed []string
	wasClone := false
	for _, key := range []string{ID, UUID, Host} {
		was, is, listed := r.Owner[key], now[key], slices.Contains(r.Changed, key)
		if was != "" && was != is && (is != "" || listed) {
			changed, wasClone = append(changed, key), wasClone || listed
		}
	}
	if len(changed) >= 2 || wasClone {
		return Record{Owner: r.Owner, Changed: changed}
	}
	owner := Identity{}
	maps.Copy(owner, r.Owner)
	maps.Copy(owner, now)
	return Record{Owner: owner}
}

// Compare is like [Check], but writes nothing.
func Compare(data string, now Identity) Record {
	old, _ := load(data) // as if there were none
	return old.Next(now)
}

// Check compares the record in a data directory with the machine now, updates it and returns
// it. A directory without keys gets no record. A missing or damaged record is replaced. The
// error is only a warning: the result is valid with it.
func Check(data string, now Identity) (Record, error) {
	if _, err := pki.LoadKeys(data); err != nil {
		return Record{}, nil // the caller reports that when it needs them
	}
	old, warning := load(data)
	r := old.Next(now)
	if warning != nil || !maps.Equal(r.Owner, old.Owner) || !slices.Equal(r.Changed, old.Changed) {
		if err := r.save(data); err != nil {
			return r, fmt.Errorf("hb may not notice a copy of this machine, or take this one for a copy later: %w", err)
		}
	}
	return r, warning
}

// Claim records that the machine now owns the keys in a data directory.
func Claim(data string, now Identity) error { return Record{Owner: now}.save(data) }

func load(data string) (Record, error) {
	var r Record
	text, err := pki.KeptMachine(data)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Record{}, fmt.Errorf("cannot read which machine %s belongs to, so it now belongs to this one: %w", data, err)
	}
	return r, nil
}

func (r Record) save(data string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return pki.KeepMachine(data, append(text, '\n'))
}
