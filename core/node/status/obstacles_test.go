package status

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestMembersAreAskedForTheirObstacles(t *testing.T) {
	f := newFixture(t)
	id := f.ask(GetMembers{Of: []core.NodeID{2, 3}, Obstacles: true})
	f.part.HandlePosition(2, &wire.Position{Nonce: f.asked[2], Obstacle: "its disk is full"})
	f.Pass(2 * surveyTimeout)
	got := answer[MembersView](t, f, id).Members
	if len(got) != 2 || got[0].Obstacle != "its disk is full" || got[1].Obstacle != "" {
		t.Errorf("got %+v, want the obstacle of member 2, and none for the silent member 3", got)
	}
}
