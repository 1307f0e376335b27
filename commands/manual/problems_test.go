package manual_test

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
"since" is when the problem began. If hb does not know that, it shows when this
node first noticed the problem. In that case, the time changes when the node
restarts.

A problem is **critical** if the cluster or a service has stopped. It is a **note** if it does no harm yet. All other problems are **warnings**.

hb reports each cause once, and does not report its consequences as further
problems. For example, if a firewall breaks a member's links and the member
therefore gets no tasks, hb shows only the problem member-cut. The consequences
still affect the exit code of **hb check**, and the API lists them under the key
"consequences".

If more than three problems have the same code, hb prints them as one line.

# WHERE THE LIST APPEARS
**hb status**, **hb members**, **hb top**, **hb web**
:   show the current list. In JSON output, **hb status** and **hb top** have the list under the key "problems". The list does not change the exit code of these commands.

**hb check**
:   sets its exit code by the worst problem. To silence a warning, give **--warning** *CODE*= with nothing after the equals sign. To turn a note into a warning, give **--warning** *CODE*=0. Some problems below have a *figure*, a number that **hb check** measures. For example, member-dead has the figure "dead", the number of dead members. You can set the range in which a figure causes no warning. With **--warning** dead=1, one dead member is accepted, and two cause a warning. Silencing a problem also silences all problems with the same figure. Other problems still cause warnings, even if they are consequences of the silenced one. For example, if you silence schedule-failed, you still get a warning when the failing schedule becomes overdue. On a worker, **hb check** judges only that worker and its link to the leader.

**hb doctor**
:   shows the list, and adds what it finds by examining the machine and its network. Unlike **hb status**, it also shows two consequences: member-dead next to no-quorum, and member-unfit next to disk-full. In its output, a problem's code is called the ID.

**GET /v1/problems**
:   returns the list; see **hb-api**(7).

the metrics
:   count the problems, in hb\_problems{code} and hb\_problems\_by\_severity{severity}.

the journal
:   gets a line "problem *CODE*: ..." when a problem begins, and "resolved *CODE*: ..." when it ends. **systemctl status hb** shows the worst problem.

A node updates these metrics and its journal every 5 to 15 s, depending on the
cluster's size and load. A problem of the whole cluster must last for two
updates before the node writes it to the journal. This keeps short elections out
of the journal. If the cluster has more than 16 members, only the voters report
problems of individual tasks in their journals and metrics.

# PROBLEMS OF OTHER MACHINES
Every member also shows what other machines find wrong with themselves, within half a minute:

    warning  on c: 94 MiB left for the data directory of c (since 2026-03-02 03:04:05) [disk-full]

These are the warnings and critical problems under PROBLEMS OF ONE NODE, and also clock, round-trip, pool-share, state-machine and not-kept. In JSON, they have the key "machine".

Another member's problem is a warning, even if it is critical on that member. A worker's problem is a note. The workers of a pool share one line for each code, and a pool has at most eight lines. **hb doctor** shows the problems of all other machines as notes.

The leader passes these problems on, so they are missing while the cluster has no leader. A worker shows only its own problems. The journal and the metrics of a machine also leave out what other machines report, so that one fault raises one alert.

`

// problemsOfTheJournal is the section on faults that have no code.
const problemsOfTheJournal = `# A PROBLEM THAT ONLY THE JOURNAL NAMES
A voter that returns may reject a voter that has joined meanwhile. Suppose that web4 became a voter while web1 was off, and that the leader failed just after that. web1 may then reject web4, so that the two cannot elect a leader together. The journal of web1 says "not a member in this node's log". If you see that message, run **hb recover** on web4.

`

// problemsPage returns hb-problems(7) in md2man's dialect.
func problemsPage() string {
	var b strings.Builder
	b.WriteString(problemsIntroduction)
	for scope, heading := range []string{
		problems.Cluster: "PROBLEMS OF THE CLUSTER\nEvery member shows these problems, as far as it knows of them.",
		problems.Local:   "PROBLEMS OF ONE NODE\nOnly the affected node can find these problems. The other members show those that are not notes; see PROBLEMS OF OTHER MACHINES.",
		problems.Job:     "PROBLEMS OF JOBS\nThese problems do not change the HEALTH that **hb status** prints. **hb doctor** shows them as notes. Tasks, schedules and locks are checked only while the cluster has a leader.",
		problems.Advice:  "ADVICE\n**hb status** shows these problems as notes, but **hb doctor** shows them as warnings. The journal, **hb top** and the summary line of **hb check** leave them out. **hb members** shows only one of them, member-suspect.",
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
	return b.String() + problemsOfTheJournal + "# SEE ALSO\n**hb-status**(1), **hb-check**(1), **hb-doctor**(1), **hb-operations**(7)\n"
}
