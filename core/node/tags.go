package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership"
	"hb/core/node/requests"
	"hb/core/text/shellwords"
	"hb/core/wire"
)

// A node's tags are those of its configuration, and over them what was changed
// since (hb tag), which its identity file keeps. A change is on disk before anybody
// hears of it. Then the node tells it like anything else about itself, under its next
// incarnation; the leader puts it into the log, by which tasks are placed.
type tags struct {
	set     map[string]string // over those it was started with
	dropped []string          // of those; sorted
}

// retagging is one client that waits for its change.
type retagging struct {
	requests.Pending
	n     *Node
	save  uint64 // the identity that has it
	limit core.Instant
}

// tagsLimit is how long a client waits for the log to have its tags.
const tagsLimit = 5 * time.Second

// restoreTags takes up what the identity has kept. What no longer fits beside the tags
// that the node is started with now is left out, and named.
func (n *Node) restoreTags(id *wire.Identity) {
	n.tags.set, n.tags.dropped = maps.Clone(id.GetTags()), slices.Clone(id.GetDroppedTags())
	var out []string
	for _, k := range slices.Backward(slices.Sorted(maps.Keys(n.tags.set))) {
		if wire.CheckLabels(n.self.Name, n.self.Version, n.ownTags()) == nil {
			break
		}
		delete(n.tags.set, k)
		out = append(out, k)
	}
	if len(out) > 0 {
		n.log(true, fmt.Sprintf("the tags of hb.toml and hb tag take more than %d bytes together; these tags of hb tag are ignored: %s", wire.MaxTags, strings.Join(out, ", ")))
	}
}

// ownTags are the labels of this node now.
func (n *Node) ownTags() map[string]string { return n.tags.over(n.opts.Tags) }

// Apply records q in an identity, and returns the tags that result with the configured ones.
func (q SetTags) Apply(id *wire.Identity, configured map[string]string) map[string]string {
	t := tags{id.Tags, id.DroppedTags}
	t.change(q, configured)
	id.Tags, id.DroppedTags = t.set, t.dropped
	return t.over(configured)
}

// over returns the configured tags with these changes.
func (t *tags) over(configured map[string]string) map[string]string {
	all := maps.Clone(configured)
	if all == nil {
		all = map[string]string{}
	}
	for _, k := range t.dropped {
		delete(all, k)
	}
	maps.Copy(all, t.set)
	return all
}

// setTags changes them.
func (n *Node) setTags(id uint64, q SetTags) {
	if q.Reload {
		n.reloadTags(id, q.Set)
		return
	}
	if !n.self.Joined {
		n.clients.Reply(id, core.Faultf(core.CodeBusy, "%s is not in a cluster yet", n.self.Name).WithHint("hb wait ready waits until it is"))
		return
	}
	before := n.tags
	n.tags.change(q, n.opts.Tags)
	if err := wire.CheckLabels(n.self.Name, n.self.Version, n.ownTags()); err != nil {
		n.tags = before
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "these tags cannot be sent to the other members: %v", err))
		return
	}
	n.saveIdentity(n.self.Cluster, n.self.ClusterName)
	n.commit.Audit(id, n.self.Name, tagsText(q))
	n.clients.Wait(&retagging{Pending: requests.Pending{ID: id}, n: n, save: n.self.saves, limit: n.now.Add(tagsLimit)})
}

// reloadTags replaces the configured tags. Those of hb tag still override them, as after a restart.
func (n *Node) reloadTags(id uint64, configured map[string]string) {
	before := n.opts.Tags
	n.opts.Tags = configured
	own := n.ownTags()
	if err := wire.CheckLabels(n.self.Name, n.self.Version, own); err != nil {
		n.opts.Tags = before
		n.clients.Reply(id, core.Faultf(core.CodeBadInput, "the tags of hb.toml do not fit beside those of hb tag: %v", err))
		return
	}
	for _, k := range slices.Sorted(maps.Keys(configured)) {
		if v := configured[k]; v != before[k] && v != own[k] {
			n.log(true, fmt.Sprintf("the tag %s of hb.toml has no effect, because hb tag overrides it; hb tag %s ends that", k, shellwords.Quote(k+"="+v)))
		}
	}
	n.tagsSaved()
	n.clients.Wait(&retagging{Pending: requests.Pending{ID: id}, n: n, save: n.self.saves, limit: n.now.Add(tagsLimit)})
}

// tagsText says in a few words what was asked for; names of tags may be long.
func tagsText(q SetTags) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(q.Set)) {
		parts = append(parts, k+"="+q.Set[k])
	}
	for _, k := range slices.Sorted(slices.Values(q.Drop)) {
		parts = append(parts, "no "+k)
	}
	text := "tagged " + strings.Join(parts, ", ")
	if len(text) > tagsTold {
		text = strings.ToValidUTF8(text[:tagsTold], "") + "…"
	}
	return text
}

// tagsTold is how many bytes of them are written down.
const tagsTold = 200

// change applies q. It keeps only what differs from the configured tags.
func (t *tags) change(q SetTags, configured map[string]string) {
	set, dropped := map[string]string{}, slices.Clone(t.dropped)
	maps.Copy(set, t.set)
	for _, k := range q.Drop {
		delete(set, k)
		dropped = append(dropped, k)
	}
	for k, v := range q.Set { // in any order: each is a key of its own
		set[k] = v
		dropped = slices.DeleteFunc(dropped, func(d string) bool { return d == k })
		if given, is := configured[k]; is && given == v {
			delete(set, k)
		}
	}
	dropped = slices.DeleteFunc(dropped, func(k string) bool { _, given := configured[k]; return !given })
	slices.Sort(dropped)
	t.set, t.dropped = set, slices.Compact(dropped)
}

// tagsSaved tells everybody of the tags once all that was asked for is on disk.
func (n *Node) tagsSaved() {
	if n.self.saved == n.self.saves && !maps.Equal(n.membership.Table().Self().Tags, n.ownTags()) {
		n.memberships.Do(n.now, membership.Retag{Tags: n.ownTags()})
		n.agreeSoon()
	}
}

// Serve answers when the log has the change.
func (w *retagging) Serve() core.Instant {
	n := w.n
	m, known := n.ledger.Directory().Member(n.self.ID)
	switch {
	case w.save <= n.self.saved && known && m.State == directory.Up && maps.Equal(m.Row.Tags, n.ownTags()):
		n.clients.Reply(w.ID, TagsView{Tags: n.ownTags()})
	case n.now >= w.limit:
		n.clients.Reply(w.ID, core.Faultf(core.CodeNoQuorum, "the tags are set, but not in the log yet, so the leader does not use them yet to place tasks").
			WithHint("the node writes them there once there is a leader; hb leader shows whether there is one"))
	}
	return w.limit
}

// saveIdentity keeps who this node is. IdentitySaved follows for each, in order.
func (n *Node) saveIdentity(cluster core.ClusterID, name string) {
	n.self.saves++
	n.put(SaveIdentity{Identity: n.identity(cluster, name)})
}

// SetTags changes this node's own labels over those it was started with, for
// good; answered by a TagsView once the log has them. Set wins over Drop.
type SetTags struct {
	requests.Base
	Set  map[string]string
	Drop []string
	// Reload makes Set replace the configured tags instead.
	Reload bool
}

// TagsView is a node's labels.
type TagsView struct{ Tags map[string]string }
