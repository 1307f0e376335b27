package worker

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/warnings"
	"hb/core/wire"
)

// A profile is what a worker tells the leader about itself, apart from its Options.
type profile struct {
	revision uint64
	tags     map[string]string
	sample   core.Load
	obstacle string // why no task can start here, or ""
	warnings warnings.Reporter
}

func (w *Worker) profileChanged() {
	w.profile.revision++
	w.helloSoon()
}

// ready reports whether the log has this start of the worker, with its present tags and offer.
func (w *Worker) ready() bool {
	st := w.link.status
	return w.connected() && st.Up && st.Recorded && st.Revision == w.profile.revision && st.Rejected == "" && w.unsaved == 0
}

func (w *Worker) load() core.Load {
	load := w.profile.sample
	load.Slots, load.Running, load.Granted = uint16(w.opts.Slots), uint16(w.work.runner.Running()), w.work.runner.LastGrant()
	if w.profile.obstacle != "" || w.end.begun() || w.idle.withdrawn != 0 {
		load.Slots = 0
	}
	return load
}

// sendHello sends a heartbeat. Only the leader gets the profile.
func (w *Worker) sendHello(to peer) {
	h := &wire.WorkerHello{Load: wire.NewWorkerLoad(0, w.load()), Revision: w.profile.revision, Goodbye: w.end.goodbye}
	if to == w.link.leader {
		h.Roster = w.link.roster.GetRoster()
		h.Warnings = w.profile.warnings.Take(w.now, to.id, w.link.status.GetTerm())
		if w.link.status.GetRevision() != h.Revision {
			h.Profile = &wire.WorkerProfile{Version: w.opts.Version, Features: uint32(w.opts.Features), Tags: w.profile.tags, Offer: ledger.Fitted(cmp.Or(w.opts.Offer, &wire.Offer{Free: true}), nil)}
		}
	}
	w.send(to, &wire.Envelope{Body: &wire.Envelope_WorkerHello{WorkerHello: h}})
}

func (w *Worker) setTags(client uint64, q node.SetTags) {
	configured := w.opts.Tags
	if q.Reload {
		configured, q = q.Set, node.SetTags{}
	}
	tags := q.Apply(proto.CloneOf(w.identity), configured)
	if err := wire.CheckLabels(w.opts.Name, w.opts.Version, tags); err != nil {
		w.clients.Reply(client, core.Faultf(core.CodeBadInput, "these tags cannot be sent to the leader: %v", err))
		return
	}
	w.opts.Tags, w.profile.tags = configured, tags
	w.save(func(id *wire.Identity) { q.Apply(id, configured) })
	w.profileChanged()
	deadline := w.now.Add(askTimeout)
	w.wait(client, func() {
		if w.ready() {
			w.clients.Reply(client, node.TagsView{Tags: tags})
		} else if w.now >= deadline {
			w.clients.Reply(client, core.Faultf(core.CodeNoQuorum, "the tags are set, but the leader does not use them yet").WithHint("hb status says why"))
		}
	})
}
