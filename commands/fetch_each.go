package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"hb/commands/console"
	"hb/commands/follow"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/items"
)

// fetchesAtOnce is the most lines whose files are fetched at the same time.
const fetchesAtOnce = 8

// lineFetcher copies what --fetch names of each line as it ends. It implements follow.Fetcher.
type lineFetcher struct {
	c      *call
	client *client.Client
	job    *client.Job
	paths  []string // as given to --fetch
	id     string

	fetching  sync.WaitGroup
	slots     chan struct{}
	mutex     sync.Mutex
	late      []lateFile // their member is down
	unfetched []error
}

// Ended gets the files that a line has left, beside what goes on.
func (r *lineFetcher) Ended(ctx context.Context, id string, e *api.EndedElement) {
	r.id = id
	if e.Attempt == 0 {
		return
	}
	wanted, err := lineFetches(r.paths, r.job.Line(e.N))
	if err != nil {
		r.missed(e, err)
		return
	}
	r.slots <- struct{}{}
	r.fetching.Go(func() {
		defer func() { <-r.slots }()
		for _, f := range wanted {
			err := fetchOne(ctx, r.c, r.client, fmt.Sprintf("%s.%d", id, e.N), f.from, f.to, new(console.Transfer))
			switch {
			case err == nil || ctx.Err() != nil:
			case isAway(err):
				r.mutex.Lock()
				r.late = append(r.late, lateFile{e, f})
				r.mutex.Unlock()
			default:
				r.missed(e, err)
			}
		}
	})
}

// lateFile is what a line has left on a member that went down before it could be fetched.
type lateFile struct {
	line *api.EndedElement
	fetched
}

// Finish gets those files once all lines have ended: by then the member may be back.
func (r *lineFetcher) Finish(ctx context.Context) []error {
	r.fetching.Wait()
	until := time.Now().Add(returnTime)
	for _, f := range r.late {
		err := fetchUntil(ctx, r.c, r.client, until, fmt.Sprintf("%s.%d", r.id, f.line.N), f.from, f.to, new(console.Transfer))
		if err != nil && ctx.Err() == nil {
			r.missed(f.line, err)
		}
	}
	return r.unfetched
}

// missed says of a line that its files cannot be had. That of one that has succeeded is a
// fault of the whole; of another it was to be expected.
func (r *lineFetcher) missed(e *api.EndedElement, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if e.Status != "succeeded" {
		return
	}
	var fault *core.Fault
	if errors.As(err, &fault) {
		hint := fault.Hint
		if len(r.unfetched) > 0 { // the first has it
			hint = ""
		}
		err = &core.Fault{Code: fault.Code, Message: follow.LineLabel(r.job, e.N) + ": " + fault.Message, Hint: hint}
	}
	r.unfetched = append(r.unfetched, err)
}

// RetryHint is a line for a shell that runs again what did not succeed, and gets its files, if
// hb fetch puts them where --fetch would have.
func (r *lineFetcher) RetryHint(line string) string {
	fetched := r.paths
	if len(fetched) != 1 || strings.Contains(fetched[0], ":") || strings.Contains(fetched[0], "{#}") {
		return line
	}
	return fmt.Sprintf("id=$(%s); hb task wait $id; hb fetch $id %s", line, render.CommandLine(fetched))
}

// lineFetches are the --fetch of one line. Without a place for the line in it, what it names
// gets into a directory for each.
func lineFetches(paths []string, i items.Item) (all []fetched, err error) {
	for _, word := range paths {
		from, as, _ := strings.Cut(word, ":") // a colon of the line's own is a part of its name
		from = i.Fill(from)
		to, err := placeOf(from, i.Fill(as), false)
		switch {
		case err != nil && items.Marked(word):
			return nil, usage("line %d: %v", i.N, err).WithHint("{/} is the line without its directories")
		case err != nil:
			return nil, err
		case !items.Marked(word):
			to.dir = filepath.Join(fmt.Sprint(i.N), to.dir)
		}
		all = append(all, fetched{from, to})
	}
	return all, nil
}

// checkFetches looks at them before any line runs: none may be of a bad path, nor two of lines
// that differ arrive in one place, where the later would replace the earlier.
func checkFetches(job *client.Job, paths []string) error {
	first := map[string]items.Item{}
	for n := range job.Lines {
		i := job.Line(uint32(n + 1))
		all, err := lineFetches(paths, i)
		if err != nil {
			return err
		}
		for _, f := range all {
			at := filepath.Join(f.to.dir, f.to.name)
			other, taken := first[at]
			switch {
			case f.to.out || f.to.name == "":
			case !taken:
				first[at] = i
			case !bytes.Equal(other.Line, i.Line):
				return usage("lines %d and %d would both copy to %s", other.N, i.N, at).
					WithHint("--fetch PATH:TO names the copy: TO may have {#}, the number of the line")
			}
		}
	}
	return nil
}

// fetched is a path in a task's directory, and where it arrives.
type fetched struct {
	from string
	to   place
}
