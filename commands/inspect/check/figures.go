package check

import (
	"cmp"
	"math"
	"strconv"

	"hb/commands/render"
	"hb/core/api"
	"hb/core/problems"
)

// figure is a number with the ranges in which it must lie.
type figure struct {
	Name     string  `json:"name"`
	Value    float64 `json:"value"`
	Warning  *string `json:"warning"`  // the range; null: none
	Critical *string `json:"critical"` // likewise
	help     string
	format   string // puts the value in words, where no problem does
	most     int    // that it can be; 0: no bound
	unit     string // behind the value in a plugin's line
	// base is the same in Prometheus' base units, which is factor times the value.
	base   string
	factor float64
}

// allFigures is in the order of the output.
var allFigures = []figure{
	{Name: "alive", help: "Members that this node believes to be alive.", format: "%s members alive"},
	{Name: "dead", help: "Members that this node believes to be dead."},
	{Name: "suspect", help: "Members that this node suspects of having failed."},
	{Name: "unreachable", help: "Members of which this node cannot tell whether they are alive."},
	{Name: "spare", help: "Voters that may still fail; below 0: the majority is lost.", format: "%s more voters may fail"},
	{Name: "stress", help: "Stress of this machine, from 0 to 1000.", format: "stress %s of 1000", most: 1000},
	{Name: "lag", help: "Committed entries of the log that this node has not applied yet.", format: "%s log entries behind"},
	{Name: "queued", help: "Tasks that wait for a member.", format: "%s tasks queued"},
	{Name: "unable", help: "Named tasks that this node defines, but cannot run."},
	{Name: "certificate", help: "Days until the certificate of this node expires.", format: "this node's certificate expires in %s days", base: "certificate_seconds", factor: 24 * 60 * 60},
	{Name: "disk", help: "MiB that are left for the data directory.", format: "%s MiB left for the data directory", unit: "MB", base: "disk_bytes", factor: 1 << 20},
	{Name: "drained", help: "Members that hb drain keeps free of new tasks."},
	{Name: "unplaced", help: "Waiting tasks that no member may run."},
	{Name: "failed", help: "Schedules whose last task failed."},
	{Name: "overdue", help: "Schedules that have not succeeded within their --overdue-after."},
	{Name: "overlapping", help: "Schedules that are skipped because their last task still runs."},
	{Name: "unfit", help: "Members that cannot start tasks, for example because their disk is full."},
	{Name: "links", help: "Broken links between live members, even if a relay bridges them."},
	{Name: "impaired", help: "Members that answer, but that the majority considers down, that do not start their tasks, or that lag behind in the log."},
	{Name: "rtt", help: "Round trip to the leader, or to a majority of the voters; ranges are in milliseconds.", format: "round trip %s ms", unit: "ms", base: "rtt_seconds", factor: 0.001},
	{Name: "late", help: "Schedules with a run that has waited for a slot for over a minute."},
	{Name: "replicas", help: "State machines that fail or are near a limit."},
}

// Figures yields the name and the meaning of each figure.
func Figures(yield func(name, help string) bool) {
	for _, f := range allFigures {
		if !yield(f.Name, f.help) {
			return
		}
	}
}

// counts returns the number of this node's problems and consequences by figure, or by code if they have none.
func (v *Facts) counts() map[string]float64 {
	n := map[string]float64{}
	for _, p := range v.List.All() {
		if !isOfOther(p) {
			n[cmp.Or(problems.KindOf(p.Code).Figure, p.Code)]++
		}
	}
	delete(n, "stress") // that figure is no count
	return n
}

// figures returns the figures that are known. Most count problems.
func (v *Facts) figures() (list []figure) {
	s, values, status := v.List.Status, v.counts(), map[string]int{}
	for _, m := range v.Members {
		if m.Pool == "" || m.Self {
			status[m.Status]++
			continue
		}
		status["worker"]++
		if m.Status == "dead" && !m.ScaledIn() { // living workers must not make up for members
			status["dead"]++
		}
	}
	commit, err := strconv.ParseFloat(render.Index(s.Commit), 64)
	applied, err2 := strconv.ParseFloat(render.Index(s.Applied), 64)
	for name, n := range map[string]int{
		"alive": status["alive"], "dead": status["dead"], "suspect": status["suspect"], "unreachable": status["unreachable"],
		"spare": s.VotersToSpare(v.Members), "stress": s.Stress, "lag": int(max(0, commit-applied)), "queued": s.Tasks.Queued,
		"unable": problems.UnableTasks(s), "drained": len(v.drained()), "links": cmp.Or(len(s.Links), int(values["links"])), "rtt": int(s.RoundTrip * 1000),
	} {
		values[name] = float64(n)
	}
	values["disk"], values["certificate"] = math.Floor(v.Disk), math.Floor(cmp.Or(s.Certified, &v.Now).Sub(v.Now).Hours()/24)
	unknown := map[string]bool{"spare": s.Role == api.RoleWorker, "lag": err != nil || err2 != nil, "certificate": s.Certified == nil, "disk": v.Disk < 0, "replicas": len(s.StateMachines) == 0}
	for _, f := range allFigures {
		f.Value = values[f.Name]
		if !unknown[f.Name] {
			list = append(list, f)
		}
	}
	list[0].most = len(v.Members) - status["left"] - status["worker"]
	return list
}

// drained returns the names of the drained members.
func (v *Facts) drained() (names []string) {
	for _, m := range v.Members {
		if m.Drained && m.Status != "left" {
			names = append(names, m.Name)
		}
	}
	return names
}
