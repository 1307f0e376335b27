package sim

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestAMemberThatCannotBeginTasksGetsNoneAndWhatWaitsForItSaysSo(t *testing.T) {
	for name, trouble := range map[string]func(w *World, i int, ill bool){
		"it sees what is in the way": func(w *World, i int, ill bool) {
			why := ""
			if ill {
				why = "its disk is full"
			}
			w.hosts[i].deliver(w.hosts[i].life, node.Unfit{Why: why})
		},
		"its disk finishes nothing": func(w *World, i int, ill bool) {
			times := 0
			if ill {
				times = 1 << 30
			}
			w.hosts[i].storage.disk.Cramp(times)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := startCluster(t, 870, 3)
			ill := (w.Leader() + 1) % 3
			trouble(w, ill, true)
			busy(t, w, w.Leader(), 1) // it has something to write
			pass(t, w, 5*time.Second)
			var ids []core.TaskID
			for range 20 {
				id, c := w.Submit(w.Leader(), Work, "300ms")
				answer[tasks.Submitted](t, w, c)
				ids = append(ids, id)
				pass(t, w, 50*time.Millisecond)
				if runsOn(w, id) == ill {
					t.Fatal("it is given a task")
				}
			}
			ends(t, w, 20*time.Second, ledger.Succeeded, ids...)
			named := w.mintTask()
			spec := &wire.Spec{Name: Work, Argv: []string{Work, "100ms"}, On: w.hosts[ill].name}
			answer[tasks.Submitted](t, w, w.Ask(w.Leader(), tasks.Submit{Task: named, Spec: spec}))
			e := answer[*wire.Explained](t, w, w.Ask(w.Leader(), tasks.Explain{Spec: spec, Task: named}))
			if !strings.Contains(e.GetWaits(), "takes no tasks for now") {
				t.Errorf("it waits because: %s", e.GetWaits())
			}
			trouble(w, ill, false)
			ends(t, w, 20*time.Second, ledger.Succeeded, named)
		})
	}
}
