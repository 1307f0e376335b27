package main

import (
	"context"
	"sync"
	"time"
)

// putter makes one entry durable, as one client of one node does.
type putter func(ctx context.Context) error

// load is what clients that wait for each answer got out of a cluster.
type load struct {
	done int
	took []time.Duration
	over time.Duration
	cpu  time.Duration // of the servers; only where somebody asks for it
}

func (l load) rate() float64 { return float64(l.done) / l.over.Seconds() }

// p99 returns the 99th percentile of the latency, in seconds.
func (l load) p99() float64 { return quantile(l.took, 0.99).Seconds() }

// cpuPerRequest returns the servers' CPU time for one request, in seconds.
func (l load) cpuPerRequest() float64 { return l.cpu.Seconds() / float64(max(l.done, 1)) }

// drive lets so many clients work for a while, each with its own putter.
func drive(ctx context.Context, clients int, d time.Duration, client func(n int) putter) (load, error) {
	var mu sync.Mutex
	var all load
	var failed error
	var working sync.WaitGroup
	from := time.Now()
	for n := range clients {
		put := client(n)
		working.Go(func() {
			var took []time.Duration
			var err error
			for err == nil && time.Since(from) < d {
				begun := time.Now()
				if err = put(ctx); err == nil {
					took = append(took, time.Since(begun))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			all.took = append(all.took, took...)
			if err != nil {
				failed = err
			}
		})
	}
	working.Wait()
	all.done, all.over = len(all.took), time.Since(from)
	return all, failed
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// figuresOf returns one figure of each load.
func figuresOf(loads []load, figure func(load) float64) []float64 {
	var values []float64
	for _, l := range loads {
		values = append(values, figure(l))
	}
	return values
}

// put writes entries of a size through one node.
func (i *instance) put(size int) putter {
	text := make([]byte, size)
	return func(ctx context.Context) error { return i.post(ctx, "/v1/log", text) }
}
