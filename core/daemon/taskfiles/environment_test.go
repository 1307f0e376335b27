package taskfiles

import (
	"context"
	"strings"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/wire"
)

func FuzzParseEnvironment(f *testing.F) {
	for _, data := range []string{"", "A=b\x00", "A=\xff\n=\x00F%%=() { :\n}\x00", "A=b", "=secret\x00", "secret\x00"} {
		f.Add(data)
		f.Add(api.EnvironmentHeader + data)
	}
	f.Fuzz(func(t *testing.T, data string) {
		variables, err := parseEnvironment(data)
		if err != nil {
			if strings.Contains(err.Error(), "secret") {
				t.Errorf("the error quotes the input: %v", err)
			}
			return
		}
		if again := api.EnvironmentHeader + strings.Join(append(variables, ""), "\x00"); again != data {
			t.Errorf("%q became %q", data, variables)
		}
		for _, variable := range variables {
			if name, _, ok := strings.Cut(variable, "="); !ok || name == "" {
				t.Errorf("%q is accepted", variable)
			}
		}
	})
}

func TestAnEnvironmentHasAtMost4096Variables(t *testing.T) {
	for n, ok := range map[int]bool{4096: true, 4097: false} {
		if _, err := parseEnvironment(api.EnvironmentHeader + strings.Repeat("A=\x00", n)); (err == nil) != ok {
			t.Errorf("%d variables: %v", n, err)
		}
	}
}

// promisedRemoval is how long a machine may keep variables that nothing needs.
const promisedRemoval = 3*time.Minute + watchEvery

// upload gives the last machine a blob.
func (s *sites) upload(contents string) *wire.Blob {
	s.t.Helper()
	blob, err := s.all[len(s.all)-1].node.Keep(strings.NewReader(contents), -1)
	if err != nil {
		s.t.Fatal(err)
	}
	return blob
}

// beginSubmit shares the blobs of a spec from the last machine, in a request that lasts until end is called.
func (s *sites) beginSubmit(spec *wire.Spec) (end func()) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	_, err := s.all[len(s.all)-1].node.Share(ctx, spec)
	if err != nil {
		s.t.Fatal(err)
	}
	return cancel
}

// wantCopies checks how many machines have a blob, without using it.
func (s *sites) wantCopies(when string, blob *wire.Blob, want int) {
	s.t.Helper()
	got := 0
	for _, one := range s.all {
		if _, here := one.node.store.Size(blobs.ID(blob.Id)); here {
			got++
		}
	}
	if got != want {
		s.t.Fatalf("%s: %d copies, want %d", when, got, want)
	}
}

// change changes what the machines are told.
func (s *sites) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func TestVariablesGoWithTheLastRecordThatNamesThem(t *testing.T) {
	withSites(t, 3, 3, func(t *testing.T, s *sites) {
		env, input := s.upload(api.EnvironmentHeader+"TOKEN=x\x00"), s.upload("TOKEN=x\x00")
		s.beginSubmit(&wire.Spec{Environment: env, Input: input})()
		s.want(blobs.ID(env.Id), true)
		pass(10 * time.Minute)
		s.wantCopies("while the task is open", env, 3)

		s.change(func() { s.ended = map[string]bool{string(env.Id): true} })
		s.want(blobs.ID(env.Id), false)
		pass(10 * time.Minute)
		s.wantCopies("while it can be retried", env, 3)

		s.change(func() { s.ended = nil })
		pass(promisedRemoval)
		s.wantCopies("without a record", env, 0)
		s.wantCopies("other files", input, 3)
	})
}

func TestVariablesWaitForTheirSubmit(t *testing.T) {
	const variables = api.EnvironmentHeader + "TOKEN=x\x00"
	withSites(t, 3, 3, func(t *testing.T, s *sites) {
		env := s.upload(variables)
		s.change(func() { s.ended = map[string]bool{string(env.Id): true} })
		pass(10 * time.Minute)
		s.upload(variables)
		s.change(func() { s.ended = nil })
		pass(110 * time.Second)
		s.wantCopies("uploaded again while an earlier task expired", env, 1)

		s.all[2].stop()
		pass(10 * time.Minute)
		s.all[2].start()
		pass(110 * time.Second)
		s.wantCopies("after a restart", env, 1)

		end := s.beginSubmit(&wire.Spec{Environment: env})
		s.change(func() { s.noQuorum = true })
		pass(10 * time.Minute)
		s.change(func() { s.noQuorum = false })
		pass(55 * time.Second)
		s.wantCopies("after a time without a quorum", env, 3)

		pass(10 * time.Minute)
		s.wantCopies("during a slow submit", env, 1)
		end()
		pass(promisedRemoval)
		s.wantCopies("after a submit that was refused", env, 0)
	})
}

func TestAWorkerThatStopsDeletesItsVariables(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	store := blobs.Open(t.TempDir())
	m := New(Options{
		Store: store, Worker: true, Context: ctx, Warn: func(text string) { t.Error(text) },
		Ask: func(context.Context, node.Request) <-chan node.Reply {
			none := make(chan node.Reply)
			close(none)
			return none
		},
		Spawn: func(f func()) { f() },
	})
	stays := map[string]bool{api.EnvironmentHeader + "TOKEN=x\x00": false, "other input": true}
	ids := map[string]blobs.ID{}
	for contents := range stays {
		id, _, err := store.Put(strings.NewReader(contents), -1)
		if err != nil {
			t.Fatal(err)
		}
		ids[contents] = id
	}
	stop()
	m.Run()
	for contents, want := range stays {
		if _, here := store.Size(ids[contents]); here != want {
			t.Errorf("%q is on the disk: %t, want %t", contents, here, want)
		}
	}
}
