package ledger

import (
	"iter"

	"hb/core/wire"
)

// BlobsOf yields the ID of each blob that a spec refers to.
func BlobsOf(spec *wire.Spec) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, b := range []*wire.Blob{spec.GetFiles(), spec.GetInput(), spec.GetItems(), spec.GetEnvironment()} {
			if len(b.GetId()) > 0 && !yield(b.Id) {
				return
			}
		}
	}
}

// Blobs are the IDs of all that open tasks and schedules bring along, each once.
func (s *State) Blobs() map[string]bool {
	ids := map[string]bool{}
	var last *wire.Spec // like tasks, and the elements of one, share theirs
	note := func(spec *wire.Spec) {
		if spec == last {
			return
		}
		last = spec
		for id := range BlobsOf(spec) {
			ids[string(id)] = true
		}
	}
	for e := range s.tasks.all.each() {
		if e.past == nil {
			note(e.spec())
		}
	}
	for _, sc := range s.schedules {
		note(sc.Spec)
	}
	return ids
}

// Blobs returns the sizes, by ID, of the blobs of schedules, and of those that only open tasks need.
func (v *Version) Blobs() (ofSchedules, ofTasks map[string]uint64) {
	ofSchedules, ofTasks = map[string]uint64{}, map[string]uint64{}
	add := func(sizes map[string]uint64, spec *wire.Spec) {
		for _, b := range []*wire.Blob{spec.GetFiles(), spec.GetInput(), spec.GetItems(), spec.GetEnvironment()} {
			if _, scheduled := ofSchedules[string(b.GetId())]; len(b.GetId()) > 0 && !scheduled {
				sizes[string(b.Id)] = b.Size
			}
		}
	}
	for _, sc := range v.ledger.Schedules {
		add(ofSchedules, sc.Spec)
	}
	for _, k := range v.tasks {
		add(ofTasks, k.task.GetSpec())
	}
	return ofSchedules, ofTasks
}

// EndedBlobs calls yield with the ID of each blob of each task that has ended.
func (v View) EndedBlobs(yield func(id []byte)) {
	for _, k := range v {
		if k.past != nil && k.past.submitted.n == 0 {
			for id := range BlobsOf(k.past.spec) {
				yield(id)
			}
		}
	}
}
