package follow

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// This file explains what a task lacks because one of its machines is down.

// downMachines returns those of the named machines that are down, or none if the node does not say.
func downMachines(ctx context.Context, cl *client.Client, names []string) []api.Member {
	if len(names) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := cl.Members(ctx)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(list.All()), func(m api.Member) bool { return m.Down == nil || !slices.Contains(names, m.Name) })
}

// SilentMachines returns a sentence for each machine that is down while a task is assigned to it.
func SilentMachines(ctx context.Context, cl *client.Client, t *api.Task) []string {
	var names []string
	isOut := func(status string) bool {
		return status == api.Assigned || t.Exec && (status == api.Running || status == api.Cancelling)
	}
	if isOut(t.Status) && len(t.Attempts) > 0 {
		names = append(names, t.Attempts[len(t.Attempts)-1].Node)
	}
	for _, e := range t.Elements {
		if isOut(e.Status) {
			names = append(names, render.Text(e.Node))
		}
	}
	down := downMachines(ctx, cl, names)
	pinned := false
	if len(down) > 0 && t.Schedule != nil {
		run, _, _ := strings.Cut(t.ID, ".")
		sc, err := cl.Schedule(ctx, *t.Schedule)
		pinned = err == nil && slices.Contains(sc.Silent, run)
	}
	var sentences []string
	for _, m := range down {
		sentence := m.Name + " is down, and the command may still run there"
		if pinned && m.Down.Since != nil {
			sentence += "; hb waits until " + m.Down.Since.Add(core.ExecOpenFor).In(time.Local).Format(render.TimeLayout)
		}
		sentences = append(sentences, sentence)
	}
	return sentences
}

// ExplainOpen adds the cause and a remedy to a refusal, if the task id stays open because its machine is down.
func ExplainOpen(ctx context.Context, cl *client.Client, id string, refusal error) error {
	fault, ok := errors.AsType[*core.Fault](refusal)
	if !ok || fault.Code != core.CodeNo {
		return refusal
	}
	t, err := cl.Task(ctx, id)
	if err != nil {
		return refusal
	}
	silent := SilentMachines(ctx, cl, t)
	if len(silent) == 0 {
		return refusal
	}
	explained := *fault
	explained.Message += "; " + silent[0]
	explained.Hint = "if that machine stays away: hb task cancel " + t.ID
	return &explained
}

// noteUnreadAttempts tells the user about earlier attempts of t. Without --all-attempts it suggests
// that flag. With it, it names the attempts that were not printed because their machines are down.
func (r *run) noteUnreadAttempts(ctx context.Context, t *api.Task) {
	if len(t.Attempts) < 2 {
		return
	}
	if !r.AllAttempts {
		if slices.ContainsFunc(t.Attempts[:len(t.Attempts)-1], func(a api.Attempt) bool { return a.GivenBack == "" }) {
			r.console.Tipf("hint: --all-attempts also prints the output of the earlier attempts")
		}
		return
	}
	unread := slices.DeleteFunc(slices.Clone(t.Attempts[:len(t.Attempts)-1]), func(a api.Attempt) bool { return slices.Contains(r.printed, a.N) })
	var names []string
	for _, a := range unread {
		names = append(names, a.Node)
	}
	down := downMachines(ctx, r.client, names)
	for _, a := range unread {
		if slices.ContainsFunc(down, func(m api.Member) bool { return m.Name == a.Node }) {
			r.console.Notef("hb: the output of attempt %d is on %s, which is down", a.N, render.Safe(a.Node))
		}
	}
}
