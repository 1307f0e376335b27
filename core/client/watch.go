package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"

	"hb/core"
	"hb/core/api"
)

// WatchValues calls each with the values of some keys whenever one of them changes, over
// restarts of the node, until the context ends. It never passes a value that is older than
// one it has passed: if a restore brings one back, each gets the newer one again, and the
// key in Reverted.
func (c *Client) WatchValues(ctx context.Context, keys []string, each func(*api.Values) error) error {
	path := "/v1/values/watch?follow=true&" + url.Values{"key": keys}.Encode()
	f := follower{client: c, method: http.MethodGet, path: func() string { return path }}
	w := valueWatcher{newest: map[string]api.Value{}, reverted: map[string]string{}}
	return f.run(ctx, func(line []byte) error {
		var v api.Values
		if err := json.Unmarshal(line, &v); err != nil {
			return err
		}
		if fresh, err := w.take(&v); err != nil || !fresh {
			return err
		}
		return each(&v)
	})
}

// valueWatcher is what WatchValues remembers.
type valueWatcher struct {
	mark     core.Watermark
	newest   map[string]api.Value
	reverted map[string]string // by key, the index of the older value that was reported
}

// take replaces older values in v, and reports whether v is to be passed on.
func (w *valueWatcher) take(v *api.Values) (fresh bool, err error) {
	if v.Cluster == nil { // the node has not joined yet, so it has no values
		return true, nil
	}
	applied := uint64(0)
	if v.Applied != nil {
		if applied, err = strconv.ParseUint(*v.Applied, 10, 64); err != nil {
			return false, err
		}
	}
	if !w.mark.View(*v.Cluster, applied) {
		return false, nil
	}
	for i, value := range v.Values {
		index, err := strconv.ParseUint(value.Index, 10, 64)
		if err != nil {
			return false, err
		}
		if w.mark.Value(value.Key, index) {
			w.newest[value.Key] = value
			continue
		}
		v.Values[i] = w.newest[value.Key]
		if w.reverted[value.Key] != value.Index {
			w.reverted[value.Key] = value.Index
			v.Reverted = append(v.Reverted, value.Key)
		}
	}
	return true, nil
}
