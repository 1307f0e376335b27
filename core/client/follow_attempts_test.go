package client

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"hb/core/api"
)

// drawAttempt returns a prefix of text, in which one byte may be changed.
func drawAttempt(luck *rand.Rand, text []byte) []byte {
	printed := bytes.Clone(text[:luck.IntN(len(text)+1)])
	if len(printed) > 0 && luck.IntN(3) == 0 {
		printed[luck.IntN(len(printed))]++
	}
	return printed
}

// inPieces calls each with consecutive parts of data, of random lengths.
func inPieces(luck *rand.Rand, data []byte, each func([]byte)) {
	for len(data) > 0 {
		n := 1 + luck.IntN(len(data))
		each(data[:n])
		data = data[n:]
	}
}

func drawText(luck *rand.Rand, most int) []byte {
	text := make([]byte, luck.IntN(most))
	for i := range text {
		text[i] = byte(luck.Uint32())
	}
	return text
}

func TestResumedOutputIsWholeOnlyIfItIsThatOfTheLastAttempt(t *testing.T) {
	for seed := range uint64(2000) {
		luck := rand.New(rand.NewPCG(seed, 0))
		text := drawText(luck, []int{4, 3 * maxHead}[seed%2])
		var o resumedOutput
		var got, want, last []byte
		for attempt := range uint32(1 + luck.IntN(4)) {
			last = drawAttempt(luck, text)
			if bytes.HasPrefix(last, want) {
				want = last
			}
			o.begin(attempt + 1)
			inPieces(luck, last, func(piece []byte) { got = append(got, o.add(piece)...) })
		}
		if !bytes.Equal(got, want) || o.isWhole() != bytes.Equal(got, last) {
			t.Fatalf("seed %d: got %d bytes, want %d; whole: %v, want %v", seed, len(got), len(want), o.isWhole(), bytes.Equal(got, last))
		}
	}
}

func TestHeldOutputIsThatOfTheLastAttempt(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for seed := range uint64(30) {
		luck := rand.New(rand.NewPCG(seed, 0))
		text := drawText(luck, 4*maxHeldInMemory)
		var h heldOutput
		var got, want []byte
		const attempts = 3
		for attempt := range uint32(attempts) {
			want = drawAttempt(luck, text)
			inPieces(luck, want, func(piece []byte) {
				if err := h.add(&api.Output{Attempt: attempt + 1, Data: piece}); err != nil {
					t.Fatal(err)
				}
			})
		}
		err := h.replay(attempts, func(piece *api.Output) error {
			got = append(got, piece.Data...)
			return nil
		})
		h.discard()
		if err != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %d bytes (%v), want %d", seed, len(got), err, len(want))
		}
	}
}
