package host

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/consensus/recovery"
)

// lossDoc is what hb recover --before gives up, in the schema hb.recovery/1.
type lossDoc struct {
	First      string           `json:"first"`
	Last       string           `json:"last"`
	Commands   []lostCommandDoc `json:"commands"`
	Unreadable int              `json:"unreadable_entries"`
	Removed    []machineDoc     `json:"machines_back"`
	Joined     []machineDoc     `json:"machines_lost"`
	Tokens     []string         `json:"tokens_back"` // always empty, because the recovery revokes all tokens
	Repairs    []string         `json:"run_afterwards"`
}

type lostCommandDoc struct {
	Index string `json:"index"`
	Kind  string `json:"kind"`
	Text  string `json:"text"`
}

type machineDoc struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// lossDocOf returns nil for a plan that gives up no entries.
func lossDocOf(p *recovery.Plan) *lossDoc {
	l := p.Loss
	if l == nil {
		return nil
	}
	doc := &lossDoc{
		First:      strconv.FormatUint(l.First, 10),
		Last:       strconv.FormatUint(l.Last, 10),
		Commands:   []lostCommandDoc{},
		Unreadable: l.Unreadable,
		Removed:    machineDocs(l.Removed),
		Joined:     machineDocs(l.Joined),
		Tokens:     []string{},
		Repairs:    append([]string{}, p.Repairs()...),
	}
	for _, c := range l.Commands {
		doc.Commands = append(doc.Commands, lostCommandDoc{Index: strconv.FormatUint(c.Index, 10), Kind: c.Kind, Text: c.Text})
	}
	return doc
}

func machineDocs(machines []recovery.Machine) []machineDoc {
	docs := []machineDoc{}
	for _, m := range machines {
		docs = append(docs, machineDoc{ID: m.ID.String(), Name: m.Name})
	}
	return docs
}

// repairsText lists the commands of Plan.Repairs, one on each line. It returns "" if there are none.
func repairsText(repairs []string) string {
	if len(repairs) == 0 {
		return ""
	}
	return "As soon as the node runs, type:\n    " + strings.Join(repairs, "\n    ") + "\n"
}

// printNextSteps ends the output of hb recover --before.
func printNextSteps(c *call.Call, repairs []string) error {
	if c.IsJSON() {
		return nil // the plan has them
	}
	_, err := fmt.Fprintf(c.Stdout, "the cluster is paused: remove the cause, and then type hb resume --cluster\n%s", repairsText(repairs))
	return err
}

// printStack prints the stack trace if err reports a panic. It returns the error to exit with.
func printStack(c *call.Call, err error) error {
	var bug *recovery.PanicError
	if !errors.As(err, &bug) {
		return err
	}
	fmt.Fprintf(c.Stderr, "hb: this is a bug in hb; please report it with this stack trace:\n%s\n", bug.Stack)
	return bug.Fault
}

// explainNoPlan prints the compared logs, where they help, and returns the error to exit with. A dry
// run shows them even if an entry cannot be applied, because the operator must compare them.
func explainNoPlan(c *call.Call, all []*recovery.Survivor, err error) error {
	bug, isBug := errors.AsType[*recovery.PanicError](err)
	if !isBug || !c.Bool("dry-run") {
		if c.Format == "table" && len(all) > 1 {
			_ = printSurvivors(c, all, nil) // the error itself follows
		}
		return printStack(c, err)
	}
	furthest := recovery.Furthest(all)
	if !c.IsJSON() {
		return cmp.Or(printSurvivors(c, all, furthest), error(bug.Fault))
	}
	doc := recoveryDoc{Schema: "hb.recovery/1", Needed: true, Words: []string{bug.Fault.Message}}
	for _, s := range all {
		doc.Survivors = append(doc.Survivors, survivorOf(s, furthest))
	}
	return cmp.Or(render.JSON(c.Stdout, doc), error(bug.Fault))
}

// withKeptLogs adds the logs that earlier recoveries have kept in the survivors' directories, if the
// present ones do not reach back to an entry.
func withKeptLogs(c *call.Call, all []*recovery.Survivor, index uint64) []*recovery.Survivor {
	newest := recovery.Furthest(all)
	if index > newest.Snapshot {
		return all
	}
	for _, s := range slices.Clone(all) {
		entries, _ := os.ReadDir(s.Where) // it has just been read
		for _, e := range entries {
			dir := filepath.Join(s.Where, e.Name())
			if !isKeptLog(e.Name()) || slices.ContainsFunc(all, func(s *recovery.Survivor) bool { return s.Where == dir }) {
				continue
			}
			kept, err := inspectDirs([]string{dir})
			if err != nil {
				c.Console().Notef("hb: cannot use the earlier log in %s: %v", dir, err)
			} else if kept[0].Cluster() == newest.Cluster() && kept[0].Epoch().Number() < newest.Epoch().Number() {
				all = append(all, kept[0])
			}
		}
	}
	return all
}

// isKeptLog reports whether a name in a data directory is like before-1 or aside-1.
func isKeptLog(name string) bool {
	stem, number, _ := strings.Cut(name, "-")
	_, err := strconv.Atoi(number)
	return err == nil && (stem == "before" || stem == "aside")
}

// nextAside returns the directory to which the store will next move the log of a data directory.
func nextAside(dir string) string {
	for n := 1; ; n++ {
		aside := filepath.Join(dir, fmt.Sprint("aside-", n))
		if _, err := os.Lstat(aside); err != nil {
			return aside
		}
	}
}
