package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/problems"
	"hb/core/tasks/confine"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
)

const (
	// inodesBad is how many files there must be room for in the data directory.
	inodesBad = 100
	// syncWarn is what the median of some synced writes may take, syncBad the
	// longest: for so long nobody would take the node for alive.
	syncWarn, syncBad = 30 * time.Millisecond, 2 * time.Second
	// leastFiles is the fewest files a node should be allowed to open.
	leastFiles = 1024
	// swappedWarn are the bytes of a node that may be away from memory.
	swappedWarn = 8 << 20
)

func (f *Facts) config() []Finding {
	c := f.Config
	switch {
	case f.Owner != "":
		return []Finding{ok("config", "the node on this machine belongs to %s: its configuration and data were not checked; they are when %s runs hb doctor", f.Owner, f.Owner)}
	case c == nil:
		return nil
	case c.Closed:
		return []Finding{ok("config", "%s was not checked, since %s may not read it: sudo hb doctor checks more", c.Path, f.User)}
	case len(c.Faults) > 0:
		first, then := bad("config", "%s", c.Faults[0]), f.start()
		if f.answers() {
			first, then = first.because("the node still uses the configuration that it read before, but it would not start again"), reload
		}
		if more := len(c.Faults) - 1; more > 0 {
			first = first.mend(fmt.Sprintf("hb config check shows %d more faults", more))
		}
		return []Finding{first.mend("correct that line; when hb config check prints nothing more: " + then)}
	case f.Node != nil && slices.ContainsFunc(f.Node.Problems, func(p api.Problem) bool { return strings.HasPrefix(p.Code, "config") && p.Machine == "" }):
		return nil // the node does not use what the file says
	case c.Path == "":
		return []Finding{ok("config", "there is no configuration file: the defaults apply")}
	}
	return []Finding{ok("config", "%s has no faults", c.Path)}
}

func (f *Facts) data() []Finding {
	d := f.Data
	switch {
	case d == nil:
		return nil
	case d.Closed:
		return []Finding{ok("data", "%s belongs to %s, and was not checked: sudo hb doctor checks more", d.Dir, d.Owner)}
	case d.Fault != "" && !d.Exists:
		return []Finding{bad("data", "the data directory %s cannot be created by %s: %s", d.Dir, f.User, d.Fault).
			mend(fmt.Sprintf("as root: mkdir -p %s && chown %s %s", shellwords.Quote(d.Dir), shellwords.Quote(f.User), shellwords.Quote(d.Dir)), "or choose another: node.data in hb.toml, or --data")}
	case d.Fault != "":
		return []Finding{bad("data", "the data directory cannot be used: %s", d.Fault).
			because("it belongs to %s, and hb doctor was run by %s", d.Owner, f.User).
			mend(fmt.Sprintf("chown -R %s %s, if %s is to run the node; or run it as %s", shellwords.Quote(f.User), shellwords.Quote(d.Dir), f.User, d.Owner))}
	case len(d.Open) > 0:
		return []Finding{bad("keys-open", "%s can be read by others", strings.Join(d.Open, ", ")).
			because("whoever has the key can pretend to be this node").
			mend(fmt.Sprintf("chmod -R go= %s/pki", shellwords.Quote(d.Dir)), "if somebody may have read it: hb forget this node on another member, then join again")}
	case !d.Exists:
		return []Finding{ok("data", "%s does not exist yet, and can be created", d.Dir)}
	}
	return []Finding{ok("data", "%s can be used", d.Dir)}
}

func (f *Facts) disk() (found []Finding) {
	d := f.Data
	if d == nil || d.Fault != "" || d.Closed {
		return nil
	}
	switch {
	case d.Inodes < inodesBad:
		found = append(found, bad("disk-full", "the file system of %s has inodes for only %d more files", d.Dir, d.Inodes).
			because("a node that cannot write to its log accepts no changes").mend("delete files; this shows how many there may be: df -i "+shellwords.Quote(d.Dir)))
	case d.Free < problems.RoomBad:
		found = append(found, bad("disk-full", "the disk of %s has %s left", d.Dir, size(d.Free)).
			because("a node that cannot write to its log accepts no changes").mend(d.largest()))
	case d.Free < problems.RoomWarn:
		found = append(found, warn("disk-full", "the disk of %s has %s left", d.Dir, size(d.Free)).mend(d.largest()))
	}
	switch {
	case d.SyncFault == syscall.ENOSPC.Error() && len(found) > 0: // that was said
	case d.SyncFault != "":
		found = append(found, bad("disk-fault", "writing to the disk of %s fails: %s", d.Dir, d.SyncFault).
			mend("look at dmesg | tail and mount | grep ro,: after an error the file system may be read-only"))
	case d.Worst > syncBad || d.Sync > syncWarn:
		found = append(found, warn("disk-slow", "the disk of %s takes %v to sync a small write (at worst %v)", d.Dir, round(d.Sync), round(d.Worst)).
			because("each change to the log waits for this on a majority of the voters").
			mend("put the data directory on another disk (node.data in hb.toml), or find out what keeps this one busy: iostat -x 1",
				"as long as other members have faster disks, take the vote from this one: hb voters demote, with this node's name"))
	}
	isShort := f.Node != nil && slices.ContainsFunc(f.Node.Problems, func(p api.Problem) bool { return p.Code == "disk-reserve" && p.Machine == "" })
	if len(found) == 0 && d.Sync > 0 && !isShort {
		found = append(found, ok("disk", "disk: %s left, a synced write takes %v", size(d.Free), round(d.Sync)))
	}
	return found
}

// largest is how to see what fills the disk.
func (d *Data) largest() string {
	return "delete what is not needed; this shows what is large: du -axhd2 \"$(df --output=target " + shellwords.Quote(d.Dir) + " | tail -1)\" | sort -h | tail"
}

func (f *Facts) credentials() []Finding {
	c := f.Credentials
	if c == nil && f.answers() && f.Node.Status.Certified != nil { // the node's files are closed, but it tells
		c = &Credentials{Name: f.Node.Status.Name, Cluster: value(f.Node.Status.Cluster.ID), End: *f.Node.Status.Certified}
	}
	switch {
	case c == nil:
		return nil
	case c.None && f.answers():
		return nil // of a --dev node
	case c.None && f.Ended != "":
		return []Finding{bad("credentials-lost", "the node does not start: %s", f.Ended).
			because("this machine has not joined yet; or it was a member, and its data was deleted or is on a disk that is not mounted").
			mend("if it never was a member: hb join TOKEN joins a cluster, hb init founds one", "if the disk is not mounted: mount it, then: "+f.start(),
				"if the data is lost: hb join --replace TOKEN, with a token that hb token create prints on a member")}
	case c.None:
		return []Finding{ok("credentials", "this machine is not a member of a cluster yet: hb init founds one, hb join TOKEN joins one")}
	case c.Fault != "":
		return []Finding{bad("credentials", "%s", c.Fault).mend(cmp.Or(c.Hint, "hb join TOKEN, with a token that hb token create prints on a member"))}
	}
	if left := c.End.Sub(f.Now); left < problems.EndsWarn {
		grade := warn
		if left < problems.EndsBad {
			grade = bad
		}
		return []Finding{grade("credentials-end", "this node's certificate expires in %s", days(left)).
			because("a node renews its certificate %s before; that takes a node that runs, and a cluster with a leader", days(pki.RenewBefore)).
			mend("start the node, if it does not run; hb status says whether there is a leader; " + f.nodeLog() + " says why the renewal fails")}
	}
	return []Finding{ok("credentials", "%s of the cluster %s, until %s", c.Name, c.Cluster, c.End.UTC().Format(time.DateOnly))}
}

// anothers says whether the node that is looked at is another user's.
func (f *Facts) anothers() bool {
	return !f.Root && (f.Owner != "" || f.Data != nil && f.Data.Closed)
}

// answers says whether a node runs here and answers.
func (f *Facts) answers() bool { return f.Node != nil && f.Node.Status != nil }

// orphans tells of tasks that run on without their node.
func (f *Facts) orphans() []Finding {
	if f.Orphans == 0 {
		return nil
	}
	remedy := "start the node, as below"
	if !f.NoUnit {
		remedy += "; or end these tasks: systemctl stop 'hb-tasks-*.scope'"
	}
	return []Finding{warn("tasks-orphaned", "tasks that run on although their node does not: %d", f.Orphans).
		because("half a minute after its node has ended, the cluster runs them again on other members, except those with --once").
		mend(remedy)}
}

func (f *Facts) socket() []Finding {
	for _, s := range f.Sockets {
		switch s.State {
		case "answers":
			return []Finding{ok("node", "a node answers on %s", s.Path)}
		case "hangs":
			return []Finding{bad("node-hangs", "the node at %s does not answer: %s", s.Path, s.Detail).
				mend(f.nodeLog()+" may say why", f.restart())}
		case "denied":
			finding := warn("socket-denied", "the socket %s does not let %s in", s.Path, f.User).
				because("what the node itself knows was not checked").mend("sudo hb doctor", cmp.Or(s.Hint, "or join the group that owns the socket"))
			if f.anothers() {
				finding.Severity = Note
			}
			return []Finding{finding}
		}
	}
	member := f.Credentials != nil && !f.Credentials.None && f.Credentials.Fault == ""
	if member && f.Ended != "" {
		return []Finding{bad("node-ended", "the node ended: %s", f.Ended).
			mend(cmp.Or(f.EndedHint, "correct that"), "then, if it does not run: "+f.start(), "the node's log says more: "+f.nodeLog())}
	}
	for _, s := range f.Sockets {
		if s.State == "stale" {
			return []Finding{warn("node-down", "no node runs, but its socket is still there: %s", s.Path).
				because("the last node was killed or crashed; the next start replaces the socket").
				mend(f.start(), f.nodeLog()+" may say why it ended")}
		}
		if s.State == "other" {
			return []Finding{bad("socket-blocked", "%s: %s", s.Path, s.Detail).mend("remove it, or choose another path: node.socket in hb.toml")}
		}
	}
	switch {
	case member:
		return []Finding{warn("node-down", "this machine is a member of a cluster, but its node does not run").mend(f.start())}
	case f.Data != nil && f.Data.Closed && len(f.Sockets) > 0:
		return []Finding{warn("node-down", "no node runs here; the one of %s has its data in %s", f.Data.Owner, f.Data.Dir).mend("as " + f.Data.Owner + ": " + f.start() + "; then hb doctor checks more")}
	}
	return nil
}

// unable tells of tasks that the node is configured to run, and cannot.
func (f *Facts) unable() (found []Finding) {
	for _, u := range f.Unable {
		words := u.Tasks
		if u.Free {
			words = append([]string{"any command"}, words...)
		}
		why := strings.TrimSuffix(u.Why, ": "+u.Remedy)
		remedy := cmp.Or(u.Remedy, "correct the task in hb.toml, then "+reload)
		found = append(found, warn("tasks-user", "this machine %s, and so cannot run %s", why, hostlist.Some(words)).
			because("the cluster gives such tasks to other members only").mend(remedy))
	}
	return found
}

func (f *Facts) limits() []Finding {
	p := f.Process
	switch {
	case p == nil || p.MostFiles == 0:
		return nil
	case p.MostFiles < leastFiles:
		return []Finding{warn("file-limit", "the node may open %d files", p.MostFiles).
			because("each task, each client and each other member needs some").
			mend(f.raiseFileLimit())}
	case p.Files > p.MostFiles*problems.FilesWarn/100:
		return []Finding{warn("file-limit", "the node has %d of %d files open", p.Files, p.MostFiles).
			mend(f.raiseFileLimit(), fmt.Sprintf("ls -l /proc/%d/fd shows what they are", p.PID))}
	}
	return nil
}

// cgroups judges whether tasks can be kept together.
func (f *Facts) cgroups() []Finding {
	if !f.answers() || f.Node.Status.Unconfined == nil {
		return nil
	}
	return []Finding{warn("no-cgroups", "tasks get no cgroups here: %s", *f.Node.Status.Unconfined).
		because("%s", confine.Unconfined).
		mend(f.asService()+", which may make cgroups (Delegate=yes)", "if systemd still uses cgroup version 1, boot with systemd.unified_cgroup_hierarchy=1")}
}

// asService says how the caller can run a node under systemd.
func (f *Facts) asService() string {
	if f.Root {
		return "run the node as hb.service"
	}
	return "run the node with systemd-run --user hb node, or as hb.service"
}

// controllers judges whether the limits of tasks bind.
func (f *Facts) controllers() []Finding {
	if !f.answers() || len(f.Node.Status.Unlimited) == 0 {
		return nil
	}
	finding := warn("no-limits", "%s", confine.NoLimits(f.Node.Status.Unlimited)).
		because("the kernel limits tasks by the controllers of cgroup v2, which systemd gives to its units")
	if f.Process == nil || !f.Process.Service {
		finding = finding.mend(f.asService())
	}
	return []Finding{finding.mend("if systemd uses cgroup version 1, or both: boot with systemd.unified_cgroup_hierarchy=1", "if this is a container, delegate the cpu, memory and pids controllers to it on its host")}
}

func (f *Facts) memory() []Finding {
	if f.Process == nil || f.Process.Swapped < swappedWarn {
		return nil
	}
	finding := warn("swapped", "%s of the node's memory are swapped out", size(f.Process.Swapped)).
		because("a node that waits for swapped memory answers late, and others take it for dead").
		mend("give the machine more memory, or fewer tasks (node.slots in hb.toml)")
	if !f.NoUnit {
		finding = finding.mend("MemorySwapMax=0 in the unit (systemctl edit hb.service), then restart it")
	}
	return []Finding{finding}
}

// size is a number of bytes for people.
func size(b uint64) string {
	switch {
	case b >= 10<<30:
		return fmt.Sprintf("%d GiB", b>>30)
	case b >= 1<<30:
		return fmt.Sprintf("%.1f GiB", float64(b)/(1<<30))
	}
	return fmt.Sprintf("%d MiB", b>>20)
}

// days is a long time for people.
func days(d time.Duration) string {
	if d >= 48*time.Hour {
		return fmt.Sprintf("%d days", d/(24*time.Hour))
	}
	return core.FormatDuration(d.Round(time.Minute))
}

// round writes a time in two or three digits.
func round(d time.Duration) string {
	to := time.Microsecond
	switch {
	case d >= 10*time.Second:
		to = time.Second
	case d >= time.Second:
		to = 100 * time.Millisecond
	case d >= time.Millisecond:
		to = 100 * time.Microsecond
	}
	return core.FormatDuration(d.Round(to))
}
