package config

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/wire"
)

func TestAThousandTasksAreTheMost(t *testing.T) {
	var text strings.Builder
	for i := range wire.MaxDefinitions {
		fmt.Fprintf(&text, "[tasks.t%d]\ncommand = [\"true\"]\n", i)
	}
	if _, findings := Parse("f", []byte(text.String())); len(findings) != 0 {
		t.Errorf("a thousand: %v", findings)
	}
	text.WriteString("[tasks.one-more]\ncommand = [\"true\"]\n")
	_, findings := Parse("f", []byte(text.String()))
	if len(findings) != 1 || !findings[0].Tolerated || !strings.HasPrefix(findings[0].String(), "f:1:1: tasks: defines 1001 tasks: expected at most 1000") {
		t.Errorf("one more: %v", findings)
	}
}
