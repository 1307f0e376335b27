package status

import (
	"testing"

	"hb/core/node/part/parttest"
	"hb/core/wire"
)

// hb log prints every entry, so each command needs a description.
func TestEveryCommandHasADescription(t *testing.T) {
	p := New(parttest.New(1, nil).Env, nil, Options{})
	kinds := (&wire.Command{}).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range kinds.Len() {
		c := &wire.Command{}
		c.ProtoReflect().Mutable(kinds.Get(i))
		if text := p.commandText(c); text == "" || text == "unknown" {
			t.Errorf("%s is described as %q", kinds.Get(i).Name(), text)
		}
	}
}

func TestOnlyASuccessIsDescribedAsExitZero(t *testing.T) {
	for want, r := range map[string]*wire.Result{
		"exit 0": {}, "exit 3": {Exit: 3}, "lost": {Lost: true}, "cancelled": {Cancelled: true}, "timed out": {TimedOut: true},
		"signal 9": {Signal: 9}, "no such file": {Error: "no such file"}, "no result": nil,
	} {
		if got := resultText(r); got != want {
			t.Errorf("%v is described as %q, want %q", r, got, want)
		}
	}
}
