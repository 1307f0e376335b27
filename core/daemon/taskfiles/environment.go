package taskfiles

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/api"
	"hb/core/files/blobs"
	"hb/core/wire"
)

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

// parseEnvironment splits variables that each end with a zero byte. Its errors quote none of them,
// because all users can read the error of a task.
func parseEnvironment(data string) ([]string, error) {
	if len(data) > api.MaxEnvironment || strings.Count(data, "\x00") > api.MaxVariables {
		return nil, core.Faultf(core.CodeBadInput, "an environment may have at most %d variables, of %d bytes together", api.MaxVariables, api.MaxEnvironment)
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
