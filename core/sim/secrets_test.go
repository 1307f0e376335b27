package sim

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/node"
	"hb/core/node/values"
	"hb/core/wire"
)

// secretAt wants each host that runs to be able to open a secret.
func secretAt(t *testing.T, w *World, key, want string) {
	t.Helper()
	for i, h := range w.hosts {
		if !h.up() {
			continue
		}
		until(t, w, 20*time.Second, func() bool {
			got, f := w.Node(i).Secret(key)
			if f != nil && f.Code != core.CodeBusy && f.Code != core.CodeUnheard {
				t.Fatalf("%s: %v", h.name, f)
			}
			return f == nil && string(got) == want
		})
	}
}

func setSecret(t *testing.T, w *World, at int, key, value string) *wire.Value {
	t.Helper()
	v := answer[values.View](t, w, w.Ask(at, values.Set{Command: &wire.SetValue{Key: key, Value: []byte(value)}, Secret: true}))
	if len(v.Values) != 1 || v.Values[0].Generation == 0 || len(v.Values[0].Value) > 0 {
		t.Fatalf("whoever sets a secret is shown %v", v.Values)
	}
	return v.Values[0]
}

// Each rotation leaves the secrets as they are sealed, and takes the keys along: also of
// generations that are long forgotten, and when it was made because a member was.
func TestSecretsOutliveTheKeysThatTheyAreSealedWith(t *testing.T) {
	w := sealed(t, 21, 5)
	setSecret(t, w, 0, "old", "hunter2")
	secretAt(t, w, "old", "hunter2")
	for i := range authority.KeepKeys + 2 {
		next := rotate(t, w, i%5)
		until(t, w, 20*time.Second, func() bool { return w.keyedAlike(next) })
		if i == 3 {
			setSecret(t, w, 1, "newer", "sesame")
		}
	}
	secretAt(t, w, "old", "hunter2")
	secretAt(t, w, "newer", "sesame")

	w.Kill(4)
	newest := w.Node(0).Part().Key
	gone := core.NodeID(w.identityOf(4, 0).Node)
	answerNothing(t, w, w.Ask(0, node.Forget{Node: gone, Force: true}))
	until(t, w, 30*time.Second, func() bool { return w.keyedAlike(newest + 1) })
	secretAt(t, w, "old", "hunter2")

	// The same again is no change, though it is sealed by now with another key.
	before := setSecret(t, w, 2, "newer", "sesame")
	if again := setSecret(t, w, 3, "newer", "sesame"); again.Index != before.Index {
		t.Errorf("set to what it is, it is at %d after %d", again.Index, before.Index)
	}
	plain := w.Ask(1, values.Set{Command: &wire.SetValue{Key: "newer", Value: []byte("plain")}})
	until(t, w, 10*time.Second, func() bool { return plain.Done })
	if f := plain.Fault(); f == nil || f.Code != core.CodeBadInput || !strings.Contains(f.Message, "is a secret") {
		t.Errorf("a secret is made plain: %+v", plain.Answer())
	}
	if bytes.Contains(w.referee.ledger.Encode(), []byte("sesame")) {
		t.Error("the log has it in plain")
	}
}
