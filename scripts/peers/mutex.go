package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// mutexes are clients of an etcd cluster. Each has its own connection and a session with a lease
// of ten seconds, as a holder of hb has, and keeps them from one turn to the next.
type mutexes struct {
	contenders []*concurrency.Mutex
	idle       int
}

func newMutexes(string) (worker, error) { return &mutexes{}, nil }

func newMutex(endpoint, name string) (*concurrency.Mutex, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	if err != nil {
		return nil, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	if err != nil {
		return nil, err
	}
	return concurrency.NewMutex(session, name), nil
}

// do takes the idle locks, and then has the clients take and release one lock again and again.
func (m *mutexes) do(w work) (result, error) {
	ctx := context.Background()
	for range w.Idle {
		m.idle++
		lock, err := newMutex(w.Endpoints[0], fmt.Sprint("/idle-", m.idle))
		if err == nil {
			err = lock.Lock(ctx)
		}
		if err != nil {
			return result{}, err
		}
	}
	for n := len(m.contenders); n < w.Clients; n++ {
		lock, err := newMutex(w.Endpoints[n%len(w.Endpoints)], "/contended")
		if err != nil {
			return result{}, err
		}
		m.contenders = append(m.contenders, lock)
	}
	var working sync.WaitGroup
	took, errs, from := make([][]int64, w.Clients), make([]error, w.Clients), time.Now()
	for n, lock := range m.contenders[:w.Clients] {
		working.Go(func() {
			for errs[n] == nil && time.Since(from) < time.Duration(w.Nanos) {
				begun := time.Now()
				errs[n] = errors.Join(lock.Lock(ctx), lock.Unlock(ctx))
				took[n] = append(took[n], time.Since(begun).Nanoseconds())
			}
		})
	}
	working.Wait()
	all := result{Nanos: time.Since(from).Nanoseconds()}
	for _, t := range took {
		all.Took = append(all.Took, t...)
	}
	return all, errors.Join(errs...)
}
