package client

import (
	"context"
	"encoding/base64"
	"errors"
	"iter"
	"maps"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
)

// errStop ends a stream whose reader has left its loop.
var errStop = errors.New("the reader has stopped")

// sequence turns a stream with a callback into an iterator, whose last pair has the error.
func sequence[T any](run func(emit func(T) error) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		err := run(func(v T) error {
			if !yield(v, nil) {
				return errStop
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStop) {
			var none T
			yield(none, err)
		}
	}
}

// How often RequireLeader asks, and how long it waits for the node.
const leaderInterval, leaderPatience = time.Second, 10 * time.Second

// noLeader is why a context of RequireLeader has ended.
type noLeader struct{ error }

// Unwrap returns the error of the request that has failed.
func (e noLeader) Unwrap() error { return e.error }

// RequireLeader returns a context that ends when no quorum confirms a leader to this node, which
// it asks now and then each second. A watch, or any other call with that context, then fails with
// ErrNoQuorum instead of showing stale data; or with ErrNoNode or ErrTimeout if the node is down
// or has hung for ten seconds. The caller must call cancel.
func (c *Client) RequireLeader(ctx context.Context) (_ context.Context, cancel context.CancelFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	check := func() {
		brief, cancel := context.WithTimeout(ctx, leaderPatience)
		defer cancel()
		if _, err := c.Leader(brief, false); err != nil && ctx.Err() == nil {
			stop(noLeader{err})
		}
	}
	check()
	go func() {
		for sleep(ctx, leaderInterval) {
			check()
		}
	}()
	return ctx, func() { stop(nil) }
}

// WatchMembers yields the members as this node sees them: at once, and again whenever one
// joins, or changes its status, its role or whether it is drained. Changed tags and addresses
// follow within two seconds. It continues over restarts of the node, and ends with an error
// when ctx does.
func (c *Client) WatchMembers(ctx context.Context) iter.Seq2[[]api.Member, error] {
	return sequence(func(emit func([]api.Member) error) error {
		var last []api.Member
		same := func(a, b api.Member) bool {
			return a.ID == b.ID && a.Status == b.Status && a.Role == b.Role && a.Drained == b.Drained &&
				reflect.DeepEqual(a.Address, b.Address) && maps.Equal(a.Tags, b.Tags)
		}
		refresh := func() error {
			list, err := persist(ctx, c, func() (*api.Members, error) { return c.Members(ctx) })
			if err != nil || last != nil && slices.EqualFunc(last, list.Members, same) {
				return err
			}
			last = slices.Clone(list.Members)
			return emit(list.Members)
		}
		if err := refresh(); err != nil {
			return err
		}
		events, cancel := context.WithCancel(ctx)
		defer cancel()
		changed, failed := make(chan struct{}, 1), make(chan error, 1)
		go func() { failed <- c.signalMemberEvents(events, changed) }()
		for tick := time.Tick(membersInterval); ; {
			select {
			case <-changed:
			case <-tick:
			case err := <-failed:
				return err
			}
			if err := refresh(); err != nil && !errors.Is(err, ErrBusy) { // the next tick tries again
				return err
			}
		}
	})
}

// membersInterval is how often WatchMembers looks for changes that have no event.
const membersInterval = 2 * time.Second

// signalMemberEvents fills changed when its stream begins, and after each event about a member.
func (c *Client) signalMemberEvents(ctx context.Context, changed chan<- struct{}) error {
	signal := func() error {
		select {
		case changed <- struct{}{}:
		default:
		}
		return nil
	}
	return c.Events(ctx, EventQuery{
		Follow: true, Begun: func(string, Place) error { return signal() },
		Kinds: []string{
			"member-alive", "member-suspect", "member-dead", "member-left", "member-unreachable",
			"agreed-up", "agreed-down", "drained", "resumed", "leader", "voters",
		},
	}, func(*api.Event, Place) error { return signal() })
}

// Get returns the value of key, no older than the call. It returns ErrNotFound if the key is
// not set.
func (c *Client) Get(ctx context.Context, key string) (*api.Value, error) {
	got, err := c.Values(ctx, []string{key}, true)
	if err != nil {
		return nil, err
	}
	if v := findValue(got, key); v != nil {
		return v, nil
	}
	return nil, core.Faultf(core.CodeUnheard, "the key %s is not set", key)
}

func findValue(all *api.Values, key string) *api.Value {
	if i := slices.IndexFunc(all.Values, func(v api.Value) bool { return v.Key == key }); i >= 0 {
		return &all.Values[i]
	}
	return nil
}

// Set stores a value in the replicated log. SetValue can also do so on a condition.
func (c *Client) Set(ctx context.Context, key string, value []byte) error {
	v := api.NewValue{Key: key, Value: string(value)}
	if !utf8.Valid(value) {
		v.Value, v.Base64 = "", base64.StdEncoding.EncodeToString(value)
	}
	_, err := c.SetValue(ctx, v, false)
	return err
}

// Watch yields the value of key at once, and again after changes; nil means that the key is
// not set. It may skip values, but never goes back to an older one. It continues over
// restarts of the node, and ends with an error when ctx does.
func (c *Client) Watch(ctx context.Context, key string) iter.Seq2[*api.Value, error] {
	return sequence(func(emit func(*api.Value) error) error {
		last := "none yet"
		return c.WatchValues(ctx, []string{key}, func(all *api.Values) error {
			v, index := findValue(all, key), ""
			if v != nil {
				index = v.Index
			}
			if index == last {
				return nil
			}
			last = index
			return emit(v)
		})
	})
}
