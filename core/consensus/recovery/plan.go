package recovery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/consensus/store"
	"hb/core/machinekit/mark"
	"hb/core/wire"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Plan is a recovery that may be carried out.
type Plan struct {
	// Own is the directory whose node is to be the only voter; From the one
	// whose log goes furthest, perhaps the same.
	Own, From *Survivor
	// All are those that were compared, and Older those of an older epoch,
	// which were not.
	All, Older []*Survivor
	// Needless says why nothing need be done; empty when something must.
	Needless string
	Epoch    core.Epoch
	Index    uint64 // of the snapshot with which the epoch begins
	// Authority sees to it that the node holds the key of the cluster's authority; Anew
	// says that it begins another one in any case.
	Authority Authority
	Anew      bool
	// Loss describes the entries that a plan of NewPlanBefore gives up. It is nil in other plans.
	Loss *Loss

	now time.Time
}

// Authority begins a new authority in a ledger whose only voter is to be a node, if that
// could not open the key of the one there is. The node is zero where there was none; who
// it is then is the answer. Nil leaves the ledger as it is.
type Authority func(s *ledger.State, node core.NodeID) (core.NodeID, error)

func (a Authority) settle(s *ledger.State, node core.NodeID) (core.NodeID, error) {
	if a == nil {
		return node, nil
	}
	return a(s, node)
}

// succeeded reports whether another authority begins: people want that, or the node does not
// hold the key of the one there is.
func (p *Plan) succeeded() bool {
	c, _ := p.From.Ledger.Authority().Credential(core.NodeID(p.Own.Identity.Node))
	return len(p.From.Ledger.Authority().Certificate()) > 0 && (p.Anew || len(c.GetAuthority()) == 0)
}

// NewPlan compares what survivors hold. The first is the one to lead again. With
// force, not even a majority among them keeps it from going on. The error is or wraps a
// *core.Fault.
func NewPlan(all []*Survivor, force bool, now time.Time, r *rand.Rand) (*Plan, error) {
	p, latest, err := compare(all, now)
	if err != nil {
		return nil, err
	}
	if p.From.Panic != nil {
		return nil, p.From.refusal()
	}
	if p.onlyVoter() && !force {
		p.Needless = fmt.Sprintf("%s is the only voter of epoch %v and needs no others: start it", p.Own.Name, p.Own.Epoch())
		return p, nil
	}
	if here := p.votersHere((*Survivor).elects); len(here) > len(p.From.Voters)/2 && !force {
		return nil, core.Faultf(core.CodeNo, "%d of the %d voters are here (%s): a majority, with which nothing is lost", len(here), len(p.From.Voters), strings.Join(here, ", ")).
			WithHint("start these voters; --force recovers without them")
	}
	if p.From.Index > p.From.Commit {
		p.Own.Marks.Hit(mark.RecoverUncommitted)
	}
	p.Epoch = latest.Next(r.Uint64())
	p.Index = beginIndex(p.From.Epoch(), p.From.Written, p.From.Index, now)
	return p, nil
}

// compare begins a plan by choosing the furthest log. It also returns the latest epoch that any
// survivor knows of.
func compare(all []*Survivor, now time.Time) (*Plan, core.Epoch, error) {
	p := &Plan{Own: all[0], From: all[0], now: now}
	newest := p.Own.Epoch()
	for _, s := range all {
		if s.Cluster() != p.Own.Cluster() {
			return nil, 0, core.Faultf(core.CodeBadInput, "%s is of cluster %v, but %s of cluster %v: their logs cannot be compared", p.Own.Where, p.Own.Cluster(), s.Where, s.Cluster())
		}
		if s.Epoch().Number() > newest.Number() {
			newest = s.Epoch()
		}
	}
	number := newest
	for _, s := range all {
		if told := core.Epoch(s.Identity.Epoch); told.Number() > number.Number() {
			p.Own.Marks.Hit(mark.RecoverUnfinished)
			number = told // of a recovery that was not finished
		}
		switch {
		case s.Epoch() == newest:
			p.All = append(p.All, s)
		case s.Epoch().Number() < newest.Number():
			p.Older = append(p.Older, s)
		default:
			return nil, 0, core.Faultf(core.CodeBadInput, "%s is of epoch %v, %s of %v: the cluster was recovered twice, separately", p.All[0].Where, newest, s.Where, s.Epoch()).
				WithHint("decide which of the two is to go on, and leave out the other directory")
		}
	}
	p.From = p.All[0]
	for _, s := range p.All {
		if p.From.behind(s) {
			p.Own.Marks.Hit(mark.RecoverFromPeer)
			p.From = s
		}
	}
	if p.From.Index == 0 {
		return nil, 0, core.Faultf(core.CodeBadInput, "%s contains no log: there is nothing to recover", p.Own.Where).
			WithHint("name the directories of other survivors, or run hb recover on one of them; without any, use a backup: hb snapshot restore FILE")
	}
	return p, number, nil
}

// Review lists what the plan does with tasks and schedules.
func (p *Plan) Review() Review { return review(p.From.Ledger, p.lostUntil(), p.complete()) }

// lostUntil returns the time up to which the entries that the plan lacks may have started tasks.
func (p *Plan) lostUntil() time.Time {
	written := time.Unix(0, p.From.Written)
	if p.Loss != nil && written.After(p.now) { // this machine's clock is behind
		return written
	}
	return p.now
}

// complete reports whether the furthest log has every committed entry: the whole logs of
// a majority of several voters were compared. An only voter's may be an old copy.
// A plan that gives up entries is never complete.
func (p *Plan) complete() bool {
	if p.Loss != nil {
		return false
	}
	return len(p.From.Voters) > 1 && len(p.votersHere((*Survivor).elects)) > len(p.From.Voters)/2
}

// votersHere are the names of the voters whose directories are among those
// compared, and of which something holds with regard to the furthest log.
func (p *Plan) votersHere(holds func(s, furthest *Survivor) bool) (names []string) {
	for _, v := range p.From.Voters {
		if slices.ContainsFunc(p.All, func(s *Survivor) bool { return s.Identity.Raft == uint64(v.Raft) && holds(s, p.From) }) {
			names = append(names, v.Name)
		}
	}
	return names
}

// Words explain the plan to whoever must decide, a paragraph each. Now is Unix
// time.
func (p *Plan) Words(now time.Time) []string {
	if p.Needless != "" {
		return []string{"Nothing to do: " + p.Needless + ".",
			"If its disk was put back to an earlier copy, run hb recover --force first: otherwise fencing tokens repeat, and tasks with --once may run again."}
	}
	var words []string
	if p.Loss != nil {
		words = p.wordsBefore()
	} else {
		words = []string{p.wordsWhen(), p.wordsWhat(), p.wordsMissing(now)}
	}
	words = append(words, p.Review().Words()...)
	words = append(words, fenceWarnings(p.From.Written, p.Index, now)...)
	if p.Loss != nil {
		words = append(words, wordsPause)
	}
	if p.succeeded() {
		why := "Credentials: "
		if !p.Anew {
			why += fmt.Sprintf("only voters have the authority's key, by which machines are let in, and %s was not a voter. ", p.Own.Name)
		}
		return append(words, why+"The cluster gets a new authority; all earlier certificates and tokens are void.",
			"Afterwards: start this node, and create a token on it (hb token create). On each other surviving machine, stop the node, run hb join TOKEN, and start "+
				"it: it stays the same member. Remove members that will not come back: hb forget NAME.")
	}
	return append(words, "Afterwards: start this node. On each other surviving machine, stop the node, run hb recover --rejoin, which moves its log aside "+
		"and deletes nothing, and start it; until then it is refused. If it does not find this node, name this node in cluster.seeds of its hb.toml (or with --seed). "+
		"Remove members that will not come back: hb forget NAME.")
}

func (p *Plan) wordsWhen() string {
	here := p.votersHere(func(_, _ *Survivor) bool { return true })
	var gone []string
	for _, v := range p.From.Voters {
		if !slices.Contains(here, v.Name) {
			gone = append(gone, strings.TrimSpace(v.Name+" "+v.Addr))
		}
	}
	slices.Sort(gone) // by name: the order of raft IDs tells nobody anything
	switch {
	case p.Anew:
		return "When: only while the nodes of all other members are stopped. They are members again once they have joined."
	case p.onlyVoter():
		return fmt.Sprintf("When: only if the disk of %s, the only voter, was put back to an earlier copy. Otherwise start it instead.", p.Own.Name)
	case p.complete():
		return fmt.Sprintf("When: a majority of the %d voters is here, and can elect a leader. Start them instead, and nothing is lost.", len(p.From.Voters))
	case len(here) > len(p.From.Voters)/2:
		return p.wordsWhenDoubtful(gone)
	}
	return fmt.Sprintf("When: only if a majority of the %d voters is gone for good. Missing here: %s. If enough of them can come back, "+
		"start them instead, and nothing is lost. If they still run and are only cut off, this splits the cluster in two.",
		len(p.From.Voters), strings.Join(gone, ", "))
}

// onlyVoter reports whether the node is the only voter already, and keeps its own log.
func (p *Plan) onlyVoter() bool { return p.Own.alone() && p.From == p.Own }

// wordsWhenDoubtful is about a majority that cannot elect a leader.
func (p *Plan) wordsWhenDoubtful(gone []string) string {
	unfit := p.votersHere(func(s, furthest *Survivor) bool { return !s.elects(furthest) })
	text := fmt.Sprintf("When: a majority of the %d voters is here, but on %s the end of the log is missing or damaged, so that they cannot elect a leader. ",
		len(p.From.Voters), strings.Join(unfit, ", "))
	if len(gone) == 0 {
		return text + "Start them all first: they repair this among themselves, unless one of them cannot be started."
	}
	return text + fmt.Sprintf("Only if %s is gone for good: if it can come back, start it instead, and nothing is lost.", strings.Join(gone, ", "))
}

func (p *Plan) wordsWhat() string {
	log := "its own log"
	if p.From != p.Own {
		log = fmt.Sprintf("the log of %s (%s)", p.From.Name, p.From.Where)
	}
	extent := fmt.Sprintf("all of it up to entry %d of term %d", p.From.Index, p.From.Term)
	if p.Loss != nil {
		extent = fmt.Sprintf("but only up to entry %d", p.Loss.First-1)
	}
	return fmt.Sprintf("What: makes %s the only voter of cluster %s, with %s, %s. That begins epoch %d, at entry %d, "+
		"so that fencing tokens never go back. The present contents of %s are copied to before-N in it.",
		p.Own.Name, p.From.Ledger.Name(), log, extent, p.Epoch.Number(), p.Index, p.Own.Where)
}

func (p *Plan) wordsMissing(now time.Time) string {
	written := "never"
	if wall := p.From.Ledger.Wall(); wall != 0 {
		written = fmt.Sprintf("%s, %s ago", time.Unix(0, wall).UTC().Format(time.RFC3339), age(now.Sub(time.Unix(0, wall))))
	}
	if p.onlyVoter() {
		return fmt.Sprintf("What may be missing: whatever was acknowledged after entry %d (last written %s).", p.From.Index, written)
	}
	text := fmt.Sprintf("What may be missing: whatever the missing voters agreed on after entry %d (last written %s): tasks, results and notes "+
		"that they have acknowledged since.", p.From.Index, written)
	if p.From.Index > p.From.Commit {
		text += fmt.Sprintf(" It is not known here whether entries %d to %d were agreed on; they are kept, since they may have been.", p.From.Commit+1, p.From.Index)
	}
	return text
}

// age rounds a duration to what people want to know of it.
func age(d time.Duration) string {
	switch {
	case d < time.Minute:
		return core.FormatDuration(d.Round(time.Second))
	case d < 48*time.Hour:
		return core.FormatDuration(d.Round(time.Minute))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// Carry carries the plan out on the directory of Own, and gives where its old
// content is. The error is or wraps a *core.Fault.
func (p *Plan) Carry(files store.FS, r *rand.Rand) (kept string, err error) {
	st, found, err := store.Open(files)
	if err != nil {
		return "", err
	}
	defer st.Close()
	if !proto.Equal(found.Identity, p.Own.Identity) {
		return "", core.Faultf(core.CodeBusy, "%s has changed in the last moment", files.Path(""))
	}
	id := proto.CloneOf(found.Identity)
	id.Raft, id.Epoch = mint(r), uint64(p.Epoch)
	if _, err := p.Authority.settle(p.From.Ledger, core.NodeID(id.Node)); err != nil {
		return "", err
	}
	p.From.Ledger.Begin(p.Epoch, p.Index, core.NodeID(id.Node), core.RaftID(id.Raft))
	if p.Loss != nil {
		p.From.Ledger.PauseFully()
		ledger.Abandon(p.From.Ledger)
	}
	if !p.complete() {
		ledger.RevokeAllTokens(p.From.Ledger)
		if err := endMayHaveRun(p.From.Ledger, p.lostUntil().UnixNano()); err != nil {
			return "", err
		}
	}
	if p.Loss != nil {
		p.From.Ledger.EndWhatCannotRun()
	}
	return write(files, st, id, p.From.Ledger, max(p.From.Term, Furthest(p.All).Term)+1)
}

// write keeps what a directory holds, and makes it that of the only voter of a
// ledger's cluster.
func write(files store.FS, st *store.Store, id *wire.Identity, state *ledger.State, term uint64) (kept string, err error) {
	if kept, err = store.Backup(files); err != nil {
		return "", err
	}
	if err := st.SaveIdentity(id); err != nil {
		return kept, err
	}
	return kept, st.SaveSnapshot(alone(id, state, term), state.Applied()+1, true)
}

// alone is the snapshot from which a node starts as the only voter.
func alone(id *wire.Identity, state *ledger.State, term uint64) *raftpb.Snapshot {
	return replog.Alone(core.RaftID(id.Raft), state.Applied(), term, state.Encode())
}

// mint draws an ID that the engine does not reserve.
func mint(r *rand.Rand) uint64 {
	for {
		if v := r.Uint64(); v != 0 && v < 1<<64-2 {
			return v
		}
	}
}
