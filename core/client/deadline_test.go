package client_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"hb/core/client"
)

func TestADeadlineEndsASubmitThatWaitsForInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		r, w := io.Pipe()
		defer w.CloseWithError(io.ErrNoProgress)
		_, err := client.New().Submit(ctx, client.Job{Argv: []string{"cat"}, Stdin: r})
		if !errors.Is(err, client.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
	})
}

func TestTheErrorOfAnInputComesBack(t *testing.T) {
	ctx, c := open(t)
	own := errors.New("the tape has snapped")
	for _, size := range []int{0, 1 << 20} {
		in := io.MultiReader(bytes.NewReader(make([]byte, size)), iotest.ErrReader(own))
		if _, err := c.Submit(ctx, client.Job{Argv: []string{"cat"}, Stdin: in}); !errors.Is(err, own) {
			t.Errorf("after %d bytes: got %v, want the reader's error", size, err)
		}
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
