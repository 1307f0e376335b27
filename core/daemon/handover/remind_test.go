package handover

import (
	"net/http"
	"os"
	"testing"
	"testing/synctest"

	"hb/core/control"
)

func TestAWorkerReplacesDamagedCopiesBeforeItGoes(t *testing.T) {
	for by := range 4 {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			task := f.handOver(f.leave(1, map[string][]byte{"a": []byte("A"), "b": randomBytes(1 << 20)}, "a", "b"))
			f.setDown(false, f.worker)
			with, _ := f.holders(1)
			for _, m := range with {
				path := m.store.path("spot", 1)
				stored, _ := os.ReadFile(path)
				stored[100] ^= 1
				f.writeFile(path, stored)
			}
			if sole := f.drain(append(f.members[:3:3], f.worker)[by], f.worker); sole.Count != 0 {
				t.Errorf("asked on machine %d: got %+v, want nothing", by, sole)
			}
			f.wantReadable(task)
		})
	}
}

func TestAWorkerDoesNotGoUnchecked(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusServiceUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.onRequest(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { w.WriteHeader(status) })
			_, stay, err := f.worker.Release(t.Context(), control.Release{Machine: f.worker.id})
			stay()
			if err == nil {
				t.Errorf("members answer %d: got success, want an error", status)
			}
		})
	}
}
