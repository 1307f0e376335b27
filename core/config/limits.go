package config

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// tooMany reports tasks that are more, or larger, than a member can publish: the cluster
// would then know none of them. Earlier is how many the files before this one define.
func (r *reader) tooMany(tree map[string]any, earlier int) {
	tasks, _ := tree[tasksSection].(map[string]any)
	before := len(r.findings)
	if n := earlier + len(tasks); len(tasks) > 0 && n > wire.MaxDefinitions {
		r.report(tasksSection, fmt.Sprintf("defines %d tasks", n), fmt.Sprintf("expected at most %d; one task that takes arguments (args = true) can replace many", wire.MaxDefinitions))
	} else if size := r.config.publishedSize(); len(tasks) > 0 && size > ledger.MaxOfferBytes {
		r.report(tasksSection, fmt.Sprintf("has %d bytes of names, needs, secrets and users", size), fmt.Sprintf("expected at most %d; define fewer tasks, or shorten those", ledger.MaxOfferBytes))
	}
	if len(r.findings) > before {
		r.findings[before].Tolerated = true // the node still votes, and runs commands
	}
}

// publishedSize returns the size of the offer in which a node publishes its tasks.
func (c *Config) publishedSize() int {
	const (
		placeholder = 1  // node IDs and digests have a fixed size
		machine     = 64 // at most, for the memory, processors and settings that the node adds
	)
	offer := &wire.Offer{Node: placeholder, Has: c.Node.Has.List()}
	for name, task := range c.Tasks {
		offer.Tasks = append(offer.Tasks, task.Definition(name, placeholder))
	}
	return proto.Size(offer) + machine
}

// Definition returns what a node publishes of the task.
func (t *Task) Definition(name string, digest uint64) *wire.Definition {
	return &wire.Definition{
		Name: name, Digest: digest, Args: t.Args, Once: !t.Idempotent, Idempotent: t.CalledIdempotent, Need: t.Need.List(), Secrets: t.Secrets,
		AcceptFiles: t.AcceptFiles, AdminFiles: t.Args && !t.OpenToFiles(), Who: t.Who,
		GraceNanos: int64(t.Grace), TimeLimitNanos: int64(t.TimeLimit),
	}
}
