package control

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/api"
)

func TestAClientCanReadTheLongestRefusal(t *testing.T) {
	const clientReads = 256 << 10          // in all releases
	quoted := strings.Repeat("<", maxBody) // JSON takes six bytes for each
	body := encodeFault(core.Faultf(core.CodeBadInput, "%s is invalid", quoted).WithHint("%s", quoted))
	got := api.DecodeError(body[:min(len(body), clientReads)])
	if got == nil {
		t.Fatalf("the refusal has %d bytes, want at most %d", len(body), clientReads)
	}
	if got.Code != core.CodeBadInput || !strings.HasSuffix(got.Message, " is invalid") {
		t.Errorf("got code %d and a message of %d bytes, want bad input with its reason", got.Code, len(got.Message))
	}
}
