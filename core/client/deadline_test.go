package client_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"hb/core/client"
)

func TestADeadlineEndsASubmitThatWaitsForInput(t *testing.T) {
	outer, c := open(t)
	ctx, cancel := context.WithTimeout(outer, 50*time.Millisecond)
	defer cancel()
	r, w := io.Pipe()
	context.AfterFunc(outer, func() { w.CloseWithError(io.ErrNoProgress) })
	_, err := c.Submit(ctx, client.Job{Argv: []string{"cat"}, Stdin: r})
	if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestWhileLeaderTimesOutAlikeOnTheLeader(t *testing.T) {
	ctx, c := open(t)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := c.WhileLeader(ctx, func(turn context.Context, _ uint64) error {
		<-turn.Done()
		return turn.Err()
	})
	if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want a timeout", err)
	}
}
