package commands

import (
	"fmt"
	"strings"

	"hb/core/problems"
)

const problemsIntroduction = `hb-problems 7 "" hb "hb manual"
==================================================

# NAME
hb-problems - what can be wrong with a cluster, and what to do

# DESCRIPTION
Each node has one list of problems. A problem has a code that never changes, a severity, a subject, a start, a cause and remedies. **hb status** shows all of that:

    warning  dead: c (since 2026-03-02 03:04:05) [member-dead]
      why    its node was shut down; 2 of 3 voters work: if one more fails, the cluster stops
      to do  start its node, on c: systemctl start hb.service

The likeliest remedy comes first. What follows its first colon is a command. The start is the cluster's record of it, or else when this node first saw the problem since it started.

A problem is **critical** if the cluster or a service has stopped, and otherwise a **warning**. A **note** harms nothing yet.

One cause gives one problem: a firewall that breaks a member's links, so that it gets no tasks, is one member-cut. The API lists what follows from it under consequences, and the figures of hb check count those, too. For people, more than three problems of a kind share a line.

# WHERE THE LIST APPEARS
**hb status**, **hb members**, **hb top**, **hb web**
:   show it as it is now. The JSON of status and top has it in problems. It changes no exit code.

**hb check**
:   exits with the worst severity. A problem with a figure follows that figure's ranges. **--warning** *CODE*= switches a warning off, together with those of the same figure; its consequences then warn by their own figures. **--warning** *CODE*=0 warns of a note.

**hb doctor**
:   adds what needs a look at the machine and its network. The code is the finding's ID. For the sake of scripts, it lists member-dead and member-unfit even where no-quorum or disk-full explains them.

**GET /v1/problems**
:   returns it; see **hb-api**(7).

the metrics
:   count it, in hb\_problems{code} and hb\_problems\_by\_severity{severity}.

the journal
:   gets a line "problem *CODE*: ..." when a problem begins, and "resolved *CODE*: ..." when it ends. **systemctl status hb** shows the worst one.

For the metrics and the journal, a node judges every 5 s, and up to every 15 s if there are many members, schedules or waiting tasks. A problem of the cluster is logged once two rounds in a row have seen it. With more than 16 members, only voters look at single tasks in these rounds.

For a node before hb 0.5, the commands make the list themselves. It then lacks the problems of configuration, disk speed and processor time.

`

// problemsPage returns hb-problems(7) in md2man's dialect.
func problemsPage() string {
	var b strings.Builder
	b.WriteString(problemsIntroduction)
	for scope, heading := range []string{
		problems.Cluster: "PROBLEMS OF THE CLUSTER\nEvery member shows them, as far as it can tell.",
		problems.Local:   "PROBLEMS OF ONE NODE\nOnly that node shows them, so monitor every member.",
		problems.Job:     "PROBLEMS OF JOBS\nThey do not change HEALTH, and are notes in hb doctor. Tasks, schedules and locks are judged only while there is a leader.",
		problems.Advice:  "ADVICE\nhb doctor warns of these notes. The journal, hb top and the line of hb check omit them; hb members shows only suspects.",
	} {
		fmt.Fprintf(&b, "# %s\n\n", heading)
		for _, k := range problems.Kinds {
			if k.Scope == problems.Scope(scope) {
				severity := strings.TrimSuffix(string(k.Severity)+"; figure "+k.Figure, "; figure ")
				fmt.Fprintf(&b, "**%s** (%s)\n:   %s To do: %s.\n\n", k.Code, severity, marked(k.Meaning), marked(k.Remedy))
			}
		}
	}
	return b.String() + "# SEE ALSO\n**hb-status**(1), **hb-check**(1), **hb-doctor**(1), **hb-operations**(7)\n"
}
