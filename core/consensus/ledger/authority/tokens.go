package authority

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

const (
	// KeepTokens limits the tokens. An unusable one stays until its room is needed, so that a machine
	// which presents it learns why it is refused.
	KeepTokens = 1000
	// MaxTokenLife is the longest lifetime of a token.
	MaxTokenLife = 10 * 365 * 24 * time.Hour

	tokenIDBytes = 5
	hashBytes    = 32
)

// Tokens returns the join tokens, the oldest first. The caller must not modify the slice.
func (v *View) Tokens() []*wire.JoinToken { return v.tokens }

// Token returns the token with an ID, or nil.
func (v *View) Token(id []byte) *wire.JoinToken {
	for _, token := range v.tokens {
		if bytes.Equal(token.Id, id) {
			return token
		}
	}
	return nil
}

// CheckUsable refuses a token that admits no further machine at a Unix time, in nanoseconds.
func CheckUsable(token *wire.JoinToken, wall int64) *wire.Verdict {
	switch {
	case token.Revoked:
		return subject.Refuse(core.CodeDenied, "token %x was revoked", token.Id)
	case wall >= token.ExpiresNanos:
		return subject.Refuse(core.CodeDenied, "token %x expired at %s; the clock of the cluster's leader says %s", token.Id, core.Stamp(token.ExpiresNanos), core.Stamp(wall))
	case token.Uses > 0 && token.Used >= token.Uses:
		return subject.Refuse(core.CodeDenied, "token %x is used up: %d of %d machines have joined with it", token.Id, token.Used, token.Uses)
	}
	return nil
}

// ExpectsWorkers reports whether a pool has an admitted worker, or a token that is usable at a time.
func (v *View) ExpectsWorkers(pool string, wall int64) bool {
	for _, token := range v.tokens {
		if token.Worker.GetPool() == pool && CheckUsable(token, wall) == nil {
			return true
		}
	}
	return v.WorkersByPool()[pool] > 0
}

// CreateToken adds a token. A repeated command changes nothing.
func (t *Table) CreateToken(x subject.Context, c *wire.CreateToken) *wire.Verdict {
	if verdict := t.CheckEnabled(); verdict != nil {
		return verdict
	}
	if len(c.GetId()) != tokenIDBytes || len(c.Hash) != hashBytes {
		return subject.Refuse(core.CodeBadInput, "a token with an ID of %d and a hash of %d bytes", len(c.GetId()), len(c.GetHash()))
	}
	if verdict := cmp.Or(checkLifetime(c), checkForgetAfter(x, c), checkWorkerOptions(x, c)); verdict != nil {
		return verdict
	}
	if old := t.Token(c.Id); old != nil {
		if bytes.Equal(old.Hash, c.Hash) {
			return nil
		}
		return subject.Refuse(core.CodeBusy, "there is a token with the ID %x", c.Id)
	}
	tokens := slices.Clone(t.tokens)
	if len(tokens) >= KeepTokens {
		i := slices.IndexFunc(tokens, func(token *wire.JoinToken) bool { return CheckUsable(token, x.Wall) != nil })
		if i < 0 {
			return subject.Refuse(core.CodeBusy, "there are already %d valid tokens, the most that a cluster can have", KeepTokens)
		}
		tokens = slices.Delete(tokens, i, i+1)
	}
	t.tokens = append(tokens, &wire.JoinToken{
		Id:               c.Id,
		Hash:             c.Hash,
		CreatedNanos:     x.Wall,
		ExpiresNanos:     x.Wall + c.TtlNanos,
		Uses:             c.Uses,
		ForgetAfterNanos: c.ForgetAfterNanos,
		Worker:           c.Worker,
	})
	return nil
}

// UseToken counts an admission against a usable token of the table.
func (t *Table) UseToken(token *wire.JoinToken) { t.editToken(token).Used++ }

// RevokeToken makes a token unusable. The machines that it has admitted stay.
func (t *Table) RevokeToken(id []byte) *wire.Verdict {
	token := t.Token(id)
	if token == nil {
		return subject.Refuse(core.CodeUnheard, "no token has the ID %x", id)
	}
	if !token.Revoked {
		t.editToken(token).Revoked = true
	}
	return nil
}

// RevokeAllTokens makes every token unusable. The machines that they have admitted stay.
func (t *Table) RevokeAllTokens() {
	for _, token := range t.tokens {
		t.editToken(token).Revoked = true
	}
}

// editToken replaces a token with a copy, and returns that for the current command to modify.
func (t *Table) editToken(old *wire.JoinToken) *wire.JoinToken {
	token := proto.CloneOf(old)
	t.tokens = slices.Clone(t.tokens)
	t.tokens[slices.Index(t.tokens, old)] = token
	return token
}
