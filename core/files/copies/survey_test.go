package copies

import (
	"testing"

	"hb/core"
)

func TestASurveyOfManyMembersAsksOnlyWhatItMust(t *testing.T) {
	const worker = 99
	var roster Roster
	var ids []core.NodeID
	for id := core.NodeID(1); id <= 40; id++ {
		roster.Members = append(roster.Members, Member{ID: id, Up: true, Voter: id <= 3})
		ids = append(ids, id)
	}
	ranked := Rank(ResultKey(1), ids)
	var survey Survey
	for i, page := range []struct {
		has       map[core.NodeID]bool
		silent    core.NodeID
		fate      Fate
		questions int
	}{
		{map[core.NodeID]bool{ranked[0]: true, ranked[1]: true}, 0, Copied, 16},
		{map[core.NodeID]bool{ranked[39]: true}, 0, Copied, 40},
		{map[core.NodeID]bool{worker: true}, 0, Uncopied, 41},
		{nil, 0, Lost, 41},
		{nil, 7, Away, 41},
		{nil, 0, Away, 40}, // the silent member is not asked again
	} {
		survey.Begin(roster, []Subject{{Key: ResultKey(1), Origin: worker, HandedOver: true}}, map[core.NodeID]bool{worker: true})
		questions := 0
		for asks := survey.Next(); len(asks) > 0; asks = survey.Next() {
			for _, e := range asks {
				questions++
				answer := Answered{ID: e.ID}
				if e.To != page.silent {
					answer.Has = []bool{page.has[e.To]}
				}
				survey.Answer(answer)
			}
		}
		if got := survey.Found()[0].Fate(); got != page.fate || questions != page.questions {
			t.Errorf("page %d: got the fate %d after %d questions, want %d after %d", i, got, questions, page.fate, page.questions)
		}
	}
}
