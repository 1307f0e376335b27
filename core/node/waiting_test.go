package node

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/locktable"
	"hb/core/node/admission"
	"hb/core/node/commit"
	"hb/core/node/keys"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/replicas"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/node/work"
	"hb/core/node/workers"
	"hb/core/wire"
)

// someTask runs on the node of every leading world, and never ends.
var someTask = core.MintTaskID(1, [10]byte{1})

// stuckArray is in every leading world, too, and its last element never gets a slot.
var stuckArray = core.MintTaskID(2, [10]byte{2})

// allRequests is one of each kind, as hard to answer as possible: what it asks for does
// not happen.
func allRequests(self core.NodeID) []Request {
	spec := &wire.Spec{Name: "true", Argv: []string{"true"}}
	schedule := &wire.Schedule{Name: "nightly", Cron: "0 3 * * *", Spec: spec}
	return []Request{
		status.GetMembers{Agreed: true}, status.Get{}, status.GetFigures{}, work.GetLoad{}, tasks.GetBlobs{}, status.GetLeader{}, tasks.Submit{Task: core.TaskID{2}, Spec: spec},
		tasks.Get{Task: someTask}, tasks.Wait{Task: someTask}, tasks.ListElements{Task: someTask}, tasks.ListStarted{Task: stuckArray, Elements: []uint32{3}}, tasks.ListEnded{Task: someTask}, tasks.List{}, tasks.GetRetention{}, tasks.Delete{Task: someTask}, tasks.Cancel{Task: someTask},
		work.GetRuns{Tasks: []core.TaskID{someTask}}, tasks.Explain{Spec: spec},
		tasks.ListSchedules{Name: "nightly"}, tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: schedule}}}},
		lifecycle.Drain{Node: self, On: true, Wait: true, KillAfter: -1}, tasks.FollowOutput{Task: someTask, Follow: true},
		AppendNote{Text: []byte("x")}, status.FollowLog{Follow: true}, status.FollowEvents{Follow: true}, status.Await{Conditions: []Condition{{Kind: "members", N: 99}}},
		probe.Target{Node: aVoter}, probe.Target{Node: self}, probe.Mesh{}, lifecycle.TransferLeader{}, status.GetVoters{}, SetVoters{Target: 3}, SetVote{Node: self, Vote: directory.VoteWanted},
		status.GetPositions{}, lifecycle.ResumeCluster{}, keys.Get{}, keys.Rotate{}, GetSnapshot{}, Forget{Node: aVoter, Force: true}, locks.Hold{Session: locktable.SessionID{1}, Name: "a", Wait: true},
		locks.End{Session: locktable.SessionID{2}}, locks.List{}, locks.Want{Name: "a"}, locks.Renew{}, locks.Move{Name: "a", Forget: true}, SetTags{Set: map[string]string{"a": "b"}}, lifecycle.Leave{}, lifecycle.ResultsRead{},
		lifecycle.ConfirmLeave{}, tasks.GetCopyNotes{}, tasks.ReportCopies{},
		admitOf(42, "n2"), admission.TryEnroll{Admit: admitOf(43, "n3").Admit}, admission.GetTokens{},
		admission.Readmit{Admit: admitOf(44, "n4").Admit}, admission.Certified{Until: 1}, Forgotten{Why: core.Faultf(core.CodeBadInput, "forgotten")}, values.Get{Agreed: true}, values.Set{Command: &wire.SetValue{Key: "a"}}, values.Watch{Keys: []string{"a"}, Follow: true}, Moved{Addr: netip.MustParseAddrPort("10.0.0.1:7117")}, GetFound{},
		CheckCaller{Peer: unheardOf}, workers.Call{}, workers.CheckBlob{}, workers.CheckGrant{}, tasks.ListRetries{Original: someTask}, workers.CheckResults{}, workers.GetLoads{}, workers.Admit{Confirm: true}, workers.Crowded{Pool: "spot"}, workerEnroll(),
		replicas.List{}, replicas.Next{Name: "a"}, replicas.Change{Command: &wire.ChangeStateMachine{Name: "a"}},
		admission.ChangeToken{Command: &wire.Command{Body: &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: []byte("token")}}}},
	}
}

func workerEnroll() admission.Enroll {
	q := admitOf(45, "w")
	q.Admit.Token = []byte("spot1")
	return q
}

// patient are those that wait as long as their client does.
var patient = []Request{tasks.Wait{}, tasks.ListEnded{}, tasks.ListStarted{}, lifecycle.Drain{}, tasks.FollowOutput{}, status.FollowLog{}, status.FollowEvents{}, status.Await{}, locks.Hold{}, lifecycle.Leave{}, values.Watch{}, replicas.Next{}}

// worlds are a node that leads alone and runs a task, one whose disk hangs, one that hears
// nobody of a cluster, and one whose leader falls silent.
var worlds = map[string]func(*testing.T) *solo{
	"leads": leadsBusy,
	"disk hangs": func(t *testing.T) *solo {
		s := leadsBusy(t)
		s.hangs = true
		return s
	},
	"a token is used often": func(t *testing.T) *solo {
		s := leadsBusy(t)
		a := workerEnroll().Admit
		token := &wire.CreateToken{Id: a.Token, Hash: a.Hash, TtlNanos: int64(time.Hour), Worker: &wire.WorkerRights{Pool: "spot"}}
		s.one(admission.ChangeToken{Command: &wire.Command{Body: &wire.Command_CreateToken{CreateToken: token}}})
		for id := range uint64(110) {
			s.tell(Asked{ID: 5000 + id, Body: workerEnroll()})
			s.tell(Gone{ID: 5000 + id})
		}
		return s
	},
	"no leader": crowded,
	"lost leader": func(t *testing.T) *solo {
		s := crowded(t)
		s.hearRaft(aVoter, raftOf(aVoter), raftpb.MsgHeartbeat, 50)
		return s
	},
}

func leadsBusy(t *testing.T) *solo {
	s, notary := chartered(t, 90*24*time.Hour)
	notary.open = false // so that nobody gets a certificate
	s.one(tasks.Submit{Task: someTask, Spec: &wire.Spec{Name: "sleep", Argv: []string{"sleep", "inf"}}})
	s.one(tasks.Submit{Task: stuckArray, Spec: &wire.Spec{Name: "true", Argv: []string{"true"}, Array: 3}})
	return s
}

// open are the requests that a node has not given a last answer.
func (s *solo) open() int { return s.n.clients.Len() }

// waiters returns the requests that wait.
func (s *solo) waiters() []requests.Waiter {
	return slices.Collect(requests.Waiting[requests.Waiter](s.n.clients))
}

// proposals returns the number of open proposals.
func (s *solo) proposals() int {
	count, _ := s.n.commit.Pending()
	return count
}

func TestEveryRequestEndsWithItsTimeOrItsClientOrItsNode(t *testing.T) {
	waited := map[string]bool{}
	for world, begin := range worlds {
		for i, q := range allRequests(0) {
			kind := reflect.TypeOf(q)
			endless := slices.ContainsFunc(patient, func(p Request) bool { return reflect.TypeOf(p) == kind })
			name := fmt.Sprintf("%s, %T", world, q)
			ask := func() *solo {
				s := begin(t)
				s.tell(Asked{ID: 9999, Body: allRequests(s.n.self.ID)[i]})
				for _, w := range s.waiters() {
					waited[reflect.TypeOf(w).Elem().Name()] = true
				}
				return s
			}

			limit := 12 * time.Second
			if world == "disk hangs" {
				limit = commit.SlowCommitLimit + time.Second
			}
			s := ask()
			s.pass(limit)
			_, held := q.(locks.Hold) // its part keeps it, not the table
			if s.open() > 0 && !(endless && (len(s.waiters()) == 1 || held && s.n.locks.Next() != core.Never)) {
				t.Errorf("%s: no last answer after %v", name, limit)
			}
			if got := s.replies[9999]; s.open() == 0 && (len(got) == 0 || !got[len(got)-1].Last) {
				t.Errorf("%s: dropped without a last answer", name)
			}

			s = ask()
			s.tell(Gone{ID: 9999})
			s.pass(limit)
			if s.open() > 0 || len(s.waiters()) > 0 || s.proposals() > 0 || s.n.following && !strings.HasSuffix(world, "leader") && s.stopped == nil {
				t.Errorf("%s: of a client that has gone there is still %v, and %d proposals", name, s.waiters(), s.proposals())
			}

			s = ask()
			s.tell(Shutdown{Restart: true})
			s.until("stopped: "+name, func() bool { return s.stopped != nil })
		}
	}
	for _, kind := range typesIn(t, `func \((?:\w+ )?\*?(\w+)\) Serve\(`) {
		if !waited[kind] {
			t.Errorf("no request that is tried waits as a %s", kind)
		}
	}
	for _, kind := range typesIn(t, `(?:type |\t)([A-Z]\w+) struct ?\{\s+(?:request|requests\.Base)\s`) {
		if !slices.ContainsFunc(allRequests(0), func(q Request) bool { return reflect.TypeOf(q).Name() == kind }) {
			t.Errorf("no %s is among the requests that are tried", kind)
		}
	}
}

// typesIn returns the names that pattern captures at the start of a line, in this package and its parts.
func typesIn(t *testing.T, pattern string) (types []string) {
	t.Helper()
	files, err := filepath.Glob("*.go")
	below, belowErr := filepath.Glob("*/*.go")
	files = slices.DeleteFunc(append(files, below...), func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	if err = errors.Join(err, belowErr); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^`+pattern).FindAllSubmatch(text, -1) {
			types = append(types, string(m[1]))
		}
	}
	if len(types) < 10 {
		t.Fatalf("%s matches only %v", pattern, types)
	}
	return types
}
