package ledger

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// Two bytes of an empty word become some fifty in memory while a list of them is decoded.
func TestTheDensestStatesCanBeRead(t *testing.T) {
	words := func(n int) *wire.Spec { return spec(append([]string{"true"}, make([]string, n)...)...) }
	for name, fill := range map[string]func(b *book){
		"schedules of empty words": func(b *book) {
			for i := range 40 {
				sc := &wire.Schedule{Name: fmt.Sprint("s", i), Cron: "@daily", Overlap: "skip", CatchUp: "skip", Spec: words(8000)}
				b.yes(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
			}
		},
		"offers of one-letter names": func(b *book) {
			for id := range uint64(9) {
				b.yes(up(&wire.Row{Id: id + 1, Name: fmt.Sprint("m", id), Addr: "10.0.0.1:7117", Instance: 1, Features: uint32(core.FeaturesNow)}))
				unable := &wire.Unable{Why: "x", Tasks: slices.Repeat([]string{"a"}, 21_000)}
				offer := &wire.Offer{Node: id + 1, Unable: []*wire.Unable{unable}}
				b.yes(&wire.Command{Proposer: id + 1, Body: &wire.Command_Offer{Offer: offer}})
			}
		},
		"open and ended tasks of empty words": func(b *book) {
			b.yes(submit(1, words(MaxSpecBytes/2-100)))
			b.yes(submit(2, words(MaxSpecBytes/2-100)))
			b.yes(cancel(2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBook(t)
			b.features = core.FeaturesNow
			fill(b)
			written := b.Encode()
			read, err := Decode(written)
			if err != nil {
				t.Fatal(err)
			}
			if got := read.Encode(); !bytes.Equal(got, written) {
				t.Errorf("the state that was read has %d bytes, and differs from the %d that were written", len(got), len(written))
			}
		})
	}
}
