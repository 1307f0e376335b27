package handover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"hb/core"
	"hb/core/daemon/taskfiles"
	"hb/core/tasks/runnerd"
)

const (
	// watchEvery is how often a member with copies looks for a change of the members.
	watchEvery = 5 * time.Second
	// recheckEvery is how often it counts the copies although nothing has changed. Another member
	// may have deleted a damaged one.
	recheckEvery = time.Hour
	// downWait is how long a member may be down before its copies are replaced. Results can be large,
	// so a reboot must not move them.
	downWait = 10 * time.Minute
	// leaveLimit is how long a member that leaves passes its copies on.
	leaveLimit = 30 * time.Second
	// maxRanks is how many members are asked whether they have a copy.
	maxRanks = 8
	// batchSize is how many copies one such request asks about.
	batchSize = 4096
)

// repairSoon asks Run for a repair.
func (s *Service) repairSoon() {
	select {
	case s.repairDue <- struct{}{}:
	default:
	}
}

// Run replaces lost copies of the results that this member holds, until the node ends.
func (s *Service) Run() {
	ctx := s.env.Context
	var members []taskfiles.Peer
	var down int
	var due, checked time.Time // due is when a repair became necessary, or zero
	for s.env.Sleep(watchEvery) {
		pools, _ := s.store.pools() // retention reports the error
		if len(pools) == 0 {
			continue
		}
		roster, err := s.files.Roster(ctx)
		if err != nil {
			continue
		}
		changed := !slices.Equal(roster.Others, members) || roster.Down != down
		members, down = roster.Others, roster.Down
		select {
		case <-s.repairDue:
			changed = true
		default:
		}
		if due.IsZero() && (changed || time.Since(checked) >= recheckEvery) {
			due = time.Now()
		}
		if due.IsZero() || roster.Down > 0 && time.Since(due) < downWait {
			continue
		}
		due, checked = time.Time{}, time.Now()
		if err := s.repair(ctx, roster, false); err != nil && ctx.Err() == nil {
			s.warnRarely("this node cannot replace the lost copies of some results: " + err.Error())
			checked = time.Now().Add(downWait - recheckEvery)
		}
	}
}

// Leave passes this member's copies on to others, as far as leaveLimit allows. The members that stay
// replace the rest from their own copies.
func (s *Service) Leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	roster, err := s.files.Roster(ctx)
	if err == nil {
		err = s.repair(ctx, roster, true)
	}
	if err != nil {
		s.env.Log(true, "this node could not pass on all copies of results before it leaves: "+err.Error())
	}
}

// A census counts the copies of one attempt's results.
type census struct {
	fence   core.Fence
	ranked  []taskfiles.Peer
	copies  int
	lacking []taskfiles.Peer // the members that have said that they have none
}

// repair forwards each copy that is here until enough members have it. If this member is leaving,
// its own copy does not count.
func (s *Service) repair(ctx context.Context, roster taskfiles.Roster, leaving bool) error {
	copies, failed := s.store.List()
	own := 1
	if leaving {
		own = 0
	}
	wanted := min(roster.Copies, own+len(roster.Others))
	for batch := range slices.Chunk(copies, batchSize) {
		counts := make([]*census, len(batch))
		for i, c := range batch {
			counts[i] = &census{fence: c.Fence, ranked: taskfiles.Rank(uint64(c.Fence), roster.Others), copies: own}
		}
		for rank := range min(len(roster.Others), maxRanks) {
			if err := s.count(ctx, counts, rank, wanted); err != nil {
				return err
			}
		}
		for _, c := range counts {
			a := arrival{fence: c.fence, spare: !leaving}
			made, err := s.forward(ctx, a, c.lacking, wanted-c.copies, nil)
			if c.copies+made < wanted && !isMissing(err) { // or else it has just expired
				failed = cmp.Or(failed, err)
			}
		}
	}
	return cmp.Or(ctx.Err(), failed)
}

// count asks, for each attempt with too few known copies, the member that has this rank for it.
func (s *Service) count(ctx context.Context, counts []*census, rank, wanted int) error {
	byMember := map[taskfiles.Peer][]*census{}
	for _, c := range counts {
		if c.copies < wanted {
			byMember[c.ranked[rank]] = append(byMember[c.ranked[rank]], c)
		}
	}
	for member, asked := range byMember {
		has, err := s.askHas(ctx, member, asked)
		if err != nil {
			return fmt.Errorf("%s: %w", member.Name(), err)
		}
		for i, c := range asked {
			if has[i] {
				c.copies++
			} else {
				c.lacking = append(c.lacking, member)
			}
		}
	}
	return nil
}

// askHas asks a member which of some attempts' results it has.
func (s *Service) askHas(ctx context.Context, member taskfiles.Peer, asked []*census) ([]bool, error) {
	fences := make([]uint64, len(asked))
	for i, c := range asked {
		fences[i] = uint64(c.fence)
	}
	body, err := json.Marshal(fences)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.limits.silence)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%v/copies", member.Addr), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header["Idempotency-Key"] = nil // lets net/http repeat it after a stale connection
	answer, err := s.files.Fetcher.Client().Do(r)
	if err != nil {
		return nil, causeOf(ctx, err)
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	var has []bool
	err = json.NewDecoder(io.LimitReader(answer.Body, 8*batchSize)).Decode(&has)
	if err != nil || len(has) != len(asked) {
		return nil, fmt.Errorf("it answers %s, without a list of its copies", answer.Status)
	}
	return has, nil
}

// serveHas answers askHas. The original of an attempt that ran here counts as a copy.
func (s *Service) serveHas(w http.ResponseWriter, r *http.Request) {
	var fences []uint64
	if err := json.NewDecoder(io.LimitReader(r.Body, 24*batchSize)).Decode(&fences); err != nil {
		http.Error(w, "expected a list of fences", http.StatusBadRequest)
		return
	}
	has := make([]bool, len(fences))
	for i, f := range fences {
		_, err := s.store.find(core.Fence(f))
		has[i] = err == nil || runnerd.HasLeft(s.dataDir, core.Fence(f))
	}
	_ = json.NewEncoder(w).Encode(has) // a member that has gone asks again
}
