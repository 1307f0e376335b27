package taskfiles

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/api"
	"hb/core/files/blobs"
	"hb/core/wire"
)

// environmentUnused is how long a machine keeps variables that no record names. It covers the time
// from their upload to the commit of their task.
const environmentUnused = 2 * time.Minute

// clearEnvironments deletes the variables that no task needs. They may hold passwords, so they do
// not stay for blobs.Unused. A submit waits for a node that restarts, and for a quorum, so only
// the time since then counts.
func (m *Manager) clearEnvironments(needed func(blobs.ID) bool) error {
	usedAfter := time.Now().Add(-environmentUnused)
	if m.interrupted.Load().After(usedAfter) {
		return nil
	}
	return m.store.ClearPrefixed(api.EnvironmentHeader, needed, usedAfter)
}

// dropEnvironments deletes all variables on a worker that stops, because it may never start again.
// If it does, it gets those that it needs from the members.
func (m *Manager) dropEnvironments() {
	err := m.store.ClearPrefixed(api.EnvironmentHeader, func(blobs.ID) bool { return false }, time.Now())
	if err != nil {
		m.o.Warn("the variables of --all-env stay on this worker's disk: " + err.Error())
	}
}

// holdEnvironment keeps the variables of a task on this member until the request that submits it
// has ended, however long its other files and its commit take.
func (m *Manager) holdEnvironment(request context.Context, spec *wire.Spec) {
	if id := spec.GetEnvironment().GetId(); len(id) == len(blobs.ID{}) {
		context.AfterFunc(request, m.store.Hold(blobs.ID(id)))
	}
}

// prepareEnvironment fetches the variables of --all-env, and keeps them for FillEnvironment.
func (m *Manager) prepareEnvironment(ctx context.Context, a Attempt) error {
	if a.Spec.GetEnvironment() == nil {
		return nil
	}
	id := blobs.ID(a.Spec.Environment.Id)
	if err := m.fetch(ctx, id); err != nil {
		return err
	}
	r, err := m.store.Read(id)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	data, err := io.ReadAll(io.LimitReader(contextReader{ctx, r}, api.MaxEnvironment+1))
	if err != nil {
		return err
	}
	variables, err := parseEnvironment(string(data))
	if err != nil {
		return err
	}
	m.environments.Store(a.Fence, variables)
	return nil
}

// parseEnvironment splits the blob of api.Spec.Environment. Its errors quote none of the variables,
// because all users can read the error of a task.
func parseEnvironment(data string) ([]string, error) {
	if len(data) > api.MaxEnvironment || strings.Count(data, "\x00") > api.MaxVariables {
		return nil, core.Faultf(core.CodeBadInput, "an environment may have at most %d variables, of %d bytes together", api.MaxVariables, api.MaxEnvironment)
	}
	data, ok := strings.CutPrefix(data, api.EnvironmentHeader)
	if !ok {
		return nil, core.Faultf(core.CodeBadInput, "an environment must begin with %q", api.EnvironmentHeader)
	}
	var variables []string
	for data != "" {
		variable, rest, ended := strings.Cut(data, "\x00")
		if !ended || strings.IndexByte(variable, '=') < 1 {
			return nil, core.Faultf(core.CodeBadInput, "variable %d of the environment is not K=V and a zero byte", len(variables)+1)
		}
		variables, data = append(variables, variable), rest
	}
	return variables, nil
}

// FillEnvironment returns the spec of a prepared attempt with the variables of --all-env before
// its own, and forgets them.
func (m *Manager) FillEnvironment(fence core.Fence, spec *wire.Spec) (*wire.Spec, error) {
	if spec.GetEnvironment() == nil {
		return spec, nil
	}
	stored, _ := m.environments.LoadAndDelete(fence)
	variables, prepared := stored.([]string)
	if !prepared {
		return nil, errors.New("the task's environment is missing on this member")
	}
	out := proto.CloneOf(spec)
	out.Env = slices.Concat(variables, spec.Env)
	return out, nil
}
