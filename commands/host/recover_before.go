package host

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"hb/commands/call"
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
	Tokens     []string         `json:"tokens_back"`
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
		Tokens:     append([]string{}, l.Tokens...),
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
