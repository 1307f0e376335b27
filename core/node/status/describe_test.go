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
