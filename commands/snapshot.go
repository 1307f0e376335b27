package commands

import (
	"bufio"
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
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/render"
	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/consensus/store"
	"hb/core/text/textfile"
	"hb/core/wire"
)

func snapshotCommand() *cli.Command {
	return &cli.Command{
		Name:  "snapshot",
		Usage: "save, inspect and restore snapshots of the cluster's state",
		Description: `A snapshot is one file, with a checksum, that holds the state of the cluster at
one entry of the replicated log: members, tasks, schedules, locks, values and
settings. Nodes keep snapshots of their own; these commands are for backups
outside the cluster.

Examples:

    hb snapshot save - | ssh backup.example 'cat >cluster.snapshot'`,
		Action: action(-1, func(c *call) error { return usage("hb snapshot needs a subcommand: save, inspect or restore") }),
		Subcommands: []*cli.Command{
			{Name: "save", Usage: "save a snapshot of the running cluster", ArgsUsage: "FILE|-", Action: plainWords(1, runSnapshotSave),
				Flags: []cli.Flag{&cli.BoolFlag{Name: "stale", Usage: "save what this node knows, without asking a majority"}},
				Description: `Saves to FILE (-: stdout) everything that was committed when the command
started, and prints what the snapshot holds. An existing FILE is replaced only
once the new one is complete. Without a majority of the voters, only --stale
works.

If this node lacks records of ended tasks, because it is still fetching them or
they are lost, the snapshot is partial: it has everything else, and hb saves it
with a warning. A snapshot in FILE that lacks less is then kept as
FILE.before-N.

Examples:

    hb snapshot save cluster.snapshot`},
			{Name: "inspect", Usage: "check a snapshot and show what it holds", ArgsUsage: "FILE", Action: plainWords(1, runSnapshotInspect),
				Description: `Checks the file of a snapshot and shows its cluster, its last log entry and what
it holds. A partial snapshot lacks records of ended tasks, and hb says which; it
can be restored. hb exits 65 if the file is truncated or damaged, and 78 if a
newer hb wrote it.

Examples:

    hb snapshot inspect cluster.snapshot`},
			{Name: "restore", Usage: "start a lost cluster again from a snapshot", ArgsUsage: "FILE", Action: plainWords(1, runSnapshotRestore),
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "data", Usage: "restore into the data directory `DIR` (default: the one in hb.toml)"},
					pausedFlag(),
					&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
				},
				Description: restoreWords + `

Examples:

    hb snapshot restore --yes cluster.snapshot`},
		},
	}
}

const restoreWords = `Starts a lost cluster again: gives this machine a data directory with the state
in the snapshot, as the cluster's only voter. The node here must be stopped;
when you start it, it leads at once, and other machines can join.

Use this only if the disks of all voters are lost: everything after the snapshot
is gone. If any voter's disk survives, hb recover loses less. Restore a snapshot
on one machine only: two restored nodes would be two clusters with the same
identity.

Tasks that had not ended in the snapshot may have run since. hb lists them on
stderr before it asks. Those with --once end as unknown, unless their time is
still to come; hb task retry runs one again. All others run again. Schedules
catch up on the times since the snapshot, except those with --once.

` + pausedWords + `

If the data directory holds older data of the same cluster, hb keeps that in
before-N there; it refuses the directory of another cluster (exit code 65). The
cluster keeps its identity and starts a new epoch. It refuses members that still
have data of an older epoch, until hb recover --rejoin has moved that data
aside.

Set this machine's clock first. The log skips an entry for each millisecond
since the snapshot, and more, so that fencing tokens keep rising, even if the
snapshot was restored before.

On a machine without the key of the cluster's certificate authority, such as a
new one, hb creates a new authority. Then every other machine, including old
members, joins with hb join and a token from hb token create here.`

func runSnapshotSave(c *call) error {
	if len(c.words) == 0 {
		return usage("hb snapshot save needs a file, or - for the standard output")
	}
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	file, err := cl.Snapshot(ctx, c.Bool("stale"))
	if err != nil {
		return err
	}
	s, err := recovery.Inspect("the node's snapshot", file)
	if c.words[0] == "-" {
		if err == nil { // or else the node is newer than this hb
			warnOfPartial(c, s)
		}
		_, err := c.stdout.Write(file)
		return err
	}
	if err != nil {
		return err
	}
	warnOfPartial(c, s)
	if err := keepBetterSnapshot(c, c.words[0], s); err != nil {
		return err
	}
	if err := replaceFile(c.words[0], file); err != nil {
		return err
	}
	s.Where = c.words[0]
	return printSnapshot(c, s)
}

// warnOfPartial warns if a snapshot lacks records.
func warnOfPartial(c *call, s *recovery.Snapshot) {
	hint := "everything else is in it, and it can be restored"
	if s.Older.Fetching {
		hint = "save on another member, or again when all members are up; hb forget removes one that is gone for good"
	}
	if lacks := s.Lacks(); lacks != "" {
		c.warn("the snapshot is partial: it lacks "+lacks, hint)
	}
}

// keepBetterSnapshot copies the snapshot in a file that next is about to replace, if it may have
// records that next lacks.
func keepBetterSnapshot(c *call, name string, next *recovery.Snapshot) error {
	if info, err := os.Stat(name); next.Lacks() == "" || err != nil || !info.Mode().IsRegular() {
		return nil
	}
	file, err := readSnapshotFile(name)
	if err != nil {
		return fileFault(name, err)
	}
	old, err := recovery.Inspect(name, file)
	switch {
	case errors.Is(err, core.CodeError(core.CodeBadInput)): // it is no backup
		return nil
	case err != nil || !next.LacksMoreThan(old):
		return err
	}
	var kept string
	for n := 1; err == nil; n++ { // until a name is free
		kept = fmt.Sprintf("%s.before-%d", name, n)
		_, err = os.Lstat(kept)
	}
	if err := replaceFile(kept, file); err != nil {
		return err
	}
	fmt.Fprintf(c.stderr, "hb: the earlier snapshot may have records that the new one lacks, and is kept as %s\n", render.Safe(kept))
	return nil
}

// replaceFile writes a file that is there as a whole or not at all.
func replaceFile(name string, content []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".part-")
	if err != nil {
		return fileFault(name, err)
	}
	defer os.Remove(f.Name()) // there only if something failed
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return fileFault(name, err)
	}
	return nil
}

// fileFault is the fault of a file that people named.
func fileFault(name string, err error) error {
	var path *fs.PathError
	if errors.As(err, &path) {
		err = path.Err
	}
	var big *textfile.TooBig
	switch {
	case errors.As(err, &big):
		return core.Faultf(core.CodeBadInput, "%s: %v", name, err)
	case errors.Is(err, fs.ErrNotExist):
		return core.Faultf(core.CodeUnheard, "%s: %v", name, err)
	case errors.Is(err, fs.ErrPermission):
		return core.Faultf(core.CodeDenied, "%s: %v", name, err)
	}
	return core.Faultf(core.CodeIO, "%s: %v", name, err)
}

// maxSnapshot bounds what is read as a snapshot: a log that means more would fit into no
// member's memory.
const maxSnapshot = 1 << 30

func readSnapshot(c *call) (*recovery.Snapshot, error) {
	if len(c.words) == 0 {
		return nil, usage("%s needs a file", c.name())
	}
	file, err := readSnapshotFile(c.words[0])
	if err != nil {
		return nil, fileFault(c.words[0], err)
	}
	return recovery.Inspect(c.words[0], file)
}

// readSnapshotFile reads a snapshot. A pipe or device may never end, so if it does not start
// like a snapshot, only its first bytes are returned.
func readSnapshotFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return textfile.Read(path, maxSnapshot)
	}
	r := bufio.NewReader(f)
	head, err := r.Peek(r.Size())
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case !wire.BeginsAsSnapshot(head):
		return head, nil
	}
	return textfile.ReadFrom(r, maxSnapshot)
}

func runSnapshotInspect(c *call) error {
	s, err := readSnapshot(c)
	if err != nil {
		return err
	}
	if c.form == "plain" { // it has no column for that
		warnOfPartial(c, s)
	}
	return printSnapshot(c, s)
}

// snapshotDoc is the shape hb.snapshot/1.
type snapshotDoc struct {
	Schema      string     `json:"schema"`
	File        string     `json:"file"`
	Size        int        `json:"size_bytes"`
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
}

func docOf(s *recovery.Snapshot) snapshotDoc {
	doc := snapshotDoc{
		Schema: "hb.snapshot/1", File: s.Where, Size: s.Size, Cluster: s.Ledger.Cluster().String(), ClusterName: s.Ledger.Name(),
		Epoch: s.Ledger.Epoch().String(), Index: strconv.FormatUint(s.Index, 10), Term: strconv.FormatUint(s.Term, 10),
		Tasks: s.Records(), Open: s.Ledger.Open(), Voters: []string{}, Lacks: knownText(s.Lacks()),
	}
	if wall := s.Ledger.Wall(); wall != 0 {
		at := time.Unix(0, wall).UTC()
		doc.Written = &at
	}
	for _, v := range s.Voters {
		doc.Voters = append(doc.Voters, v.Name)
	}
	for _, m := range s.Ledger.Members() {
		if m.State != ledger.Left {
			doc.Members++
		}
	}
	return doc
}

func printSnapshot(c *call, s *recovery.Snapshot) error {
	doc := docOf(s)
	written := ""
	if doc.Written != nil {
		written = doc.Written.Format(time.RFC3339)
	}
	if c.form == "table" {
		state := "whole"
		if doc.Lacks != nil {
			state = "partial: it lacks " + *doc.Lacks
		}
		return render.Pairs(c.stdout, [][2]string{
			{"file", fmt.Sprintf("%s, %d bytes, %s", doc.File, doc.Size, state)},
			{"cluster", fmt.Sprintf("%s (%s), epoch %s", doc.ClusterName, doc.Cluster, doc.Epoch)},
			{"log", fmt.Sprintf("up to entry %s of term %s, written %s", doc.Index, doc.Term, written)},
			{"voters", strings.Join(doc.Voters, ", ")},
			{"members", strconv.Itoa(doc.Members)},
			{"tasks", fmt.Sprintf("%d, of which %d have not ended", doc.Tasks, doc.Open)},
		}, c.width(), c.color())
	}
	return c.print(doc, []any{doc}, &render.Table{Rows: [][]string{{
		doc.File, doc.Cluster, doc.ClusterName, doc.Epoch, doc.Index, doc.Term, written, strings.Join(doc.Voters, ","),
		strconv.Itoa(doc.Members), strconv.Itoa(doc.Tasks), strconv.Itoa(doc.Open),
	}}})
}

func runSnapshotRestore(c *call) error {
	s, err := readSnapshot(c)
	if err != nil {
		return err
	}
	dir, err := c.dataDir()
	if err != nil {
		return err
	}
	now := time.Now()
	review := s.Review(now)
	if err := printParagraphs(c.stderr, append(s.Words(now), c.pausedParagraph()...)); err != nil {
		return err
	}
	warnOfTakeover(c, dir)
	what := fmt.Sprintf("%s becomes the only voter's directory of cluster %s, as of entry %d: everything after it is gone.", dir, s.Ledger.Name(), s.Index)
	if err := c.confirm(what); err != nil {
		return err
	}
	files, err := store.OS(dir)
	if err != nil {
		return err
	}
	began := false
	s.Authority = c.succession(dir, &began)
	if c.Bool("paused") {
		s.Ledger.Pause()
	}
	done, err := s.Restore(files, now, newRand())
	if err != nil {
		return err
	}
	return c.recovered(dir, done.Kept, done.Epoch, done.Index, began, review)
}

// recovered makes a recovered data directory this machine's, and tells what became of it.
func (c *call) recovered(dir, kept string, epoch core.Epoch, index uint64, began bool, review recovery.Review) error {
	takeOverKeys(c, dir)
	if c.isJSON() {
		return render.JSON(c.stdout, struct {
			Schema       string  `json:"schema"`
			Data         string  `json:"data"`
			Kept         *string `json:"kept"`
			Epoch        string  `json:"epoch"`
			Index        string  `json:"index"`
			NewAuthority bool    `json:"new_authority"`
			reviewDoc
		}{"hb.recovered/1", dir, knownText(kept), epoch.String(), strconv.FormatUint(index, 10), began, reviewDocOf(review)})
	}
	_, err := fmt.Fprintf(c.stdout, "%s is of epoch %s, which begins at entry %d; start its node\n", render.Safe(dir), epoch, index)
	if err == nil && kept != "" {
		_, err = fmt.Fprintf(c.stdout, "what it held is in %s\n", render.Safe(kept))
	}
	if err == nil && began {
		_, err = fmt.Fprint(c.stdout, "the cluster has a new authority: every other machine joins again (hb token create here, hb join TOKEN there, with --replace on a new machine that gets the name of an old one)\n")
	}
	return err
}

func knownText(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// dataDir is the data directory of the node that is meant: --data, the
// configuration's, or the user's default.
func (c *call) dataDir() (string, error) {
	if dir := c.String("data"); dir != "" {
		return filepath.Abs(dir)
	}
	conf, err := c.loadConfig()
	if err != nil {
		return "", err
	}
	if conf.Node.Data != "" {
		return conf.Node.Data, nil
	}
	return config.DefaultData(os.Getuid(), os.Getenv), nil
}

// newRand is a generator that nobody else has the seed of.
func newRand() *mrand.Rand {
	var seed [16]byte
	rand.Read(seed[:])
	return mrand.New(mrand.NewPCG(binary.LittleEndian.Uint64(seed[:8]), binary.LittleEndian.Uint64(seed[8:])))
}
