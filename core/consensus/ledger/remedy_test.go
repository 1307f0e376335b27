package ledger

import (
	"strings"
	"testing"

	"hb/core/wire"
)

func TestTheRemedyForAScriptDoesNotQuoteIt(t *testing.T) {
	hint := remedy(&wire.Spec{Argv: []string{"/bin/sh", "-c", "one\ntwo"}}, foreign)
	if strings.Contains(hint, "two") || !strings.Contains(hint, "allow_exec") {
		t.Error(hint)
	}
}
