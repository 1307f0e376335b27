package host

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	mrand "math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/recovery"
	"hb/core/consensus/store"
	"hb/core/files/planted"
	"hb/core/files/replace"
	"hb/core/text/shellwords"
	"hb/core/text/textfile"
)

// SnapshotCommand returns the command hb snapshot.
func SnapshotCommand() *cli.Command {
	return &cli.Command{
		Name:  "snapshot",
		Usage: "save, inspect and restore snapshots of the cluster's state",
		Description: `These commands make and restore backups of the cluster. A snapshot is one file
with a checksum. It holds the cluster's state at one moment: members, tasks,
schedules, locks, values and settings. It also holds input files, that is, the
files given with --send and --each. A snapshot has the input files of every
schedule, and up to 256 MiB of the input files of open tasks. If the tasks have
more, hb saves the smallest files first.

Examples:

    hb snapshot save - | ssh backup.example 'cat >cluster.snapshot'`,
		Action: call.Action(-1, func(c *call.Call) error {
			return call.Usagef("hb snapshot needs a subcommand: save, inspect or restore")
		}),
		Subcommands: []*cli.Command{
			{Name: "save", Usage: "save a snapshot of the running cluster", ArgsUsage: "FILE|-", Action: call.PlainAction(1, runSnapshotSave),
				Flags: []cli.Flag{&cli.BoolFlag{Name: "stale", Usage: "save what this node knows, without asking a majority"}},
				Description: `Saves a snapshot to FILE, and prints a summary. If FILE is -, the snapshot goes
to stdout. FILE may also be a symbolic link, a pipe or a device. hb replaces an
existing file only after it has written all of the new one.

The snapshot has every change that was committed before the command started. To
be sure of that, hb asks a majority of the voters. If most voters are down, use
--stale to save what this node knows.

A snapshot is partial if the input of open tasks exceeds 256 MiB. It is also
partial if this node cannot fetch some input files or old task records from
other members. hb then saves the rest, says what is missing, and exits 1. Records
that the cluster has lost for good cause only a warning. FILE may already hold an
older snapshot. If that snapshot could have the missing data, hb keeps it under
a name like FILE.before-1.

Examples:

    hb snapshot save cluster.snapshot`},
			{Name: "inspect", Usage: "check a snapshot and show what it holds", ArgsUsage: "FILE", Action: call.PlainAction(1, withSnapshot(runSnapshotInspect)),
				Description: `Checks a snapshot file for damage. It prints the name of the cluster, the last
log entry and a summary of the contents. If the snapshot is partial, hb says
what it lacks: records of ended tasks, or the files of schedules or open tasks.
A partial snapshot can still be restored. hb exits 65 if the file is truncated
or damaged, and 78 if a newer hb wrote it.

Examples:

    hb snapshot inspect cluster.snapshot`},
			{Name: "restore", Usage: "start a lost cluster again from a snapshot", ArgsUsage: "FILE", Action: call.PlainAction(1, withSnapshot(runSnapshotRestore)),
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "data", Usage: "restore into the data directory `DIR` (default: the one in hb.toml)"},
					pausedFlag(),
					&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
				},
				Description: restoreHelp + `

Examples:

    hb snapshot restore --yes cluster.snapshot`},
		},
	}
}

const restoreHelp = `Starts a cluster again from a snapshot. hb writes the snapshot's state into this
machine's data directory, and makes this machine the single voter. The node on
this machine must be stopped. When you start the node, it becomes leader at
once, and other machines can join.

Everything that happened after the snapshot is lost. A restore is for two cases:
you have lost the disks of all members, or you want to undo an upgrade of hb.
hb-operations(7) has the steps for both. If the disk of any member has survived,
hb recover loses less than a restore.

Restore a snapshot on one machine only. Two restored nodes would be two clusters
with the same identity.

A task that was open at the time of the snapshot may have run since. hb lists
these tasks on stderr before it asks for confirmation. Ordinary tasks simply run
again. A task with --once must not run twice, so hb gives it the status unknown
instead; use hb task retry to run it anyway. A task whose start time (--at or
--in) is still in the future runs as planned, even with --once.

Schedules catch up on the runs that have fallen due since the snapshot.
Schedules with --once skip those runs.

` + pausedHelp + `

If the data directory holds older data of the same cluster, hb moves that data
to a subdirectory such as before-1. If it holds data of another cluster, hb
exits 65.

A restore revokes all join tokens, because the snapshot does not know which of
them you have revoked since. The machines in the snapshot keep working. A machine
that joined later needs a new token, and so does a worker that is forgotten and
wants to join again. hb names the pools that need a new token. A machine that you
have removed since the snapshot belongs to the cluster again, so remove it again
with hb forget.

The restored cluster starts a new epoch, and refuses members that still have
their old log. On each of these members, run hb recover --rejoin to move that
log aside.

Make sure that this machine's clock is correct before you restore. New fencing
tokens must be greater than all earlier ones, but the snapshot may lack the
latest tokens. So hb derives the new tokens from the current time.

The machine on which you restore may lack the key of the cluster's certificate
authority, for example because the machine is new. In that case hb creates a new
authority. Every other machine must then run hb join, even if it was a member
before. Create the token for that on this machine, with hb token create.`

// saveTimeout is how long saving a snapshot may take, unless --timeout is given.
const saveTimeout = 12 * time.Hour

func runSnapshotSave(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb snapshot save needs a file, or - for the standard output")
	}
	// The node must answer within the usual time, but large files take longer.
	ctx, cl, done, err := c.ConnectWithin(saveTimeout)
	if err != nil {
		return err
	}
	defer done()
	if err := c.WithNode(func(ctx context.Context, cl *client.Client) error {
		_, err := cl.Status(ctx)
		return err
	}); err != nil {
		return err
	}
	name := c.Words[0]
	var s *recovery.Snapshot
	save := func(w io.Writer) error {
		r, pipe := io.Pipe()
		var invalid error
		var reading sync.WaitGroup
		reading.Go(func() {
			s, invalid = recovery.Read("the node's snapshot", r)
			_, _ = io.Copy(io.Discard, r) // the writer reports errors
		})
		err := cl.WriteSnapshot(ctx, c.Bool("stale"), io.MultiWriter(w, pipe))
		_ = pipe.Close()
		reading.Wait()
		if err != nil || invalid != nil && name == "-" { // the node may be newer than this hb
			return err
		}
		return invalid
	}
	if name == "-" || isStream(name) {
		if name == "-" {
			err = save(c.Stdout)
		} else {
			err = writeStream(name, save)
		}
		if err != nil || s == nil {
			return err
		}
		return checkWhole(c, s)
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return core.Faultf(core.CodeIO, "%s is a directory", name).
			WithHint("name a file in it: %s", shellwords.Join("hb", "snapshot", "save", filepath.Join(name, "hb.snapshot")))
	}
	path := followLink(name)
	if link := planted.Examine(name).Link; link != nil {
		return fileFault(name, link)
	}
	err = replace.Write(path, func(w io.Writer) error {
		if err := save(w); err != nil {
			return err
		}
		return keepBetterSnapshot(c, path, s)
	})
	if err != nil {
		return fileFault(name, err)
	}
	s.Where = name
	if err := printSnapshot(c, s); err != nil {
		return err
	}
	return checkWhole(c, s)
}

// fileFault converts an error about a file that the user named.
func fileFault(name string, err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	var big *textfile.TooBig
	var fault *core.Fault
	switch {
	case errors.As(err, &fault):
		return err
	case errors.As(err, &big):
		return core.Faultf(core.CodeBadInput, "%s: %v", name, err)
	case errors.Is(err, fs.ErrNotExist):
		return core.Faultf(core.CodeUnheard, "%s: %v", name, err)
	case errors.Is(err, fs.ErrPermission):
		return core.Faultf(core.CodeDenied, "%s: %v", name, err)
	}
	return core.Faultf(core.CodeIO, "%s: %v", name, err)
}

// readSnapshot reads and checks the snapshot in a file.
func readSnapshot(name string, r io.Reader) (*recovery.Snapshot, error) {
	s, err := recovery.Read(name, r)
	if err != nil {
		return nil, fileFault(name, err)
	}
	return s, nil
}

// withSnapshot returns a command that opens the file in its argument for run.
func withSnapshot(run func(*call.Call, *os.File) error) func(*call.Call) error {
	return func(c *call.Call) error {
		if len(c.Words) == 0 {
			return call.Usagef("%s needs a file", c.Name())
		}
		file, err := openSnapshot(c.Words[0])
		if err != nil {
			return fileFault(c.Words[0], err)
		}
		defer func() { _ = file.Close() }() // it was only read
		return run(c, file)
	}
}

// readForRestore is like readSnapshot, but lets Restore read the file a second time.
// It holds what comes through a pipe in memory.
func readForRestore(file *os.File) (s *recovery.Snapshot, err error) {
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		if s, err = readSnapshot(file.Name(), file); err == nil {
			s.Source = file
		}
		return s, err
	}
	var piped bytes.Buffer
	s, err = readSnapshot(file.Name(), io.TeeReader(io.LimitReader(file, recovery.MaxSnapshot), &piped))
	if piped.Len() == recovery.MaxSnapshot {
		return nil, core.Faultf(core.CodeBadInput, "%s: %v", file.Name(), &textfile.TooBig{Most: recovery.MaxSnapshot}).WithHint("save it as a file, and restore that")
	} else if err == nil {
		s.Source = bytes.NewReader(piped.Bytes())
	}
	return s, err
}

func runSnapshotInspect(c *call.Call, file *os.File) error {
	s, err := readSnapshot(file.Name(), file)
	if err != nil {
		return err
	}
	if c.Format == "plain" { // it has no column for that
		warnOfPartial(c, s)
	}
	return printSnapshot(c, s)
}

// snapshotDoc is the JSON description of a snapshot (schema hb.snapshot/1).
type snapshotDoc struct {
	Schema      string     `json:"schema"`
	File        string     `json:"file"`
	Size        int64      `json:"size_bytes"`
	Cluster     string     `json:"cluster"`
	ClusterName string     `json:"cluster_name"`
	Epoch       string     `json:"epoch"`
	Index       string     `json:"index"`
	Term        string     `json:"term"`
	Written     *time.Time `json:"written"` // when the last entry with commands was
	Lacks       *string    `json:"lacks"`   // null: the snapshot is whole
	Voters      []string   `json:"voters"`
	Members     int        `json:"members"`
	Tasks       int        `json:"tasks"`
	Open        int        `json:"open_tasks"`
	FileBytes   int64      `json:"files_bytes,omitempty"`
	// The schedules and open tasks whose files or lines the snapshot lacks.
	SchedulesLacking []string `json:"schedules_lacking_files,omitempty"`
	TasksLacking     []string `json:"tasks_lacking_files,omitempty"`
	Secrets          []string `json:"secrets,omitempty"` // their keys

	StateMachines []api.StateMachine `json:"state_machines,omitempty"`
}

func docOf(s *recovery.Snapshot) snapshotDoc {
	doc := snapshotDoc{
		Schema: "hb.snapshot/1", File: s.Where, Size: s.Size, Cluster: s.Ledger.Cluster().String(), ClusterName: s.Ledger.Name(),
		Epoch: s.Ledger.Epoch().String(), Index: strconv.FormatUint(s.Index, 10), Term: strconv.FormatUint(s.Term, 10),
		Tasks: s.Records(), Open: s.Ledger.Open(), Voters: []string{}, Lacks: knownText(s.Lacks()),
		FileBytes: s.Files.Bytes, SchedulesLacking: s.Files.Schedules, TasksLacking: s.Files.Tasks, Secrets: s.Ledger.Values().Secrets(),
	}
	for _, m := range ledger.StateMachines(s.Ledger).Statuses(s.Ledger.Wall()) {
		doc.StateMachines = append(doc.StateMachines, api.StateMachine{
			Name: m.Name, By: knownText(m.By), History: m.History, Position: m.Position, Checkpoint: m.Checkpoint,
			CommandBytes: m.CommandBytes, CheckpointBytes: m.CheckpointBytes, Version: m.Version,
			CheckpointFailed: m.CheckpointFailed, ReplicaStopped: m.ReplicaStopped, Warning: m.Warning,
		})
	}
	if wall := s.Ledger.Wall(); wall != 0 {
		at := time.Unix(0, wall).UTC()
		doc.Written = &at
	}
	for _, v := range s.Voters {
		doc.Voters = append(doc.Voters, v.Name)
	}
	for _, m := range s.Ledger.Directory().Members() {
		if m.State != directory.Left {
			doc.Members++
		}
	}
	return doc
}

func printSnapshot(c *call.Call, s *recovery.Snapshot) error {
	doc := docOf(s)
	written := ""
	if doc.Written != nil {
		written = doc.Written.Format(time.RFC3339)
	}
	if c.Format == "table" {
		state := "whole"
		if doc.Lacks != nil {
			state = "partial: it lacks " + *doc.Lacks
		}
		rows := [][2]string{
			{"file", fmt.Sprintf("%s, %d bytes, %s", doc.File, doc.Size, state)},
			{"cluster", fmt.Sprintf("%s (%s), epoch %s", doc.ClusterName, doc.Cluster, doc.Epoch)},
			{"log", fmt.Sprintf("up to entry %s of term %s, written %s", doc.Index, doc.Term, written)},
			{"voters", strings.Join(doc.Voters, ", ")},
			{"members", strconv.Itoa(doc.Members)},
			{"tasks", fmt.Sprintf("%d, of which %d have not ended", doc.Tasks, doc.Open)},
		}
		if doc.FileBytes > 0 {
			rows = append(rows, [2]string{"files", fmt.Sprintf("%d bytes of files and lines of schedules and open tasks", doc.FileBytes)})
		}
		rows = append(rows, render.StateMachines(doc.StateMachines)...)
		if len(doc.Secrets) > 0 {
			rows = append(rows, [2]string{"secrets", "lost in a restore without the disk of a member: " + strings.Join(doc.Secrets, ", ")})
		}
		return render.Pairs(c.Stdout, rows, c.Width(), c.Color())
	}
	return c.Print(doc, []any{doc}, &render.Table{Rows: [][]string{{
		doc.File, doc.Cluster, doc.ClusterName, doc.Epoch, doc.Index, doc.Term, written, strings.Join(doc.Voters, ","),
		strconv.Itoa(doc.Members), strconv.Itoa(doc.Tasks), strconv.Itoa(doc.Open),
	}}})
}

func runSnapshotRestore(c *call.Call, file *os.File) error {
	s, err := readForRestore(file)
	if err != nil {
		return err
	}
	dir, err := c.DataDir()
	if err != nil {
		return err
	}
	now := time.Now()
	review := s.Review(now)
	if err := printParagraphs(c.Stderr, append(s.Words(now), pausedParagraph(c)...)); err != nil {
		return err
	}
	warnOfTakeover(c, dir)
	what := fmt.Sprintf("%s becomes the only voter's directory of cluster %s, as of entry %d: everything after it is gone.", dir, s.Ledger.Name(), s.Index)
	if err := c.Confirm(what); err != nil {
		return err
	}
	files, err := store.OS(dir)
	if err != nil {
		return err
	}
	began := false
	s.Authority = successionOf(c, dir, &began)
	if c.Bool("paused") {
		s.Ledger.Pause()
	}
	tags := planTags(c, s.Ledger)
	s.Tags = tags.kept
	done, err := s.Restore(files, now, newRand())
	if err != nil {
		return printStack(c, err)
	}
	if done.NewMember {
		tags.kept = done.Tags
		tags.report(c)
	}
	return finishRecovery(c, dir, done.Kept, done.Epoch, done.Index, began, review)
}

// finishRecovery makes this machine the owner of a recovered data directory, and prints the result.
func finishRecovery(c *call.Call, dir, kept string, epoch core.Epoch, index uint64, began bool, review recovery.Review) error {
	takeOverKeys(c, dir)
	if c.IsJSON() {
		return render.JSON(c.Stdout, struct {
			Schema       string  `json:"schema"`
			Data         string  `json:"data"`
			Kept         *string `json:"kept"`
			Epoch        string  `json:"epoch"`
			Index        string  `json:"index"`
			NewAuthority bool    `json:"new_authority"`
			reviewDoc
		}{"hb.recovered/1", dir, knownText(kept), epoch.String(), strconv.FormatUint(index, 10), began, reviewDocOf(review)})
	}
	_, err := fmt.Fprintf(c.Stdout, "%s is of epoch %s, which begins at entry %d; start its node\n", render.Safe(dir), epoch, index)
	if err == nil && kept != "" {
		_, err = fmt.Fprintf(c.Stdout, "what it held is in %s\n", render.Safe(kept))
	}
	if err == nil && review.Revocation != nil {
		_, err = fmt.Fprintf(c.Stdout, "%s\n", render.Safe(review.Revocation.Summary()))
	}
	if err == nil && began {
		_, err = fmt.Fprint(c.Stdout, "the cluster has a new authority: every other machine joins again (hb token create here, hb join TOKEN there, with --replace on a new machine that gets the name of an old one)\n")
	}
	return err
}

func knownText(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// newRand returns a generator with a secret seed.
func newRand() *mrand.Rand {
	var seed [16]byte
	rand.Read(seed[:])
	return mrand.New(mrand.NewPCG(binary.LittleEndian.Uint64(seed[:8]), binary.LittleEndian.Uint64(seed[8:])))
}
