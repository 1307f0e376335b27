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
Each node has one list of problems. A problem has a code that never changes, a severity, a subject, a start time, a cause and remedies. **hb status** shows all of that:

    warning  dead: c (since 2026-03-02 03:04:05) [member-dead]
      why    its node was shut down; 2 of 3 voters work: if one more fails, the cluster stops
      to do  start its node, on c: systemctl start hb.service

The remedy that is most likely to help comes first. If a remedy has a colon, the
text after the first colon is a command that you can paste. The time after
"since" is when the problem began. If the cluster has not recorded that time, hb
shows when this node first noticed the problem; a restart of the node resets it.

A problem is **critical** if the cluster or a service has stopped. It is a **note** if it does no harm yet. All other problems are **warnings**.

hb reports each cause once, and does not report its consequences as further
problems. For example, if a firewall breaks a member's links and the member
therefore gets no tasks, hb shows only the problem member-cut. The consequences
still appear in the API, under the key "consequences", and they still count in
the figures of **hb check**. If there are more than three problems of one kind,
hb status and similar commands print them as one line.

# WHERE THE LIST APPEARS
**hb status**, **hb members**, **hb top**, **hb web**
:   show the current list. In the JSON of hb status and hb top, it is under the key "problems". The list does not change the exit code of these commands.

**hb check**
:   exits with the code for the worst severity in the list. Some problems count in a figure, which their entries below name; for example, member-dead counts in the figure "dead". For these problems, the ranges that you set for the figure decide the severity. To silence a problem, give **--warning** *CODE*= with nothing after the equals sign. This silences all problems with the same figure, but a consequence with a different figure can still cause a warning. To get a warning for a problem that is only a note, give **--warning** *CODE*=0.

**hb doctor**
:   shows the list, and adds what it finds by examining the machine and its network. It prints each problem as a finding, with the problem's code as the finding's ID. Unlike hb status, it also lists two consequences: member-dead along with no-quorum, and member-unfit along with disk-full.

**GET /v1/problems**
:   returns the list; see **hb-api**(7).

the metrics
:   count the problems, in hb\_problems{code} and hb\_problems\_by\_severity{severity}.

the journal
:   gets a line "problem *CODE*: ..." when a problem begins, and "resolved *CODE*: ..." when it ends. **systemctl status hb** shows the worst problem.

For the metrics and the journal, a node looks for problems every 5 s. If there
are many members, schedules or waiting tasks, it looks less often, but at least
every 15 s. A problem that is listed under PROBLEMS OF THE CLUSTER goes into the
journal only when two checks in a row have found it. With more than 16 members,
only the voters check individual tasks.

If the node is older than hb 0.5, the list omits problems with the configuration, slow disks and a lack of processor time.

`

// problemsPage returns hb-problems(7) in md2man's dialect.
func problemsPage() string {
	var b strings.Builder
	b.WriteString(problemsIntroduction)
	for scope, heading := range []string{
		problems.Cluster: "PROBLEMS OF THE CLUSTER\nEvery member shows these problems, as far as it knows of them.",
		problems.Local:   "PROBLEMS OF ONE NODE\nOnly the affected node shows these problems, so monitor every member.",
		problems.Job:     "PROBLEMS OF JOBS\nThese problems do not affect the HEALTH in hb status, and hb doctor shows them as notes. Tasks, schedules and locks are checked only while the cluster has a leader.",
		problems.Advice:  "ADVICE\nThese problems are notes, but hb doctor shows them as warnings. They do not appear in the journal, in hb top or in the summary line of hb check. Of these problems, hb members shows only member-suspect.",
	} {
		fmt.Fprintf(&b, "# %s\n\n", heading)
		for _, k := range problems.Kinds {
			if k.Scope == problems.Scope(scope) {
				severity := strings.TrimSuffix(string(k.Severity)+"; figure "+k.Figure, "; figure ")
				if k.Code == "member-fails" { // a warning is the exception
					severity = "note or " + severity
				}
				fmt.Fprintf(&b, "**%s** (%s)\n:   %s To do: %s.\n\n", k.Code, severity, marked(k.Meaning), marked(k.Remedy))
			}
		}
	}
	return b.String() + "# SEE ALSO\n**hb-status**(1), **hb-check**(1), **hb-doctor**(1), **hb-operations**(7)\n"
}
