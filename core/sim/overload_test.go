package sim

import (
	"strings"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/wire"
)

// enroll gives host i credentials through host at, as hb join does.
func enroll(t *testing.T, w *World, at, i int) {
	t.Helper()
	h, token := w.hosts[i], []byte("token")
	h.vaultOf()
	create := w.Ask(at, admission.ChangeToken{Command: &wire.Command{Body: &wire.Command_CreateToken{
		CreateToken: &wire.CreateToken{Id: token, Hash: tokenHash(token), TtlNanos: int64(time.Hour)},
	}}})
	until(t, w, 10*time.Second, func() bool { return create.Done })
	h.keeps(answer[admission.Enrolled](t, w, w.Ask(at, admission.Enroll{Admit: &wire.Admit{
		Token: token, Hash: tokenHash(token), Node: w.identityOf(i, h.minted).Node, Name: h.name, SignKey: make([]byte, 32), WrapKey: h.vault.public(),
	}})).Certificate)
}

// enrolled returns a world in which all hosts have credentials and none runs.
func enrolled(t *testing.T, o Options) *World {
	t.Helper()
	o.Sealed, o.Tokens = true, true
	w := New(o)
	t.Cleanup(w.Close)
	w.Start(1)
	reach(t, w, time.Minute, node.Condition{Kind: "ready"}, node.Condition{Kind: "leader"})
	for i := 1; i < o.Nodes; i++ {
		enroll(t, w, 0, i)
	}
	w.Kill(0)
	return w
}

// form starts all hosts at once, and returns how long it took until each saw all and
// a leader, and the processor time that one member used for it.
func form(t *testing.T, w *World, limit time.Duration) (took, each time.Duration) {
	t.Helper()
	n, began, used := len(w.hosts), w.Now(), w.CPUTime()
	w.Start(n)
	reach(t, w, limit, node.Condition{Kind: "members", N: uint64(n)}, node.Condition{Kind: "leader"})
	return w.Now() - began, (w.CPUTime() - used) / time.Duration(n)
}

func TestMembersThatShareAProcessorFormAClusterAndFormItAgain(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes int
		cores float64
		limit time.Duration
	}{
		{"200 on two cores", 200, 2, 20 * time.Second},
		{"60 on a third of a core", 60, 0.3, 70 * time.Second},
		{"3 on a hundredth of a core each", 3, 0.03, 20 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.nodes > 10 {
				skipIfShort(t)
			}
			w := enrolled(t, Options{Seed: 1, Nodes: c.nodes, Cores: c.cores})
			for _, when := range []string{"first", "second"} {
				took, each := form(t, w, c.limit)
				t.Logf("%s start: %v, and %v of processor time for each member", when, took, each)
				for i, h := range w.hosts {
					for _, line := range h.lines {
						if strings.Contains(line, "never let in") {
							t.Fatalf("%s is told: %s", h.name, line)
						}
					}
					w.Kill(i)
				}
			}
		})
	}
}
