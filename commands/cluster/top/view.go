// Package top is the view of hb top: members, recent tasks and events.
package top

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/commands/console"
	"hb/commands/console/live"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/problems/gather"
)

// SortColumns returns the columns by which members can be sorted.
func SortColumns() []string { return []string{"name", "status", "stress", "rtt", "tasks", "lag"} }

// historyKept is how many rates are kept for the plots.
const historyKept = 60

// eventsShown is how many events are kept to be shown.
const eventsShown = 100

// View is the last known state of the cluster. It implements live.View.
type View struct {
	c        *console.Console
	sort     string // empty: by name, or as a crowd is best
	filter   filter
	selected int // a row; below 0: none
	help     bool
	wide     bool // the terminal shows more than ASCII
	gone     error
	since    time.Time // when it went

	at      time.Time
	status  *api.Status
	members []api.Member
	tasks   tasks
	rates   rates

	following sync.Once
	mutex     sync.Mutex // of events, which come by themselves
	events    []api.Event
}

// New returns a view that sorts members by one of SortColumns, or by default if sort is empty.
func New(c *console.Console, sort string) *View {
	return &View{c: c, sort: sort, selected: -1, wide: console.IsUTF8()}
}

// rates holds tasks and log entries per second, newest last.
type rates struct{ tasks, entries []float64 }

// Fetch asks for the status, the members and recent tasks, and starts to follow events.
func (v *View) Fetch(ctx context.Context, cl *client.Client) (func(), error) {
	found, err := gather.List(ctx, cl, gather.Quick)
	if err != nil {
		return nil, err
	}
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	var work tasks
	if v.c.Form == "table" {
		list.Members = list.All()
		work = fetchTasks(ctx, cl)
	}
	at, status := time.Now(), found.Status
	status.Problems = found.Problems
	v.following.Do(func() { go v.follow(context.WithoutCancel(ctx), cl) })
	return func() {
		if v.status != nil {
			v.rates.add(v.status, status, at.Sub(v.at))
		}
		v.at, v.status, v.members, v.tasks = at, status, list.Members, work
		v.selected = min(v.selected, len(v.sorted())-1)
	}, nil
}

// follow stores recent events. It drops its error, which the next Fetch reports.
func (v *View) follow(ctx context.Context, cl *client.Client) {
	q := client.EventQuery{Since: "0", Follow: true, Kinds: render.ClusterEventKinds()}
	_ = cl.Events(ctx, q, func(e *api.Event, _ client.Place) error {
		v.addEvent(e)
		return nil
	})
}

// addEvent stores an event. Of each kind that a schedule causes whenever it is due, only the
// newest is kept, so that frequent schedules do not push other events off the screen.
func (v *View) addEvent(e *api.Event) {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	if e.Kind == "schedule-fired" || e.Kind == "schedule-skipped" {
		v.events = slices.DeleteFunc(v.events, func(old api.Event) bool { return old.Kind == e.Kind })
	}
	if v.events = append(v.events, *e); len(v.events) > 2*eventsShown {
		v.events = append(v.events[:0], v.events[len(v.events)-eventsShown:]...)
	}
}

// SetError marks the data as old while err is not nil.
func (v *View) SetError(err error) {
	if err != nil && v.gone == nil {
		v.since = v.at
	}
	v.gone = err
}

// add records the rates between two statuses. If a counter has decreased, the node has
// restarted, and the history starts over.
func (r *rates) add(before, now *api.Status, passed time.Duration) {
	tasks, entries := endedTasks(now)-endedTasks(before), position(now.Commit)-position(before.Commit)
	if tasks < 0 || entries < 0 || passed <= 0 {
		*r = rates{}
		return
	}
	push := func(list []float64, n float64) []float64 {
		list = append(list, n/passed.Seconds())
		return list[max(0, len(list)-historyKept):]
	}
	r.tasks, r.entries = push(r.tasks, tasks), push(r.entries, entries)
}

func endedTasks(s *api.Status) float64 {
	n := uint64(0)
	for _, k := range s.Tasks.Ended {
		n += k
	}
	return float64(n)
}

// Typing reports whether the user is typing a filter.
func (v *View) Typing() bool { return v.filter.open }

// Press handles a key.
func (v *View) Press(k live.Key) {
	switch {
	case v.help:
		v.help = false
		return
	case v.filter.open:
		v.filter.Press(k)
		v.selected = -1
		return
	}
	switch k {
	case '/':
		v.filter.open = true
	case '?', 'h':
		v.help = true
	case 's':
		v.sort = nextWord(SortColumns(), v.order())
	default:
		v.selected = live.Move(k, v.selected, len(v.sorted()))
	}
}

// nextWord returns the word after word, or the first after the last.
func nextWord(words []string, word string) string {
	for i, w := range words {
		if w == word {
			return words[(i+1)%len(words)]
		}
	}
	return words[0]
}

func helpLines() []string {
	return []string{
		"j k, arrows      choose a member and see more of it",
		"space, PgUp PgDn move by ten; g G to the ends; Esc chooses none",
		"/                show only members with some words in their row",
		"s                sort by " + strings.Join(SortColumns(), ", "),
		"^L               draw anew",
		"^Z               stop, as other programs do",
		"q, ^C            leave",
		"",
		"any key goes back",
	}
}

// Document returns the shape hb.top/1. The rates are null until the second update.
func (v *View) Document() any {
	last := func(list []float64) *float64 {
		if len(list) == 0 {
			return nil
		}
		return &list[len(list)-1]
	}
	return struct {
		Schema  string       `json:"schema"`
		Time    time.Time    `json:"time"`
		Status  *api.Status  `json:"status"`
		Members []api.Member `json:"members"`
		Tasks   *float64     `json:"tasks_per_second"`
		Entries *float64     `json:"entries_per_second"`
	}{"hb.top/1", v.at.UTC(), v.status, v.members, last(v.rates.tasks), last(v.rates.entries)}
}
