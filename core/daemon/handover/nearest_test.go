package handover

import (
	"bytes"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/control"
)

func TestAResultIsReadFromTheNearerCopy(t *testing.T) {
	for far := range 2 {
		synctest.Test(t, func(t *testing.T) {
			const size = 2 << 20
			f := newFixture(t)
			task := f.handOver(f.leave(7, map[string][]byte{"out": bytes.Repeat([]byte("x"), size)}, "out"))
			with, without := f.holders(7)
			var bodies atomic.Int32
			with[far].intercept.Store(new(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.Method == http.MethodGet && !strings.HasPrefix(r.Header.Get("Range"), "bytes=-") {
					bodies.Add(1)
				}
				<-time.After(80 * time.Millisecond)
				next.ServeHTTP(w, r)
			}))
			files, _, err := f.fetch(without[0], task, control.FileQuery{Path: "out"})
			if err != nil || len(files["out"]) != size {
				t.Fatalf("got %d bytes, %v; want %d", len(files["out"]), err, size)
			}
			if n := bodies.Load(); n > 0 {
				t.Errorf("holder %d is far, and got %d requests for contents; want none", far, n)
			}
		})
	}
}

func TestAWorkerHandsResultsToTheMemberAtItsSite(t *testing.T) {
	for near := range 3 {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			var farUploads atomic.Int32
			f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.URL.Path == "/results/8" {
					farUploads.Add(1)
				}
				<-time.After(20 * time.Millisecond)
				next.ServeHTTP(w, r)
			})
			f.members[near].intercept.Store(nil)
			files := map[string][]byte{"out": bytes.Repeat([]byte("x"), 2<<20)}
			f.handOver(f.leave(7, files, "out"))
			<-time.After(time.Second)
			task := f.handOver(f.leave(8, files, "out"))
			if n := farUploads.Load(); n > 0 || task.Result.Copies != 2 {
				t.Errorf("member %d is near: %d uploads to others, %d copies; want 0 and 2", near, n, task.Result.Copies)
			}
		})
	}
}
