package daemon

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"testing"

	"hb/core"
)

func TestAPausedMemberRereadsItsConfigurationAndRunsAgain(t *testing.T) {
	o := options(t, "one")
	lettingIn(t, &o)
	steps, hangups := make(chan string, 10), make(chan os.Signal)
	o.Ready, o.Reload = func(Info) { steps <- "ready" }, &Reload{Wishes: hangups}
	var paused atomic.Bool
	m := Member{
		Paused:       func(string) bool { return paused.Swap(false) },
		CheckMachine: func(string) *core.Fault { return nil },
		Reconfigure:  func(*Options) error { steps <- "reconfigured"; return nil },
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() { steps <- fmt.Sprint("ended: ", m.Run(ctx, &o)) }()
	expect := func(want string) {
		t.Helper()
		if got := await(t, steps, want); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	expect("ready")
	paused.Store(true)
	hangups <- syscall.SIGHUP
	expect("reconfigured")
	expect("ready")
	stop()
	expect("ended: <nil>")
}
