package recovery

import (
	"encoding/hex"
	"slices"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/authority"
)

// A Revocation describes what is lost when a new epoch revokes all join tokens.
type Revocation struct {
	// Tokens are the IDs of the tokens that could still admit a machine.
	Tokens []string
	// Pools are the sorted names of the pools that had such a token, or have workers which join
	// again by themselves.
	Pools []string
	// Members reports whether the same holds for members with --forget-after.
	Members bool
}

// revocationOf returns the revocation for a ledger, or nil if its cluster has no credentials.
func revocationOf(s *ledger.State, now time.Time) *Revocation {
	if len(s.Authority().Certificate()) == 0 {
		return nil
	}
	r := &Revocation{}
	for _, t := range s.Authority().Tokens() {
		if authority.CheckUsable(t, now.UnixNano()) == nil {
			r.Tokens = append(r.Tokens, hex.EncodeToString(t.Id))
			r.addFleet(t.Worker.GetPool(), t.ForgetAfterNanos)
		}
	}
	for _, c := range s.Authority().AllAdmitted() {
		if c.ForgetAfterNanos != 0 {
			r.addFleet(c.Worker.GetPool(), c.ForgetAfterNanos)
		}
	}
	slices.Sort(r.Pools)
	r.Pools = slices.Compact(r.Pools)
	return r
}

// addFleet records the machines that depend on a token. The pool is empty for members.
func (r *Revocation) addFleet(pool string, forgetAfterNanos int64) {
	if pool != "" {
		r.Pools = append(r.Pools, pool)
	} else if forgetAfterNanos != 0 {
		r.Members = true
	}
}

// Summary returns one line for the result of a restore or a recovery.
func (r *Revocation) Summary() string {
	if len(r.Pools) == 0 {
		return "all join tokens are revoked"
	}
	return "all join tokens are revoked; these pools need a new one (hb token create --worker POOL): " + fullList(r.Pools)
}

// words returns the paragraphs that explain the revocation. A nil Revocation has none.
func (r *Revocation) words() []string {
	if r == nil {
		return nil
	}
	words := []string{"Join tokens: all are revoked, because any of them may have been revoked meanwhile. Machines that had joined keep working, " +
		"but those that joined meanwhile need a new token. A machine that was removed meanwhile belongs to the cluster again, until you remove it with hb forget NAME."}
	if len(r.Pools) > 0 {
		words = append(words, "Pools that need a new token before workers can join, or join again (hb token create --worker POOL; hb token list shows the old options): "+fullList(r.Pools)+".")
	}
	if r.Members {
		words = append(words, "Members that join with --forget-after need a new token before they can join, or join again (hb token create --forget-after DURATION).")
	}
	return words
}
