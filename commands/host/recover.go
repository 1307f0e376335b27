package host

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core"
	"hb/core/consensus/recovery"
	"hb/core/consensus/store"
)

// RecoverCommand returns the command hb recover.
func RecoverCommand() *cli.Command {
	return &cli.Command{
		Name:      "recover",
		Usage:     "restore a cluster that has lost most of its voters for good",
		ArgsUsage: "[DIR...]",
		Description: `Makes this node the only voter of its cluster, so that it can lead again. The
node must be stopped. Use this only if most voters can never come back: if they
can, start them, and nothing is lost.

hb recover first prints what it will do and what may be lost; with --dry-run it
stops there. It then asks for confirmation on a terminal; elsewhere it needs
--yes.

    hb recover --dry-run

To lose as little as possible, start from the most recent log: pass the data
directories of other survivors, or copies of them, as arguments. hb recover
compares the logs by the term and index of their last entry, names the most
recent one and uses it. The logs of members that never voted count too. Without
copies, run hb recover --dry-run on each machine and compare the numbers.

hb recover refuses to run if you give it the directories of a majority of the
voters (--force overrides this), or if a node runs on one of the directories.

It changes nothing if the node is already the only voter, as in a cluster of one
or two machines. If such a voter's disk was put back to an earlier copy, run hb
recover --force before you start it, so that fencing tokens keep rising and no
task with --once runs twice.

Tasks that have not ended in that log may have run. Those with --once end as
unknown, unless their time is still to come, and schedules with --once skip the
times that they have missed. hb recover lists them, and what will run again.

` + pausedHelp + `

The cluster keeps its identity and starts a new epoch. Its log skips an entry
for each millisecond since the last one, and more, so that fencing tokens keep
rising; set this machine's clock first. It refuses the other members of the old
epoch, because their logs may differ. Stop each of them, run this there, and
start it again:

    hb recover --rejoin --yes

This moves the old log to aside-N in the data directory. The node joins under
its old ID, through a member that [cluster] seeds in its hb.toml (or --seed)
names, or one that it finds.

Certificates: only voters hold the key of the cluster's certificate authority.
If this node did not vote, hb recover creates a new authority, and all older
certificates and tokens are void. On each other survivor, run hb join with a
token from hb token create here, instead of hb recover --rejoin; they keep their
IDs, tasks and tags.

--new-authority replaces the authority on purpose: use it if no member holds the
key any more (hb check reports this) or if someone may have read a voter's disk.
Stop all other members first. Forgotten members stay out.

--before is for a cluster whose nodes have stopped because a bug keeps hb from
applying a log entry. Their message names the entry. Try another version of hb
first, which loses nothing. Otherwise stop all members, and run this on one
voter, which may be the only one:

    hb recover --before 4711

It gives up that entry and all later ones, and lists them. Machines that were
forgotten in them are members again, and revoked tokens are valid again; it
prints the commands that remove them. The old log is kept. The cluster starts
paused, and events start no tasks either, so that you can remove the cause
before hb resume --cluster. The other members then rejoin as above, and need hb
0.7 or later. Without --before, hb recover refuses such a log. See
hb-operations(7).

--same-machine is for a node that takes its machine for a copy (see hb help
node). It records that this machine is the old one, changes no log and asks no
question; a node that waits goes on by itself. The old machine must never run hb
again. A recovery, or hb snapshot restore, records the same.`,
		Flags: call.GroupFlags([][2]string{
			{"How to recover", "before paused new-authority force"},
			{"Instead of a recovery", "rejoin same-machine"},
			{"In all cases", "data dry-run yes"},
		}, []cli.Flag{
			&cli.StringFlag{Name: "data", Usage: "use the data directory `DIR` of the node that is to lead (default: the one in hb.toml)"},
			&cli.BoolFlag{Name: "dry-run", Usage: "print what would be done, and change nothing"},
			&cli.BoolFlag{Name: "rejoin", Usage: "move the old log aside, so that this node can join the recovered cluster"},
			&cli.BoolFlag{Name: "same-machine", Usage: "only confirm that this is the old machine on new hardware, not a copy"},
			&cli.BoolFlag{Name: "new-authority", Usage: "create a new certificate authority: every other machine joins again with a token"},
			&cli.Uint64Flag{Name: "before", Usage: "give up the log entry `ENTRY`, which hb cannot apply, and all later ones"},
			pausedFlag(),
			&cli.BoolFlag{Name: "force", Usage: "recover even an only voter, or if the directories of a majority of the voters are given"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask for confirmation"},
		}),
		Action: call.PlainAction(-1, runRecover),
	}
}

func runRecover(c *call.Call) error {
	dir, err := c.DataDir()
	if err != nil {
		return err
	}
	if c.Bool("same-machine") {
		return runSameMachine(c, dir)
	}
	if c.Bool("rejoin") {
		warnOfCopy(c, dir)
		return runRejoin(c, dir)
	}
	all, err := inspectDirs(append([]string{dir}, c.Words...))
	if err != nil {
		return err
	}
	r := newRand()
	anew := c.Bool("new-authority")
	if anew && len(all[0].Ledger.Authority()) == 0 {
		return core.Faultf(core.CodeBadInput, "%s is of a cluster without credentials: it has no authority", dir)
	}
	var plan *recovery.Plan
	if c.IsSet("before") {
		plan, err = recovery.NewPlanBefore(all, c.Uint64("before"), time.Now(), r)
	} else {
		plan, err = recovery.NewPlan(all, anew || c.Bool("force"), time.Now(), r)
	}
	if err != nil {
		if c.Format == "table" && len(all) > 1 {
			_ = printSurvivors(c, all, nil) // why, in figures; the error itself follows
		}
		return printStack(c, err)
	}
	plan.Anew = anew
	if err := printPlan(c, plan, all); err != nil {
		return err
	}
	if plan.Needless != "" {
		warnOfCopy(c, dir)
		return nil
	}
	warnOfTakeover(c, dir)
	warnOfLostKey(c, dir, plan.From.Ledger, core.NodeID(plan.Own.Identity.Node))
	if c.Bool("dry-run") {
		return nil
	}
	what := fmt.Sprintf("%s becomes the only voter.", plan.Own.Name)
	if plan.Loss != nil {
		what += fmt.Sprintf(" Entries %d to %d are given up.", plan.Loss.First, plan.Loss.Last)
	}
	if err := c.Confirm(what); err != nil {
		return err
	}
	files, err := store.OS(dir)
	if err != nil {
		return err
	}
	began, review := false, plan.Review()
	repairs := plan.Repairs() // before Carry, which may change the authority
	plan.Authority = successionOf(c, dir, &began)
	if c.Bool("paused") {
		plan.From.Ledger.Pause()
	}
	if err := plan.KeepRecords(dir); err != nil {
		return err
	}
	kept, err := plan.Carry(files, r)
	if err != nil {
		return printStack(c, err)
	}
	if err := finishRecovery(c, dir, kept, plan.Epoch, plan.Index, began, review); err != nil {
		return err
	}
	if plan.Loss == nil {
		return nil
	}
	doctor.KeepEnd(dir, nil)
	return printNextSteps(c, repairs)
}

// inspectDirs reads data directories without changing them.
func inspectDirs(dirs []string) ([]*recovery.Survivor, error) {
	var all []*recovery.Survivor
	for _, dir := range dirs {
		if abs, err := filepath.Abs(dir); err == nil {
			dir = abs
		}
		files, err := store.ReadOnly(dir)
		if err != nil {
			return nil, err
		}
		s, err := recovery.Look(files)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

func runRejoin(c *call.Call, dir string) error {
	if c.Bool("paused") {
		return call.Usagef("--paused is for the node that is to lead, not for --rejoin")
	}
	if c.IsSet("before") {
		return call.Usagef("--before is for the node that is to lead, not for --rejoin")
	}
	if len(c.Words) > 0 {
		return call.Usagef("hb recover --rejoin takes no further directory: %q", c.Words[0])
	}
	all, err := inspectDirs([]string{dir})
	if err != nil {
		return err
	}
	s := all[0]
	what := fmt.Sprintf("The log of %s (%s), of epoch %v up to entry %d, is put aside.", s.Name, dir, s.Epoch(), s.Index)
	if c.Bool("dry-run") {
		_, err := fmt.Fprintln(c.Stdout, render.Safe(what))
		return err
	}
	if err := c.Confirm(what); err != nil {
		return err
	}
	files, err := store.OS(dir)
	if err != nil {
		return err
	}
	id, err := recovery.Rejoin(files, newRand())
	if err != nil {
		return err
	}
	doctor.KeepEnd(dir, nil)
	_, err = fmt.Fprintf(c.Stdout, "node %v may join anew: start it; its old log is in %s\nif nobody finds it: cluster.seeds in its hb.toml (or --seed) is to name a member\n",
		core.NodeID(id.Node), render.Safe(filepath.Join(dir, "aside-N")))
	return err
}

// rejoin puts the log of an older epoch in a data directory aside.
func rejoin(dir string) error {
	files, err := store.OS(dir)
	if err != nil {
		return err
	}
	_, err = recovery.Rejoin(files, newRand())
	return err
}

// survivorDoc describes one directory in the schema hb.recovery/1.
type survivorDoc struct {
	Data     string     `json:"data"`
	Node     string     `json:"node"`
	Name     string     `json:"name"`
	Voter    bool       `json:"voter"`
	Epoch    string     `json:"epoch"`
	Term     string     `json:"term"`
	Index    string     `json:"index"`
	Commit   string     `json:"commit"`
	Written  *time.Time `json:"written"`
	Furthest bool       `json:"furthest"`
	Remarks  []string   `json:"remarks"`
}

func survivorOf(s, furthest *recovery.Survivor) survivorDoc {
	doc := survivorDoc{
		Data: s.Where, Node: core.NodeID(s.Identity.Node).String(), Name: s.Name, Voter: s.Votes(), Epoch: s.Epoch().String(),
		Term: strconv.FormatUint(s.Term, 10), Index: strconv.FormatUint(s.Index, 10), Commit: strconv.FormatUint(s.Commit, 10),
		Furthest: s == furthest, Remarks: append([]string{}, s.Remarks...),
	}
	if s.Written != 0 {
		at := time.Unix(0, s.Written).UTC()
		doc.Written = &at
	}
	return doc
}

// printPlan prints the compared directories and, in a table, the conclusion.
func printPlan(c *call.Call, p *recovery.Plan, all []*recovery.Survivor) error {
	words := p.Words(time.Now())
	if p.Needless == "" && p.Loss == nil {
		words = append(words, pausedParagraph(c)...)
	}
	if c.IsJSON() {
		doc := struct {
			Schema    string        `json:"schema"`
			Needed    bool          `json:"needed"`
			Epoch     *string       `json:"epoch"`
			Index     *string       `json:"index"`
			Survivors []survivorDoc `json:"survivors"`
			Words     []string      `json:"words"`
			GivenUp   *lossDoc      `json:"given_up,omitempty"`
		}{Schema: "hb.recovery/1", Needed: p.Needless == "", Words: words, GivenUp: lossDocOf(p)}
		if doc.Needed {
			doc.Epoch, doc.Index = knownText(strconv.FormatUint(p.Epoch.Number(), 10)), knownText(strconv.FormatUint(p.Index, 10))
		}
		for _, s := range all {
			doc.Survivors = append(doc.Survivors, survivorOf(s, p.From))
		}
		return render.JSON(c.Stdout, doc)
	}
	if err := printSurvivors(c, all, p.From); err != nil {
		return err
	}
	for _, s := range p.Older {
		words = append([]string{fmt.Sprintf("%s is of an older epoch, %v: not compared.", s.Where, s.Epoch())}, words...)
	}
	for _, w := range words {
		if _, err := fmt.Fprintf(c.Stdout, "\n%s\n", foldLines(render.Safe(w), 80)); err != nil {
			return err
		}
	}
	if c.Bool("dry-run") && len(p.Repairs()) > 0 { // a recovery prints them last
		if _, err := fmt.Fprintf(c.Stdout, "\n%s", repairsText(p.Repairs())); err != nil {
			return err
		}
	}
	if p.Needless == "" {
		_, err := fmt.Fprintln(c.Stdout)
		return err
	}
	return nil
}

func printSurvivors(c *call.Call, all []*recovery.Survivor, furthest *recovery.Survivor) error {
	t := &render.Table{Header: []string{"NODE", "VOTER", "EPOCH", "TERM", "ENTRY", "AGREED", "WRITTEN", "FURTHEST", "DATA"}, Shrink: []int{8}}
	for _, s := range all {
		doc := survivorOf(s, furthest)
		written, voter, far := "", "no", ""
		if doc.Written != nil {
			written = doc.Written.Format(time.RFC3339)
		}
		if doc.Voter {
			voter = "yes"
		}
		if doc.Furthest {
			far = "yes"
		}
		t.Rows = append(t.Rows, []string{doc.Name, voter, doc.Epoch, doc.Term, doc.Index, doc.Commit, written, far, doc.Data})
		if c.Format == "table" {
			for _, remark := range s.Remarks {
				fmt.Fprintf(c.Stderr, "%s: %s\n", render.Safe(s.Name), render.Safe(remark))
			}
		}
	}
	return c.Print(nil, nil, t)
}

// foldLines breaks a paragraph into lines of limited length.
func foldLines(text string, width int) string {
	var b strings.Builder
	line := 0
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == 0:
		case line+1+len(word) > width:
			b.WriteByte('\n')
			line = 0
		default:
			b.WriteByte(' ')
			line++
		}
		b.WriteString(word)
		line += len(word)
	}
	return b.String()
}
