package main

import (
	"slices"
	"testing"
	"time"
)

func TestANetworkSceneIsJudgedByItsOwnFigures(t *testing.T) {
	const s = time.Second
	other := networkRun{took: 10 * s, first: s, cpu: 4 * s}
	timed := networkScene{goal: 0.8, firstGoal: 2 * s}
	computing := networkScene{goal: 2, isCPU: true}
	for _, c := range []struct {
		scene networkScene
		ours  networkRun
		want  []bool
	}{
		{timed, networkRun{took: 7 * s, first: 3 * s, cpu: 99 * s}, []bool{true, false}},
		{timed, networkRun{took: 9 * s, first: 2 * s}, []bool{false, true}},
		{computing, networkRun{took: 99 * s, cpu: 8 * s}, []bool{true}},
		{computing, networkRun{took: s, cpu: 9 * s}, []bool{false}},
	} {
		var got []bool
		for _, r := range c.scene.rows(c.ours, other) {
			got = append(got, r.met)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%+v with %+v: got %v, want %v", c.scene, c.ours, got, c.want)
		}
	}
}
