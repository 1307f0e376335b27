package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestOfferThatOlderMembersCouldNotLoadIsRejected(t *testing.T) {
	dense := &wire.Offer{Unable: []*wire.Unable{{Tasks: slices.Repeat([]string{"a"}, 19_700)}}}
	if cleanProfile(&wire.WorkerProfile{Offer: dense}) == nil {
		t.Error("an offer with 19,700 names of one letter is accepted, want an error")
	}
	honest := &wire.Offer{Unable: []*wire.Unable{{}}}
	for i := range wire.MaxDefinitions {
		honest.Tasks = append(honest.Tasks, &wire.Definition{Name: fmt.Sprint(i), Digest: 1, Who: []string{"a", "b"}, Need: []*wire.Amount{{Name: "x", Amount: 1}}})
		honest.Unable[0].Tasks = append(honest.Unable[0].Tasks, fmt.Sprint("u", i))
	}
	if err := cleanProfile(&wire.WorkerProfile{Offer: honest}); err != nil {
		t.Errorf("an offer with the most definitions and short names: %v, want no error", err)
	}
}

func TestInventedLeasesUseUpTheWorkersRate(t *testing.T) {
	for fences, want := range map[int]int{1: 100, maxFences: 8} {
		f := newFixture(t)
		for range 100 {
			f.say(gpu, &wire.Envelope{Body: &wire.Envelope_LeaseAsk{LeaseAsk: &wire.LeaseAsk{Fences: slices.Repeat([]uint64{f.fences[gpu]}, fences)}}})
		}
		if len(f.passed) != want {
			t.Errorf("%d of 100 requests with %d fences passed, want %d", len(f.passed), fences, want)
		}
	}
}

func TestTextsOfAPoolOverItsBudgetAreShortWhileNothingIsTrimmed(t *testing.T) {
	f, text := newFixture(t), strings.Repeat("x", maxText)
	var older wire.Ledger
	err := wire.UnmarshalLong(f.Ledger.Encode(), &older)
	if err != nil {
		t.Fatal(err)
	}
	older.Features = uint32(core.FeaturesWorkers)
	f.Ledger, err = ledger.Decode(wire.Marshal(&older))
	if err != nil {
		t.Fatal(err)
	}
	lengths := func() [2]int {
		f.passed = nil
		f.say(gpu, &wire.Envelope{Body: &wire.Envelope_Refused{Refused: &wire.Refused{Task: taskOf(gpu), Fence: f.fences[gpu], Reason: text}}})
		f.say(gpu, done(taskOf(gpu), f.fences[gpu], &wire.Result{Error: text}))
		return [2]int{len(f.passed[0].GetRefused().Reason), len(f.passed[1].GetDone().Result.Error)}
	}
	if got, want := lengths(), [2]int{maxText, maxText}; got != want {
		t.Errorf("within the budget, a refusal and an error have %v bytes, want %v", got, want)
	}
	huge := &wire.Result{Lost: true, OutputLost: strings.Repeat("x", 17<<20)}
	f.Ledger.Apply(f.Ledger.Applied()+1, &wire.Entry{Commands: []*wire.Command{
		{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: taskOf(other), Fence: f.fences[other], Result: huge}}},
	}})
	if got, want := lengths(), [2]int{ledger.TrimmedText, ledger.TrimmedText}; got != want {
		t.Errorf("beyond the budget, a refusal and an error have %v bytes, want %v", got, want)
	}
}
