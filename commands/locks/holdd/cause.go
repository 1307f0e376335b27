package holdd

import (
	"context"
	"errors"
	"slices"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/locks/hold"
)

// diagnosisLimit bounds the search for the cause of a lost lease or a long wait, on a local network.
const diagnosisLimit = time.Second

const (
	noMajority = "this node reaches no leader with a majority (hb status says why)"
	lateAnswer = "hb got no answer in time (hb status says whether this machine is overloaded, or lacks a majority)"
)

// ExplainExpiry returns why a lease was not renewed, as far as the node can tell. Only if the cluster
// is in order does it advise a longer lease. The result is empty if there is nothing to say.
func ExplainExpiry(ctx context.Context, c *client.Client, lease time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, diagnosisLimit)
	defer cancel()
	status, err := c.Status(ctx)
	if err != nil {
		return "the node does not answer"
	}
	if doubt := doubtAboutLeader(ctx, c, status); doubt != "" {
		return doubt
	}
	for _, link := range status.Links {
		if slices.ContainsFunc(link.Between, func(end api.Named) bool { return end.ID != nil && *end.ID == status.ID }) {
			return link.Text
		}
	}
	if lease == 0 || lease >= core.Lease {
		return ""
	}
	return "on busy machines or slow links, use a --lease longer than " + core.FormatDuration(lease)
}

// doubtAboutLeader returns "" if a majority confirms the node's leader before ctx ends, and otherwise what is
// wrong. If the round-trip time is too long for diagnosisLimit, it only checks that the node knows a leader.
func doubtAboutLeader(ctx context.Context, c *client.Client, status *api.Status) string {
	far := 4*status.RoundTrip > diagnosisLimit.Seconds()
	known := status.Leader.ID != nil
	if far && known {
		return ""
	}
	if far {
		return noMajority
	}
	_, err := c.Leader(ctx, false)
	switch {
	case err == nil:
		return ""
	case known && errors.Is(err, client.ErrTimeout): // this process itself may be short of processor time
		return lateAnswer
	}
	return noMajority
}

// noteExpiry prints why the lease of a service has ended. It runs in a goroutine of its own,
// because the holder must end the command meanwhile.
func (h *holder) noteExpiry() {
	if cause := ExplainExpiry(h.ctx, h.brief, h.Options.Lease); cause != "" {
		h.post(func() { h.Note(hold.Note{Text: cause, Warn: true}) })
	}
}

// explainWait says what a long wait is for. Without a majority, the holders that the node knows may
// be long gone, so it names that cause instead. It runs in a goroutine of its own.
func (h *holder) explainWait(session string) {
	ctx, cancel := context.WithTimeout(h.ctx, diagnosisLimit)
	defer cancel()
	status, err := h.brief.Status(ctx)
	doubt := ""
	if err == nil {
		doubt = doubtAboutLeader(ctx, h.brief, status)
	}
	h.lease.InSession(session, func() {
		switch {
		case doubt == "":
			h.findHolders()
		case !h.lease.Granted():
			h.Impatient(nil, doubt)
		}
	})
}
