package problems

import (
	"cmp"
	"fmt"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// The limits that hb doctor, hb check and the alerts in scripts/monitoring share.
const (
	// RoomWarn and RoomBad are bytes left for the data directory.
	RoomWarn, RoomBad = 1 << 30, 64 << 20
	// EndsWarn and EndsBad are the remaining life of a certificate that should long have been renewed.
	EndsWarn, EndsBad = 15 * 24 * time.Hour, 3 * 24 * time.Hour
	// FilesWarn is the share, in percent, of the files that a node may open.
	FilesWarn = 90
)

// Machine is what a node has measured of its own machine. The zero value has no problem.
type Machine struct {
	// Service reports that systemd runs the node.
	Service bool
	// ServiceLimits names the limits on that service which do not reach tasks.
	ServiceLimits []string
	// Free is how many bytes are left for the data directory, or nil if that is unknown.
	Free *uint64
	// Disks are those of the data directory and, if it has its own, of the directories of tasks.
	Disks []Disk
	// Refused is when the machine last had no room for the files of a task.
	Refused time.Time
	// Sync is the mean of the recent syncs if most were slow, and Synced when the last one ended.
	Sync   time.Duration
	Synced time.Time
	// Paused is the share of the recent time for which the node stood still, and Late by how
	// much it runs late. Neither counts a single peak.
	Paused float64
	Late   time.Duration
	// ConfigFault is the place of the first fault in the configuration at ConfigPath. Reload and
	// Restart are the changed keys that wait for either.
	ConfigPath, ConfigFault string
	Reload, Restart         []string
}

// noticeablyLate is the delay from which a node counts as short of processor time.
const noticeablyLate = 50 * time.Millisecond

func (j *judge) processor() {
	switch m, name := j.Machine, j.Status.Name; {
	case m.Paused >= 0.2:
		j.add("node-starved", name, "%s is short of processor time", name).
			because("its node lately stood still for %.0f%% of the time", 100*m.Paused).explains(j.Status.ID).explains(starved)
		j.explained["links "+j.Status.ID] = true
	case m.Late >= noticeablyLate && j.Status.Uptime > 60: // a start is a burst of work
		j.add("node-starved", name, "%s is short of processor time", name).
			because("its node runs %s late", core.FormatDuration(m.Late.Round(10*time.Millisecond))).explains(starved).Severity = api.Note
	}
}

func (j *judge) disk() {
	m, s := j.Machine, j.Status
	if m.Free != nil && *m.Free < RoomWarn {
		p := j.add("disk-full", s.Name, "%d MiB left for the data directory of %s", *m.Free>>20, s.Name)
		if *m.Free < RoomBad {
			p.explains("disk-full").Severity = api.Critical
			if s.Unfit != "" {
				p.because("%s", s.Unfit).What += ", which takes no new tasks"
			}
		}
		if len(m.Disks) > 0 && p.Cause == "" && m.Disks[0].Free.Bytes <= m.Disks[0].Reserve().Bytes {
			p.because("that is less than hb's reserve of %d MiB, so %s runs no tasks with files", m.Disks[0].Reserve().Bytes>>20, s.Name)
		}
	}
	for i, d := range m.Disks {
		j.reserve(d, i == 0)
	}
	if m.Sync > 0 {
		p := j.add("disk-slow", s.Name, "the disk of %s is slow", s.Name).follows(s.ID).
			because("a write to the log took %s to sync, last at %s", core.FormatDuration(m.Sync.Round(time.Millisecond)), stamp(m.Synced))
		if m.Sync < time.Second/2 {
			p.Severity = api.Note
		}
	}
	if s.Damage != "" {
		j.add("damage", s.Name, "%s", s.Damage)
	}
	if lost := Missing(s.Kept, j.Now.Add(-24*time.Hour)); lost != "" {
		p := j.add("not-kept", s.Name, "%s", lost)
		if s.Kept.HistoryFault != "" {
			p.because("%s", s.Kept.HistoryFault).fix("remove that cause, or move the data directory of %s to a local file system", s.Name)
		} else if s.Kept.Dropped != nil && s.Kept.Dropped.After(j.Now.Add(-24*time.Hour)) {
			p.fix("make room on the disk of %s", s.Name)
		}
	}
}

// Missing says what a node lacks of ended tasks, without losses from before since, or returns "".
func Missing(k *api.Kept, since time.Time) string {
	switch {
	case k == nil:
	case k.HistoryFault != "":
		return "this node cannot use its history.db, which has the records of older tasks"
	case k.Dropped != nil && k.DroppedJob != nil && k.Dropped.After(since):
		return fmt.Sprintf("for lack of room this node has deleted results early (outputs: %d, records: %d), last of %s at %s", k.DroppedOutputs, k.DroppedRecords, *k.DroppedJob, stamp(*k.Dropped))
	case k.Fetching:
		return "this node has not got all older records of tasks from the other members yet"
	case k.LostUntil != nil && k.LostUntil.After(since):
		return "some records of tasks from before " + stamp(*k.LostUntil) + " are lost"
	case k.HistoryDamaged != nil && k.HistoryDamaged.After(since):
		return "this node found its history.db damaged, deleted or replaced at " + stamp(*k.HistoryDamaged) + ": it may lack earlier events"
	}
	return ""
}

// config reports what is wrong with the node's settings and credentials.
func (j *judge) config() {
	m, s := j.Machine, j.Status
	switch {
	case m.ConfigFault != "" && m.ConfigFault == m.ConfigPath:
		j.add("config", s.Name, "%s is gone or unreadable, so %s would not start with its present settings", m.ConfigPath, s.Name).fix("put it back")
	case m.ConfigFault != "":
		j.add("config", s.Name, "the configuration of %s has a fault, so its node would not start again", s.Name).because("%s", m.ConfigFault).
			fix("see what to correct, on %s: hb config check --config %s", s.Name, shellwords.Quote(m.ConfigPath))
	case len(m.Restart) > 0:
		p := j.add("config-restart", s.Name, "the configuration of %s has changes that need a restart: %s", s.Name, hostlist.Some(m.Restart))
		if m.Service {
			p.fix("apply them, on %s: systemctl restart hb.service", s.Name)
		}
	}
	if len(m.Reload) > 0 {
		j.add("config-reload", s.Name, "the configuration of %s has changes that need a reload: %s", s.Name, hostlist.Some(m.Reload)).
			fix("apply them, on %s: hb config reload", s.Name)
	}
	if len(m.ServiceLimits) > 0 {
		j.add("service-limits", s.Name, "the service of %s has limits or filters that miss its tasks: %s", s.Name, hostlist.Some(m.ServiceLimits))
	}
	for _, u := range s.Unable {
		p := j.add("tasks-user", cmp.Or(cmp.Or(u.Tasks...), s.Name), "%s", u.Text())
		if u.Remedy != "" {
			p.fix("as root, on %s: %s", s.Name, u.Remedy)
		}
	}
	if s.Certified != nil && s.Certified.Sub(j.Now) < EndsWarn {
		left := s.Certified.Sub(j.Now)
		p := j.add("credentials-end", s.Name, "this node's certificate expires in %.1f days", left.Hours()/24)
		if left <= 0 {
			p.What = "this node's certificate expired at " + stamp(*s.Certified)
		}
		if left < EndsBad {
			p.Severity = api.Critical
		}
	}
}
