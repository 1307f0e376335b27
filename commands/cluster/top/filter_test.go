package top

import (
	"strings"
	"testing"

	"hb/commands/console/live"
)

func TestAFilterIsEditedAsALine(t *testing.T) {
	f := filter{open: true}
	for _, k := range []live.Key{'a', 'b', keyBackspace, live.KeyUp, 'ü', 'c'} {
		f.Press(k)
	}
	if f.text != "ac" || !strings.HasPrefix(f.foot(), "/ac_ ") {
		t.Errorf("%+v", f)
	}
	if f.Press(keyEnter); f.open || f.foot() != "/ac  " {
		t.Errorf("after Enter: %+v", f)
	}
	if f.Press(live.KeyEscape); f != (filter{}) || f.foot() != "" {
		t.Errorf("after Esc: %+v", f)
	}
}
