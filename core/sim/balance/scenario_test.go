package balance

import "testing"

// With mixed lengths, chance decides which slot gets a long task last, so the mean counts.
func TestNoScenarioTakesLongerThanOnTheFirstFreeSlot(t *testing.T) {
	t.Parallel()
	const seeds = 10
	for i, first := range Scenarios(0) {
		mean := 0.0
		for seed := range uint64(seeds) {
			s := Scenarios(seed)[i]
			took, failed := s.Run(seed)
			mean += float64(took) / float64(s.FirstFree()) / seeds
			most := 0
			if s.Fault == Fails && s.Retries == 0 {
				most = 6
			}
			if s.Bad == 0 && failed > most || s.Recurring && took > s.Bound()*11/10 {
				t.Errorf("%s, seed %d: %d failed; it took %v, and the bound is %v", s.Name, seed, failed, took, s.Bound())
			}
		}
		if mean > first.Allowance() {
			t.Errorf("%s: %.3f times as long", first.Name, mean)
		}
	}
}
