package simtest

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

func TestTheFlagsChooseTheSeeds(t *testing.T) {
	for flags, want := range map[string][]uint64{
		"":                   {1, 2},
		"full=true":          {1, 2, 3, 4, 5},
		"full=true part=0/2": {1, 3, 5},
		"full=true part=1/2": {2, 4},
		"seeds=3 from=70":    {70, 71, 72},
		"seed=0":             {0},
		"seed=9 part=1/2":    nil,
	} {
		t.Run(flags, func(t *testing.T) {
			for setting := range strings.FieldsSeq(flags) {
				name, value, _ := strings.Cut(setting, "=")
				if err := flag.Set(name, value); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = flag.Set(name, flag.Lookup(name).DefValue) })
			}
			var got []uint64
			Each(t, Counts{Short: 2, Full: 5, First: 1}, func(_ *testing.T, seed uint64) { got = append(got, seed) })
			if !slices.Equal(got, want) {
				t.Errorf("got the seeds %v, want %v", got, want)
			}
		})
	}
}
