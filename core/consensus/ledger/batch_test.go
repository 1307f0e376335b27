package ledger

import (
	"testing"

	"hb/core/wire"
)

func TestWhichWorkersGetASignalOrAnEnvironment(t *testing.T) {
	env := &wire.Blob{Id: make([]byte, 32)}
	for name, c := range map[string]struct {
		spec     *wire.Spec
		features uint32
		gets     bool
	}{
		"a plain task on 0.6":             {&wire.Spec{}, 9, true},
		"a signal on 0.6":                 {&wire.Spec{Signal: "USR1", Pool: "spot"}, 9, false},
		"a signal on 0.7":                 {&wire.Spec{Signal: "USR1"}, 10, true},
		"an environment on 0.6":           {&wire.Spec{Environment: env, Pool: "spot"}, 9, false},
		"an environment without the pool": {&wire.Spec{Environment: env}, 10, false},
		"an environment with the pool":    {&wire.Spec{Environment: env, Pool: "spot"}, 10, true},
	} {
		c.spec.Argv = []string{"job"}
		worker := &wire.Agreed{Row: &wire.Row{Pool: "spot", AnyTask: true, Features: c.features}}
		if why := Objection(c.spec, worker); (why == "") != c.gets {
			t.Errorf("%s: the objection is %q", name, why)
		}
	}
}

func TestBatchOptionsThatAreRefused(t *testing.T) {
	command, id := []string{"job"}, make([]byte, 32)
	for name, spec := range map[string]*wire.Spec{
		"a signal for a named task":       {Name: "backup", Signal: "USR1"},
		"an environment for a named task": {Name: "backup", Environment: &wire.Blob{Id: id}},
		"a signal that cannot be caught":  {Argv: command, Signal: "KILL"},
		"an environment without an ID":    {Argv: command, Environment: &wire.Blob{}},
		"a huge environment":              {Argv: command, Environment: &wire.Blob{Id: id, Size: 1<<20 + 1}},
	} {
		if CheckBatchOptions(spec) == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
