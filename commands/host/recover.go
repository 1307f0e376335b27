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
		Name:        "recover",
		Usage:       "restore a cluster that has lost most of its voters for good",
		ArgsUsage:   "[DIR...]",
		Description: recoverHelp,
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
			&cli.BoolFlag{Name: "force", Usage: "recover even if this node is the single voter, or if you give the directories of a majority of the voters"},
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
		warnOfClone(c, dir)
		return runRejoin(c, dir)
	}
	all, err := inspectDirs(append([]string{dir}, c.Words...))
	if err != nil {
		return err
	}
	r := newRand()
	anew := c.Bool("new-authority")
	if anew && len(all[0].Ledger.Authority().Certificate()) == 0 {
		return core.Faultf(core.CodeBadInput, "%s is of a cluster without credentials: it has no authority", dir)
	}
	var plan *recovery.Plan
	if c.IsSet("before") {
		all = withKeptLogs(c, all, c.Uint64("before"))
		plan, err = recovery.NewPlanBefore(all, c.Uint64("before"), time.Now(), r)
	} else {
		plan, err = recovery.NewPlan(all, anew || c.Bool("force"), time.Now(), r)
	}
	if err != nil {
		return explainNoPlan(c, all, err)
	}
	if plan.Loss != nil && plan.Loss.Authority && !anew {
		return core.Faultf(core.CodeBadInput, "the certificate authority was replaced after entry %d, and the old one must not come back", plan.Loss.First).
			WithHint("add --new-authority")
	}
	plan.Anew = anew
	if err := printPlan(c, plan, all); err != nil {
		return err
	}
	if plan.Needless != "" {
		warnOfClone(c, dir)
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
	if err != nil && awaitsRejoin(dir) {
		return core.Faultf(core.CodeBadInput, "%v", err).WithHint("its log is aside already, so nothing is left to do: start the node")
	}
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
	aside := nextAside(dir)
	id, err := recovery.Rejoin(files, newRand())
	if err != nil {
		return err
	}
	doctor.KeepEnd(dir, nil)
	_, err = fmt.Fprintf(c.Stdout, "node %v may join anew: start it; its old log is in %s\nif nobody finds it: cluster.seeds in its hb.toml (or --seed) is to name a member\n",
		core.NodeID(id.Node), render.Safe(aside))
	return err
}

// awaitsRejoin reports whether a data directory has had no log since an earlier --rejoin, as when the
// recovered cluster has stopped again at once.
func awaitsRejoin(dir string) bool {
	files, err := store.ReadOnly(dir)
	if err != nil || !store.IsAside(dir) {
		return false
	}
	files, err = store.Copy(files)
	if err != nil {
		return false
	}
	st, found, err := store.Open(files)
	if err != nil {
		return false
	}
	_ = st.Close() // it is a copy in memory
	return found.Identity != nil && found.Identity.Worker == nil && len(found.Identity.Cluster) == 0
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

// recoveryDoc is the schema hb.recovery/1.
type recoveryDoc struct {
	Schema    string        `json:"schema"`
	Needed    bool          `json:"needed"`
	Epoch     *string       `json:"epoch"`
	Index     *string       `json:"index"`
	Survivors []survivorDoc `json:"survivors"`
	Words     []string      `json:"words"`
	GivenUp   *lossDoc      `json:"given_up,omitempty"`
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
		doc := recoveryDoc{Schema: "hb.recovery/1", Needed: p.Needless == "", Words: words, GivenUp: lossDocOf(p)}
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
	t := &render.Table{Header: []string{"NODE", "VOTER", "EPOCH", "TERM", "ENTRY", "AGREED", "WRITTEN", "FURTHEST", "DATA"}, Shrink: []string{"DATA"}}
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
