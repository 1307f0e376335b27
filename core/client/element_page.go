package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hb/core/api"
)

// TaskWithElements is like Task, but returns at most limit elements, in the order of [api.ElementRank].
// Their line or machine must contain find, in any case. It is much faster than Task for a long list,
// unless the node is older than hb 0.8.
//
// The record has an ElementPage unless limit is 0. Of the sums over all elements, it need only have
// the peak memory.
func (c *Client) TaskWithElements(ctx context.Context, id string, limit int, find string) (*api.Task, error) {
	query := url.Values{"elements": {strconv.Itoa(limit)}}
	if find != "" {
		query.Set("find", find)
	}
	t, err := get[api.Task](ctx, c, taskPath(id, "?"+query.Encode()))
	if IsOlder(err) {
		t, err = c.Task(ctx, id)
	}
	switch {
	case err != nil:
		return nil, err
	case limit <= 0:
		t.Elements = []api.Element{}
	case t.ElementPage == nil:
		selectElements(t, limit, strings.ToLower(find))
	}
	return t, nil
}

// selectElements reduces a record with all elements to a page. Find is in lower case.
func selectElements(t *api.Task, limit int, find string) {
	has := func(text *string) bool { return text != nil && strings.Contains(strings.ToLower(*text), find) }
	counts := map[string]int{}
	matches := []api.Element{}
	for _, e := range t.Elements {
		counts[e.Status]++
		if find == "" || has(e.Item) || has(e.Node) {
			matches = append(matches, e)
		}
	}
	slices.SortStableFunc(matches, func(a, b api.Element) int { return api.ElementRank(a.Status) - api.ElementRank(b.Status) })
	t.Elements = matches[:min(len(matches), limit)]
	t.ElementPage = &api.ElementPage{Counts: counts, Matching: len(matches)}
}
