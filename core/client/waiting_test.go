package client

import (
	"context"
	"path/filepath"
	"testing"
	"time"
)

func TestAWaitThatIsOverBlamesNobodyForIt(t *testing.T) {
	ctx, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	if why, _, _ := whyWaiting(ctx, New(filepath.Join(t.TempDir(), "s")), "id"); why != "" {
		t.Errorf("it says %q", why)
	}
}
