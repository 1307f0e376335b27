package login

import (
	"cmp"
	"io/fs"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Unlimited is the value of a limit that does not bind.
const Unlimited = math.MaxUint64

// A Limit is what limits.conf(5) says about one resource of setrlimit(2). A nil value stays as it is.
type Limit struct {
	Resource   int
	Soft, Hard *uint64

	softRank, hardRank rank
}

// A User is whom the lines of limits.conf are matched against.
type User struct {
	Name     string
	UID, GID uint64
	// InGroup reports whether the user is in the group with this name or number.
	InGroup func(group string) bool
}

// A rank says how specific the domain of a line is. A line replaces earlier ones of at most its rank.
type rank int

const (
	noMatch rank = iota
	anyUser
	byGroup
	byUser
)

// Limits returns the resource limits of a user. Like pam_limits, it skips lines that it cannot read.
func Limits(root fs.FS, u User) (limits []Limit) {
	text := read(root, "etc/security/limits.conf")
	more, _ := fs.Glob(root, "etc/security/limits.d/*.conf") // the pattern is valid
	for _, path := range more {
		text += "\n" + read(root, path)
	}
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) == 2 && fields[1] == "-" && u.rank(fields[0]) > anyUser {
			return nil // the user is exempt
		}
		if len(fields) < 4 {
			continue
		}
		resource, value, ok := parseItem(strings.ToLower(fields[2]), strings.ToLower(fields[3]))
		r := u.rank(fields[0])
		if !ok || r == noMatch {
			continue
		}
		if resource == unix.RLIMIT_NOFILE && value == Unlimited { // the kernel refuses more than nr_open
			most, _ := strconv.ParseUint(strings.TrimSpace(read(root, "proc/sys/fs/nr_open")), 10, 64)
			value = cmp.Or(most, 1<<20)
		}
		i := slices.IndexFunc(limits, func(l Limit) bool { return l.Resource == resource })
		if i < 0 {
			i, limits = len(limits), append(limits, Limit{Resource: resource})
		}
		limits[i].set(strings.ToLower(fields[1]), value, r)
	}
	return limits
}

func (l *Limit) set(kind string, value uint64, r rank) {
	if (kind == "soft" || kind == "-") && r >= l.softRank {
		l.Soft, l.softRank = &value, r
	}
	if (kind == "hard" || kind == "-") && r >= l.hardRank {
		l.Hard, l.hardRank = &value, r
	}
}

// rank returns how a domain matches the user. As on Debian, groups and * do not apply to root.
func (u User) rank(domain string) rank {
	group, isGroup := strings.CutPrefix(domain, "@")
	switch {
	case domain == u.Name, inRange(domain, u.UID):
		return byUser
	case u.UID == 0:
	case domain == "*":
		return anyUser
	case isGroup && (inRange(group, u.GID) || u.InGroup(strings.TrimPrefix(group, ":"))):
		return byGroup
	}
	return noMatch
}

// inRange reports whether a domain like MIN:MAX, MIN: or :ID includes id.
func inRange(domain string, id uint64) bool {
	from, to, isRange := strings.Cut(domain, ":")
	low, errLow := strconv.ParseUint(cmp.Or(from, to), 10, 32)
	high, errHigh := strconv.ParseUint(cmp.Or(to, "4294967295"), 10, 32)
	return isRange && errLow == nil && errHigh == nil && low <= id && id <= high
}

// An item is a resource, with the unit in which limits.conf counts it.
type item struct {
	name     string
	resource int
	unit     uint64
}

var items = []item{
	{"as", unix.RLIMIT_AS, 1024},
	{"core", unix.RLIMIT_CORE, 1024},
	{"cpu", unix.RLIMIT_CPU, 60},
	{"data", unix.RLIMIT_DATA, 1024},
	{"fsize", unix.RLIMIT_FSIZE, 1024},
	{"locks", unix.RLIMIT_LOCKS, 1},
	{"memlock", unix.RLIMIT_MEMLOCK, 1024},
	{"msgqueue", unix.RLIMIT_MSGQUEUE, 1},
	{"nofile", unix.RLIMIT_NOFILE, 1},
	{"nproc", unix.RLIMIT_NPROC, 1},
	{"rss", unix.RLIMIT_RSS, 1024},
	{"rtprio", unix.RLIMIT_RTPRIO, 1},
	{"sigpending", unix.RLIMIT_SIGPENDING, 1},
	{"stack", unix.RLIMIT_STACK, 1024},
}

// parseItem returns the resource and the value of a line, in the kernel's units.
func parseItem(name, word string) (resource int, value uint64, ok bool) {
	if name == "nice" {
		nice, err := strconv.Atoi(word)
		return unix.RLIMIT_NICE, uint64(20 - max(-20, min(nice, 19))), err == nil
	}
	i := slices.IndexFunc(items, func(it item) bool { return it.name == name })
	if i < 0 {
		return 0, 0, false
	}
	n, err := strconv.ParseUint(word, 10, 64)
	if slices.Contains([]string{"unlimited", "infinity", "-1"}, word) || n > Unlimited/items[i].unit {
		return items[i].resource, Unlimited, true
	}
	return items[i].resource, n * items[i].unit, err == nil
}
