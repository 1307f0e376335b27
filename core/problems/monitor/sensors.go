package monitor

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"hb/core/config"
	"hb/core/files/space"
	"hb/core/metric"
	"hb/core/problems"
	"hb/core/tasks/workdir"
)

const (
	slowSync   = 128 * time.Millisecond
	slowSyncs  = 3               // so many make a disk slow
	syncMemory = 5 * time.Minute // for so long, if nothing more is written
	syncDelays = 10              // how often a sync may have to wait for a processor
	rounds     = 4               // over which the lack of processor time is judged
	// filePatience is how long a list waits for the file system, which may hang.
	filePatience = 500 * time.Millisecond
)

// Sensors measure a node's machine.
type Sensors struct {
	DataDir string
	Service bool          // systemd runs the node
	Config  *config.Watch // nil if the node has no configuration file
	Syncs   *metric.Histogram
	// Delays returns how long the node has stood still in all, and how late it runs now.
	Delays func() (paused, late time.Duration)
	// ServiceLimits, unless nil, returns the value for problems.Machine.
	ServiceLimits func() []string
	// Refused, unless nil, returns the value for problems.Machine.
	Refused func() time.Time

	mu      sync.Mutex
	state   problems.Machine
	reading chan struct{} // closed when the files have been read; nil if nobody reads them
	totals  totals        // at the last sample
	slow    uint64        // slow syncs since the disk was last fast
	paused  [rounds]float64
	late    [rounds]time.Duration
}

type totals struct {
	at              time.Time
	syncs, slow     uint64
	syncing, paused time.Duration
}

// sample evaluates the time since its last call.
func (s *Sensors) sample(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, t := s.totals, &s.totals
	copy(s.paused[1:], s.paused[:])
	copy(s.late[1:], s.late[:])
	t.paused, s.late[0] = s.Delays()
	t.syncs, t.slow, t.syncing = s.Syncs.Totals(slowSync)
	switch syncs, slow := t.syncs-old.syncs, t.slow-old.slow; {
	case 2*slow > syncs && (t.syncing-old.syncing)/time.Duration(syncs) > syncDelays*s.late[0]: // or else it waited for a processor
		if s.slow, s.state.Synced = s.slow+slow, now; s.slow >= slowSyncs {
			s.state.Sync = (t.syncing - old.syncing) / time.Duration(syncs)
		}
	case syncs > 0 || now.Sub(s.state.Synced) > syncMemory:
		s.slow, s.state.Sync = 0, 0
	}
	t.at, s.paused[0] = now, min(1, float64(t.paused-old.paused)/float64(now.Sub(old.at)))
	// The second highest value ignores a single peak.
	s.state.Paused, s.state.Late = slices.Sorted(slices.Values(s.paused[:]))[rounds-2], slices.Sorted(slices.Values(s.late[:]))[rounds-2]
}

// machine returns the last sample, and the present state of the files if that comes in time.
func (s *Sensors) machine() problems.Machine {
	s.mu.Lock()
	if s.reading == nil {
		s.reading = make(chan struct{})
		go s.readFiles()
	}
	done := s.reading
	s.mu.Unlock()
	select {
	case <-done:
	case <-time.After(filePatience):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *Sensors) readFiles() {
	drift := s.Config.Drift()
	var limits []string
	if s.ServiceLimits != nil {
		limits = s.ServiceLimits()
	}
	usage, err := space.Of(s.DataDir)
	var disks []problems.Disk
	if err == nil {
		disks = append(disks, problems.Disk{Dir: s.DataDir, Usage: usage})
		disks = append(disks, workDisk(s.DataDir)...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &s.state
	m.Service, m.ServiceLimits, m.Free = s.Service, limits, nil
	m.Disks = disks
	if s.Refused != nil {
		m.Refused = s.Refused()
	}
	m.ConfigPath, m.ConfigFault, m.Reload, m.Restart = drift.Path, drift.Fault, drift.Reload, drift.Restart
	if err == nil && usage.Total.Bytes > 0 {
		m.Free = new(uint64(usage.Free.Bytes))
	}
	close(s.reading)
	s.reading = nil
}

// workDisk returns the disk of the directories of tasks, unless it is that of the data directory.
func workDisk(dataDir string) []problems.Disk {
	dir := workdir.Dir(dataDir)
	if _, err := os.Lstat(dir); err != nil {
		return nil // the first task with files creates it
	}
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return []problems.Disk{{Dir: dir, Fault: "is a link to nothing"}}
	case err != nil:
		return []problems.Disk{{Dir: dir, Fault: "cannot be read (" + errors.Unwrap(err).Error() + ")"}}
	case !info.IsDir():
		return []problems.Disk{{Dir: dir, Fault: "is no directory"}}
	}
	usage, err := space.Of(dir)
	if err != nil || !workdir.IsApart(dataDir) {
		return nil
	}
	return []problems.Disk{{Dir: dir, Usage: usage}}
}
