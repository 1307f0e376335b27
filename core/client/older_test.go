package client

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core"
)

func TestAHostListThatANodeCannotReadIsBlamedOnItsVersion(t *testing.T) {
	err := asOlder(core.Faultf(core.CodeUsage, "a task runs on all members, or on one of them, or is an array: choose one"))
	if !IsOlder(err) {
		t.Errorf("got %v", err)
	}
}

// The packages that write these texts cannot be imported here, so their sources are searched.
func TestNodesStillWriteTheTextsThatAreClassified(t *testing.T) {
	var source []byte
	for _, pattern := range []string{"../ledger/*.go", "../dispatch/*.go"} {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(file, "_test.go") {
				source = append(source, text...)
			}
		}
	}
	for _, row := range reasonTexts {
		text := strings.TrimSuffix(row.text, "*")
		if !bytes.Contains(source, []byte(`"`+text)) || Classify(text) != row.reason {
			t.Errorf("no node writes %q any more, or an earlier row takes it", row.text)
		}
	}
}
