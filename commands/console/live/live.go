// Package live shows a view of the cluster that updates itself, as hb top and
// hb members --watch do.
package live

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/client"
)

// View is something that a user watches. Fetch runs concurrently with the other methods,
// which are called one at a time.
//
// A view that has a method Typing() bool gets all keys while that returns true. One that has
// Document() any is printed through it as JSON.
type View interface {
	// Fetch asks the node, and returns a function that stores the answer in the view.
	Fetch(ctx context.Context, cl *client.Client) (apply func(), err error)
	// SetError reports why the node does not answer, or with nil that it does again.
	SetError(err error)
	// Page returns what to show.
	Page() *render.Page
	// Press handles a key that the screen does not use itself.
	Press(k Key)
}

// Options say how a view is updated.
type Options struct {
	Client  *client.Client
	Every   time.Duration // between two updates
	Timeout time.Duration // of each update but the first
	// Updated is called after each update but the first; an error ends Run.
	Updated func() error
	// Last reports whether the page that was just printed is the last one.
	Last func() bool
}

// Run shows v until the user quits or ctx ends: in place on a terminal, and otherwise page
// after page. It continues when the node goes away and comes back.
func Run(ctx context.Context, c *console.Console, v View, o Options) error {
	apply, err := v.Fetch(ctx, o.Client)
	if err != nil {
		return err
	}
	apply()
	if InPlace(c) {
		return drawScreen(ctx, c, v, o)
	}
	return printPages(ctx, c, v, o)
}

// InPlace reports whether Run would take over the terminal.
func InPlace(c *console.Console) bool {
	kind := os.Getenv("TERM")
	return c.Width() > 0 && kind != "dumb" && kind != "" && c.Form == "table" && !c.Quiet
}

// drawScreen redraws the view in place, and handles keys.
func drawScreen(ctx context.Context, c *console.Console, v View, o Options) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	scr := openScreen(c, c.File)
	defer scr.close()
	updates := make(chan update)
	go func() {
		defer scr.guard()
		poll(ctx, v, o, updates)
	}()
	for {
		width, height := scr.measure()
		lines, err := v.Page().Lines(width, height, c.Color())
		if err == nil {
			err = scr.draw(console.ForLocale(lines))
		}
		if err != nil {
			return err
		}
		select {
		case n := <-updates:
			if err := n.deliver(v, o); err != nil {
				return err
			}
		case k := <-scr.keys:
			text, is := v.(interface{ Typing() bool })
			switch typed := is && text.Typing() && k != ctrlC; {
			case typed:
				v.Press(k)
			case k == 'q' || k == 'Q' || k == ctrlC:
				return nil
			case k == ctrlZ:
				scr.suspend()
			case k == ctrlL:
				scr.shown = nil
			default:
				v.Press(k)
			}
		case <-scr.changed:
			scr.shown = nil
		case sig := <-scr.ends:
			return console.SignalError(sig.(syscall.Signal))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// printPages prints a page for each update.
func printPages(ctx context.Context, c *console.Console, v View, o Options) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	updates := make(chan update)
	go poll(ctx, v, o, updates)
	for first := true; ; first = false {
		if !first && c.Form == "table" {
			if _, err := io.WriteString(c.Stdout, "\n"); err != nil {
				return err
			}
		}
		if err := printPage(c, v); err != nil {
			return err
		}
		if o.Last() {
			return nil
		}
		select {
		case n := <-updates:
			if err := n.deliver(v, o); err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// printPage prints the view once.
func printPage(c *console.Console, v View) error {
	if d, is := v.(interface{ Document() any }); is && c.IsJSON() {
		return render.JSON(c.Stdout, d.Document())
	}
	lines, err := v.Page().Lines(c.Width(), 0, c.Color())
	if err != nil {
		return err
	}
	_, err = io.WriteString(c.Stdout, strings.Join(lines, "\n")+"\n")
	return err
}

// update is the result of one Fetch.
type update struct {
	apply func()
	err   error
}

// poll calls Fetch at each interval.
func poll(ctx context.Context, v View, o Options, updates chan<- update) {
	for {
		select {
		case <-time.After(o.Every):
		case <-ctx.Done():
			return
		}
		once, cancel := context.WithTimeout(ctx, o.Timeout)
		apply, err := v.Fetch(once, o.Client)
		cancel()
		select {
		case updates <- update{apply, err}:
		case <-ctx.Done():
			return
		}
	}
}

// deliver passes the update to the view. An error ends Run.
func (n update) deliver(v View, o Options) error {
	switch {
	case n.err == nil:
		n.apply()
		v.SetError(nil)
		return o.Updated()
	case o.Client.NoReconnect, !client.IsTemporary(n.err) && !errors.Is(n.err, client.ErrTimeout):
		return n.err
	}
	v.SetError(n.err)
	return nil
}
