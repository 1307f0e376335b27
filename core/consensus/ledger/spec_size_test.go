package ledger

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestATaskThatIsTooBigNamesItsLongPart(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	for _, c := range []struct {
		spec    *wire.Spec
		want    string
		hasHint bool
	}{
		{&wire.Spec{Exclusive: long}, "the --exclusive key is too long (100000 bytes; limit 256)", false},
		{&wire.Spec{AtMost: []*wire.Amount{{Name: long}}}, "the --at-most key is too long (100000 bytes; limit 256)", false},
		{&wire.Spec{Key: long}, "its --key is too long", false},
		{&wire.Spec{OnFailure: long}, "its --on-failure is too long", false},
		{&wire.Spec{Where: []string{long}}, "its --where is too long", false},
		{&wire.Spec{Stdin: []byte(long)}, "its input is too long", true},
		{&wire.Spec{Argv: []string{long}, Exclusive: "db"}, "its command line or variables are too long", true},
	} {
		f := CheckSize(c.spec, MaxSpecBytes)
		if f == nil || f.Code != core.CodeBadInput {
			t.Errorf("got %v, want bad input: %s", f, c.want)
			continue
		}
		if !strings.HasSuffix(f.Message, c.want) || (f.Hint != "") != c.hasHint {
			t.Errorf("got %q with the hint %q; want %q, with a hint: %t", f.Message, f.Hint, c.want, c.hasHint)
		}
	}
}
