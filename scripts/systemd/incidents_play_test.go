package systemd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const (
	// showLimit is how long after its threshold a problem must show.
	showLimit = 30 * time.Second
	// healLimit is how long it may outlast its remedy. A member that has stalled is on probation.
	healLimit = 3 * time.Minute
)

// A site is a cluster of machines that run hb.service.
type site struct {
	t        *testing.T
	lan      lan
	machines map[string]*machine
}

// booting lets one site start at a time, so that the others keep their processor time.
var booting sync.Mutex

// newSite returns a healthy cluster in which web1 leads, and web2 and web3 vote.
func newSite(t *testing.T, members int, beforeWeb3 string) *site {
	booting.Lock()
	defer booting.Unlock()
	s, token := &site{t, newLAN(t), map[string]*machine{}}, ""
	for i := range members {
		s.machines[fmt.Sprint("web", i+1)] = switchOn(t, func(root string) { install(t, root) })
	}
	for i := range members {
		name := fmt.Sprint("web", i+1)
		m := s.machines[name]
		m.up()
		s.lan.plug(name, m)
		m.sh("systemd-sysusers")
		switch name {
		case "web1":
			token = m.sh("hb init --allow-exec 2>/dev/null")
		case "web3":
			m.sh(beforeWeb3 + "\nhb join --allow-exec " + token + "; hb wait voters=3")
		default:
			m.sh("hb join --allow-exec " + token)
		}
	}
	s.machines["web1"].sh("hb leader -q || hb leader transfer web1; hb wait healthy")
	return s
}

func (in incident) play(t *testing.T) {
	s := newSite(t, cmp.Or(in.members, 3), in.before)
	web3 := s.machines["web3"]
	want := map[string]symptom{"web1": in.sound}
	if in.members > 3 {
		want["web4"] = in.sound
	}
	if slices.Contains(in.off, "web3") {
		_, _ = web3.try("sh", "-ec", in.cause) // a poweroff ends the shell
	} else {
		web3.sh(in.cause)
		want["web3"] = in.affected
	}
	for _, name := range in.off {
		s.cutPower(name)
	}
	if err := poll(time.Now().Add(3*time.Minute), func() error { _, err := s.machines["web1"].try("sh", "-c", in.reached); return err }); err != nil {
		t.Fatalf("%s: %v", in.reached, err)
	}
	threshold := time.Now().Add(in.after)
	s.watch(want, threshold.Add(showLimit), (*machine).shows)
	shown := time.Since(threshold)
	for name, symptom := range want {
		if err := s.machines[name].showsOnly(symptom); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if out, _ := s.machines[name].try("sh", "-c", "hb status; hb doctor"); !in.alone && strings.Contains(out, "hb recover --dry-run") {
			t.Errorf("%s advises hb recover, although the voters are alive:\n%s", name, out)
		}
	}

	var remedies []remedy
	for prefix := range strings.SplitSeq(in.paste, "|") {
		remedies = append(remedies, s.remedies(prefix, want)...)
	}
	for _, name := range in.off {
		m := s.machines[name]
		m.power()
		m.up()
		s.lan.plug(name, m)
	}
	web3.sh(in.repair)
	for _, r := range remedies {
		// It runs on a terminal, where hb recover asks for confirmation.
		if out, err := s.machines[r.on].try("sh", "-c", `echo y | script -qec "$0" /dev/null`, r.line); err != nil {
			t.Fatalf("%s: %s: %v\n%s", r.on, r.line, err, out)
		}
	}
	repaired := time.Now()
	s.watch(want, repaired.Add(healLimit), (*machine).healed)
	s.machines["web1"].until("hb run --all -- true")
	t.Logf("%-20s shown after %2.0f s, gone after %3.0f s; pasted: %v", in.name, max(0, shown.Seconds()), time.Since(repaired).Seconds(), remedies)
}

// cutPower ends a machine at once. The cable goes first, so that no connection is closed in order.
func (s *site) cutPower(name string) {
	m := s.machines[name]
	_ = exec.Command("ip", "-n", s.lan.name, "link", "del", name).Run() // it may have gone with the machine
	select {
	case <-m.over:
	default:
		_ = syscall.Kill(m.pid, syscall.SIGKILL)
		<-m.over
	}
}

// watch runs check on the given machines at the same time.
func (s *site) watch(want map[string]symptom, deadline time.Time, check func(*machine, symptom, time.Time) error) {
	var all sync.WaitGroup
	for name, symptom := range want {
		all.Go(func() {
			if err := check(s.machines[name], symptom, deadline); err != nil {
				journal, _ := s.machines[name].try("journalctl", "-t", "hb", "-n", "15")
				s.t.Errorf("%s: %v\nits journal:\n%s", name, err, journal)
			}
		})
	}
	all.Wait()
}

// A remedy is a command that hb has printed, and the machine that it is for.
type remedy struct{ on, line string }

// remedyForm matches "COMMAND", "WHY: COMMAND" and "WHY, on MEMBER: COMMAND".
var remedyForm = regexp.MustCompile(`^(?:.*?(?:, on (web\d))?: )?(.*)$`)

// remedies returns the commands that begin with prefix, of those that hb doctor prints on web1, or
// else on web3.
func (s *site) remedies(prefix string, watched map[string]symptom) (found []remedy) {
	if prefix == "" {
		return nil
	}
	said := ""
	for _, name := range []string{"web1", "web3"} {
		if _, on := watched[name]; !on {
			continue
		}
		out := s.machines[name].sh("hb doctor --wrong --json || true")
		var doc struct{ Findings []struct{ Remedy []string } }
		if err := json.Unmarshal([]byte(out), &doc); err != nil {
			s.t.Fatalf("hb doctor on %s: %v in %s", name, err, out)
		}
		for _, f := range doc.Findings {
			for _, text := range f.Remedy {
				m := remedyForm.FindStringSubmatch(text)
				if r := (remedy{cmp.Or(m[1], name), m[2]}); strings.HasPrefix(r.line, prefix) && !slices.Contains(found, r) {
					found = append(found, r)
				}
			}
		}
		said += out
		if len(found) > 0 {
			return found
		}
	}
	s.t.Fatalf("no remedy begins with %q: %s", prefix, said)
	return nil
}
