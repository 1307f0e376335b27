package recovery

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/authority"
	"hb/core/wire"
)

var tokenTime = time.Unix(0, 1e18)

// trustWith gives a ledger an authority and a token, which is valid at tokenTime unless it is revoked.
func trustWith(s *ledger.State, token *wire.JoinToken) {
	token.Id = []byte{0, 0, 0, 0, 1}
	token.Hash = make([]byte, 32)
	token.ExpiresNanos = tokenTime.Add(time.Hour).UnixNano()
	key := bytes.Repeat([]byte{1}, 32)
	s.Trust([]byte("ca"), &wire.Credential{Node: 1, Name: "n1", SignKey: key, WrapKey: key, Authority: []byte("sealed")}, token)
}

// hasUsableToken reports whether the ledger on a machine's disk lets another machine join.
func hasUsableToken(t *testing.T, m *machine) bool {
	t.Helper()
	state, err := ledger.Decode(m.restored().Snapshot.Data)
	must(t, err)
	if _, admitted := state.Authority().Admitted(1); !admitted {
		t.Error("the machine that had joined is no longer admitted")
	}
	return slices.ContainsFunc(state.Authority().Tokens(), func(token *wire.JoinToken) bool {
		return authority.CheckUsable(token, tokenTime.UnixNano()) == nil
	})
}

func TestARestoreRevokesAllTokens(t *testing.T) {
	s, err := Inspect("f", file(t))
	must(t, err)
	trustWith(s.Ledger, &wire.JoinToken{})
	m := &machine{t, t.TempDir(), 0}
	_, err = s.Restore(m.files(), tokenTime, luck())
	must(t, err)
	if hasUsableToken(t, m) {
		t.Error("a token of the snapshot is valid after the restore")
	}
}

func TestARecoveryRevokesTheTokensUnlessItsLogIsComplete(t *testing.T) {
	for voters, wantUsable := range map[int]bool{1: false, 2: true} {
		machines := []*machine{dataDir(t, 1, 3, 20, 20), dataDir(t, 2, 3, 20, 20)}[:voters]
		var survivors []*Survivor
		for _, m := range machines {
			s := m.look()
			trustWith(s.Ledger, &wire.JoinToken{})
			survivors = append(survivors, s)
		}
		p, err := NewPlan(survivors, true, tokenTime, luck())
		must(t, err)
		announced := p.Review().Revocation != nil
		_, err = p.Carry(machines[0].files(), luck())
		must(t, err)
		if usable := hasUsableToken(t, machines[0]); usable != wantUsable || announced == wantUsable {
			t.Errorf("with %d of 3 voters: the token is usable: %v, want %v; a revocation is announced: %v", voters, usable, wantUsable, announced)
		}
	}
}

func TestARestoreNamesThePoolsThatLoseAToken(t *testing.T) {
	for _, revoked := range []bool{false, true} {
		s, err := Inspect("f", file(t))
		must(t, err)
		trustWith(s.Ledger, &wire.JoinToken{Revoked: revoked, Worker: &wire.WorkerRights{Pool: "spot"}})
		words := strings.Join(s.Words(tokenTime), "\n")
		if !strings.Contains(words, "Join tokens: all are revoked") || strings.Contains(words, "spot") == revoked {
			t.Errorf("the pool's token was revoked before: %v; got %q, want the pool named only if its token was valid", revoked, words)
		}
	}
}
