package control

import (
	"net/http"
	"strings"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/status"
)

// This file is the voters' and the log's part of the API: both halves of it.

func (s server) voters(r *http.Request) (any, error) {
	return s.aboutVoters(r, status.GetVoters{})
}

func (s server) aboutVoters(r *http.Request, q node.Request) (any, error) {
	v, err := one[status.VotersView](r.Context(), s, q)
	if err != nil {
		return nil, err
	}
	return votersOf(v, s.known(r.Context())), nil
}

func (s server) setVoters(r *http.Request) (any, error) {
	var want api.VotersBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	if want.Target < 0 || want.Target > 7 || !directory.ValidVoters(uint32(want.Target)) {
		return nil, core.Faultf(core.CodeUsage, "%d voters: expected 1, 3, 5 or 7", want.Target)
	}
	return s.aboutVoters(r, node.SetVoters{Target: want.Target})
}

func (s server) setVote(r *http.Request) (any, error) {
	var want api.VoteBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	vote, ok := map[string]directory.Vote{"auto": directory.VoteAuto, "promoted": directory.VoteWanted, "demoted": directory.VoteUnwanted}[want.Wish]
	if !ok {
		return nil, core.Faultf(core.CodeUsage, "%q: must be auto, promoted or demoted", want.Wish)
	}
	if vote == directory.VoteUnwanted && want.Force {
		vote = directory.VoteNever
	}
	id, err := s.resolve(r.Context(), want.Node)
	if err != nil {
		return nil, err
	}
	return s.aboutVoters(r, node.SetVote{Node: id, Vote: vote})
}

func (s server) forget(r *http.Request) (any, error) {
	var want api.ForgetBody
	if err := decode(r, &want); err != nil {
		return nil, err
	}
	limit, err := lossLimitOf(r)
	if err != nil {
		return nil, err
	}
	view, err := one[status.MembersView](r.Context(), s, status.GetMembers{Called: want.Node})
	if err != nil {
		return nil, err
	}
	id, fault := view.Find(want.Node)
	if fault != nil && fault.Code == core.CodeUnheard {
		id, fault = (&status.MembersView{Members: view.Pending, Others: view.Others}).Find(want.Node)
	}
	if fault != nil && fault.Code == core.CodeUnheard && len(view.OpenTokens) > 0 {
		return nil, departedFault(want.Node, view.OpenTokens)
	}
	if fault != nil {
		return nil, fault
	}
	if _, err := one[api.Empty](r.Context(), s, node.Forget{Node: id, Force: want.Force}); err != nil {
		return nil, err
	}
	return s.lostWith(r.Context(), view, id, limit), nil
}

// departedFault is the answer to forgetting a machine that is gone already, and whose tokens are valid.
func departedFault(machine string, tokens []string) *core.Fault {
	var commands []string
	for _, id := range tokens {
		commands = append(commands, "hb token revoke "+id)
	}
	return core.Faultf(core.CodeUnheard, "%.80q is no longer in the cluster, but could join again with the token %s", machine, strings.Join(tokens, " or ")).
		WithCause(core.CauseTokenValid).
		WithHint("to keep it out, and all other machines that have yet to join with that token: %s", strings.Join(commands, " && "))
}

func (s server) positions(r *http.Request) (any, error) {
	v, err := one[status.PositionsView](r.Context(), s, status.GetPositions{})
	return positionsOf(v), err
}
