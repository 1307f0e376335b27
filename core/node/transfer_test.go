package node

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/node/lifecycle"
)

func TestWhoeverAsksForAnotherLeaderLearnsAtOnceThatNobodyCanLead(t *testing.T) {
	s := found(t)
	asked := s.now
	if f := s.fault(lifecycle.TransferLeader{}, core.CodeNo); !strings.Contains(f.Message, "n1 is the only voter") {
		t.Errorf("answered %q", f.Message)
	}
	s.fault(lifecycle.TransferLeader{To: unheardOf}, core.CodeNo)
	if s.now != asked {
		t.Errorf("it took %v", s.now.Sub(asked))
	}
	if acts := s.admin(); len(acts) != 0 {
		t.Errorf("what did not happen is told: %q", acts)
	}
}
