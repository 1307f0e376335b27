package service

import (
	"testing"

	"hb/core"
)

func TestLogOnceIsBounded(t *testing.T) {
	told := LogOnce{}
	if !told.First("a") || told.First("a") || !told.First("b") {
		t.Fatal(told)
	}
	for i := range 5000 {
		told.First(core.NodeID(i).String())
	}
	if len(told) > 1000 {
		t.Fatalf("%d strangers are remembered", len(told))
	}
}
