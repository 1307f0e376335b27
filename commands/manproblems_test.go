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
therefore gets no tasks, hb shows only the problem member-cut. The API lists the
resulting problems under the key "consequences", and the figures of **hb check**
count them, too. If there are more than three problems of one kind, hb status
and similar commands print them as one line.

# WHERE THE LIST APPEARS
**hb status**, **hb members**, **hb top**, **hb web**
:   show the current list. In the JSON of hb status and hb top, it is under the key "problems". The list does not change the exit code of these commands.

**hb check**
:   exits with the code for the worst severity in the list. hb check counts some problems in a figure. For example, the figure "dead" counts member-dead; the entries below name each problem's figure. For these problems, the thresholds that you set for the figure decide the severity. To silence a problem, give **--warning** *CODE*= with nothing after the equals sign. This also silences all other problems with the same figure. It does not silence the problem's consequences if they count in another figure. To get a warning for a problem that is only a note, give **--warning** *CODE*=0.

**hb doctor**
:   shows the list, and adds what it finds by examining the machine and its network. It prints each problem as a finding, with the problem's code as the finding's ID. hb doctor lists member-dead and member-unfit even if they are consequences of no-quorum or disk-full, because scripts may look for them.

**GET /v1/problems**
:   returns the list; see **hb-api**(7).

the metrics
:   count the problems, in hb\_problems{code} and hb\_problems\_by\_severity{severity}.

the journal
:   gets a line "problem *CODE*: ..." when a problem begins, and "resolved *CODE*: ..." when it ends. **systemctl status hb** shows the worst problem.

For the metrics and the journal, a node looks for problems every 5 s. If there
are many members, schedules or waiting tasks, it looks less often, but at least
every 15 s. A problem that is listed under PROBLEMS OF THE CLUSTER goes into the
journal only when two checks in a row have found it. In a cluster of more than
16 members, only the voters include individual tasks in these periodic checks.

A node that is older than hb 0.5 keeps no list, so commands such as hb status compile one themselves. That list lacks problems with the configuration, the disk's speed and processor time.

`

// problemsPage returns hb-problems(7) in md2man's dialect.
func problemsPage() string {
	var b strings.Builder
	b.WriteString(problemsIntroduction)
	for scope, heading := range []string{
		problems.Cluster: "PROBLEMS OF THE CLUSTER\nEvery member shows these problems, as far as it knows of them.",
		problems.Local:   "PROBLEMS OF ONE NODE\nOnly the affected node shows these problems, so monitor every member.",
		problems.Job:     "PROBLEMS OF JOBS\nThese problems do not affect what hb status prints as HEALTH, and hb doctor shows them as notes. hb checks tasks, schedules and locks only while the cluster has a leader.",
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
