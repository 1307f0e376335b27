package config

import (
	"fmt"

	"hb/core/wire"
)

// tooMany says so of tasks of which there are more than a member may say that it runs:
// then others would hear of none. Earlier is how many the files before this one define.
func (r *reader) tooMany(tree map[string]any, earlier int) {
	tasks, _ := tree[tasksSection].(map[string]any)
	if n := earlier + len(tasks); len(tasks) > 0 && n > wire.MaxDefinitions {
		r.report(tasksSection, fmt.Sprintf("defines %d tasks", n), fmt.Sprintf("expected at most %d; one task that takes arguments (args = true) can replace many", wire.MaxDefinitions))
	}
}

// Definition returns what a node publishes of the task.
func (t *Task) Definition(name string, digest uint64) *wire.Definition {
	return &wire.Definition{
		Name: name, Digest: digest, Args: t.Args, Once: !t.Idempotent, Idempotent: t.CalledIdempotent, Need: t.Need.List(), Secrets: t.Secrets,
		AcceptFiles: t.AcceptFiles, AdminFiles: t.Args && !t.OpenToFiles(), Who: t.Who,
	}
}
