package problems

import "hb/core"

// tokens reports the tokens of fleets that are about to expire, or have expired.
func (j *judge) tokens() {
	for _, t := range j.Status.ExpiringTokens {
		whose, flags := "machines that come and go", "--forget-after DURATION"
		if t.Pool != "" {
			whose, flags = "the pool "+t.Pool, "--worker "+t.Pool
		}
		verb := "expires"
		if !t.Expires.After(j.Now) {
			verb = "expired"
		}
		j.add("token-expires", t.ID, "the join token %s of %s %s at %s", t.ID, whose, verb, core.Stamp(t.Expires.UnixNano())).
			because("after that no new machine can join, and none that was forgotten can come back").
			fix("give the fleet a new one, with the rights that hb token list shows: hb token create --ttl 365d %s", flags).
			fix("if no more machines are to join: hb token revoke %s", t.ID)
	}
}
