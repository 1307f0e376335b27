package control

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/files/copies"
	"hb/core/wire"
)

// A Census asks the machines where the results of some tasks are now.
type Census func(ctx context.Context, ended []*wire.Task) ([]copies.Census, error)

// censusFor returns a Census if the request asks for the present copies, and otherwise nil.
func (s server) censusFor(r *http.Request) (Census, error) {
	wanted, err := yesNo(r, "copies")
	if results, ok := s.backend.(Results); ok && wanted {
		return results.NewCensus(), nil
	}
	return nil, err
}

// of returns the census of those tasks whose results should be on the members. A nil Census finds none.
func (c Census) of(ctx context.Context, all ...*wire.Task) (map[*wire.Task]copies.Census, error) {
	if c == nil {
		return nil, nil
	}
	owing := slices.DeleteFunc(slices.Clone(all), func(t *wire.Task) bool { return !ledger.OwesCopies(t) })
	var found []copies.Census
	var err error
	outOfTurn(ctx, func() { found, err = c(ctx, owing) })
	byTask := map[*wire.Task]copies.Census{}
	for i, census := range found {
		byTask[owing[i]] = census
	}
	return byTask, err
}

// showCopies replaces what a result says about its first hand-over by the present state.
func showCopies(r *api.Result, c copies.Census) {
	r.Copies = 0
	switch c.Fate() {
	case copies.Copied:
		r.CopyState, r.Copies = api.ResultsCopied, uint32(len(c.Holders))
		if !c.HandedOver { // otherwise it says why the copies lack a file
			r.NotCopied = ""
		}
	case copies.Uncopied:
		r.CopyState, r.NotCopied = api.ResultsUncopied, cmp.Or(r.NotCopied, "no other member that answers has a copy")
	case copies.Away:
		r.CopyState = api.ResultsAway
	case copies.Lost:
		r.CopyState = api.ResultsLost
	}
}
