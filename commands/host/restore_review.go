package host

import (
	"cmp"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/wire"
)

// reviewDoc is what a restore or a recovery does with work and join tokens, in the shape hb.recovered/1.
// Tasks are listed by ID, schedules by name.
type reviewDoc struct {
	Run       []string `json:"tasks_to_run"`
	Unknown   []string `json:"tasks_unknown"`
	Cancelled []string `json:"tasks_cancelled"`
	CatchUp   []string `json:"schedules_catching_up"`
	Skip      []string `json:"schedules_skipping"`
	Revoked   []string `json:"tokens_revoked"`
	Pools     []string `json:"pools_needing_token"`
}

func reviewDocOf(r recovery.Review) reviewDoc {
	ids := func(tasks []*wire.Task) []string {
		list := []string{}
		for _, t := range tasks {
			list = append(list, ledger.Name(t))
		}
		return list
	}
	revocation := cmp.Or(r.Revocation, &recovery.Revocation{})
	return reviewDoc{
		Run: ids(r.Run), Unknown: ids(r.Unknown), Cancelled: ids(r.Dependent),
		CatchUp: append([]string{}, r.CatchUp...), Skip: append([]string{}, r.Skip...),
		Revoked: append([]string{}, revocation.Tokens...), Pools: append([]string{}, revocation.Pools...),
	}
}

// printParagraphs prints each paragraph folded, with an empty line after it.
func printParagraphs(w io.Writer, paragraphs []string) error {
	for _, p := range paragraphs {
		if _, err := fmt.Fprintf(w, "%s\n\n", foldLines(render.Safe(p), 80)); err != nil {
			return err
		}
	}
	return nil
}

func pausedFlag() cli.Flag {
	return &cli.BoolFlag{Name: "paused", Usage: "start no task and fire no schedule until hb resume --cluster"}
}

const pausedHelp = `With --paused, the cluster starts no task, accepts no new task and runs no
schedule until you type hb resume --cluster. Meanwhile you can cancel tasks and
pause schedules.`

// pausedParagraph reminds of the pause, if it was asked for.
func pausedParagraph(c *call.Call) []string {
	if !c.Bool("paused") {
		return nil
	}
	return []string{"Paused: no task starts and no schedule fires until hb resume --cluster."}
}
