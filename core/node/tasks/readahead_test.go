package tasks_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"hb/core/node/tasks"
	"hb/core/wire"
)

// randomSpool returns some MiB of output, and its spool.
func randomSpool(mib int) (output, spool []byte) {
	output = make([]byte, mib<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(output)
	for piece := range slices.Chunk(output, 32<<10) {
		spool = append(spool, record(1, string(piece))...)
	}
	return output, spool
}

// chunksFor returns all chunks with which a member answers a pull of a spool.
func chunksFor(pull *wire.OutputPull, spool []byte) (chunks []*wire.OutputChunk) {
	for pull != nil {
		read := tasks.SpoolRead(1, pull)
		end := min(int(read.From)+int(read.MaxBytes), len(spool))
		c := tasks.SpoolChunk(pull, &wire.RunnerOutput{Data: spool[read.From:end], Eof: end == len(spool)})
		chunks = append(chunks, c)
		pull = tasks.NextPull(pull, c)
	}
	return chunks
}

func (f *fixture) printed(id uint64) (data []byte) {
	for _, r := range f.Replies[id] {
		if o, ok := r.Body.(tasks.Output); ok {
			data = append(data, o.Data...)
		}
	}
	return data
}

func TestLongOutputTakesFewRoundTrips(t *testing.T) {
	type chunks = []*wire.OutputChunk
	want, spool := randomSpool(16)
	for name, c := range map[string]struct {
		link     func(chunks) chunks
		maxPulls int
	}{
		"a good link": {func(cs chunks) chunks { return cs }, 4},
		"duplicates":  {func(cs chunks) chunks { return slices.Concat(cs[:1], cs, cs) }, 4},
		"a lost chunk": {func(cs chunks) chunks {
			if len(cs) > 10 {
				return slices.Delete(cs, 8, 9)
			}
			return cs
		}, 16},
		"an older member": {func(cs chunks) chunks {
			cs[0].More = false
			return cs[:1]
		}, 64},
	} {
		f := newFixture(t)
		id, _ := f.follow(2, spec(), false)
		taken := 0
		for i := 0; i < len(f.pulls()); i++ {
			for _, chunk := range c.link(chunksFor(f.pulls()[i], spool)) {
				f.part.HandleOutputChunk(2, chunk)
				for ; taken < len(f.Replies[id]); taken++ {
					f.part.OutputTaken(id, f.Replies[id][taken].Body.(tasks.Output).Weight())
				}
			}
		}
		if got := f.printed(id); !bytes.Equal(got, want) || len(f.pulls()) > c.maxPulls {
			t.Errorf("%s: %d bytes in %d pulls, want the %d bytes in %d", name, len(got), len(f.pulls()), len(want), c.maxPulls)
		}
	}
}

func TestASenderCannotSendMoreThanWasPulled(t *testing.T) {
	_, spool := randomSpool(2)
	f := newFixture(t)
	id, fence := f.follow(2, spec(), false)
	for _, c := range chunksFor(&wire.OutputPull{Id: f.lastPull().Id, Fence: fence, Ahead: 100}, spool) {
		f.part.HandleOutputChunk(2, c)
	}
	if got := len(f.printed(id)); got != 256<<10 {
		t.Errorf("the client got %d bytes, want one chunk of 256 KiB", got)
	}
}

func TestStalledClientsTakeBoundedMemory(t *testing.T) {
	const clients = 8
	_, spool := randomSpool(32)
	f := newFixture(t)
	first, _ := f.follow(2, spec(), false)
	ids := []uint64{first}
	for len(ids) < clients {
		ids = append(ids, f.ask(tasks.FollowOutput{Task: taskID(1), Follow: true}))
	}
	for i := 0; i < len(f.pulls()); i++ {
		for _, c := range chunksFor(f.pulls()[i], spool) {
			f.part.HandleOutputChunk(2, c)
		}
	}
	held := 0
	for _, id := range ids {
		held += len(f.printed(id))
	}
	if most := clients*(4<<20+256<<10) + 22<<20; held > most {
		t.Errorf("%d bytes wait for the clients, want at most %d", held, most)
	}
}

func TestOutputThatEndsInAnErrorIsCut(t *testing.T) {
	f := newFixture(t)
	id, fence := f.follow(2, spec(), false)
	f.finish(taskID(1), fence, 1)
	f.answerPull(&wire.OutputChunk{Data: record(1, "a")})
	f.answerPull(&wire.OutputChunk{Error: "it was deleted"})
	if got := f.Replies[id]; len(got) != 3 || got[1].Body != (tasks.CutOutput{Attempt: 1}) {
		t.Errorf("got %v, want the output, a CutOutput and the task", got)
	}
}
