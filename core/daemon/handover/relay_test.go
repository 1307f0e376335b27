package handover

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"hb/core/control"
	"hb/core/daemon/handover/archive"
)

// longArchive returns an archive of a little more than 1 MiB.
func longArchive(t *testing.T) []byte {
	var b bytes.Buffer
	w := archive.NewWriter(&b, nil)
	w.BeginOutput(0, 0)
	_, err := w.Write(randomBytes(1 << 20))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// A gate is a reader that has no bytes, and ends when its channel is closed.
type gate <-chan struct{}

func (g gate) Read([]byte) (int, error) {
	<-g
	return 0, io.EOF
}

// signalCopies returns a channel that is closed when a member is first asked to store a copy.
func (f *fixture) signalCopies() <-chan struct{} {
	asked := make(chan struct{})
	signal := sync.OnceFunc(func() { close(asked) })
	f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		signal()
		next.ServeHTTP(w, r)
	})
	return asked
}

func TestALongArchiveIsPassedOnWhileItArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		data, asked := longArchive(t), f.signalCopies()
		body := io.MultiReader(bytes.NewReader(data[:1<<19]), gate(asked), bytes.NewReader(data[1<<19:]))
		copies, err := f.members[0].takeUpload(t.Context(), arrival{fence: 1, pool: "spot"}, body, nil)
		with, _ := f.holders(1)
		if copies != 2 || err != nil || len(with) != 2 {
			t.Fatalf("it reports %d copies, %v, and there are %d", copies, err, len(with))
		}
		for _, m := range with {
			if !m.store.isIntact(1, io.Discard) {
				t.Errorf("the copy on member %v is damaged", m.id)
			}
		}
	})
}

func TestAnArchiveThatBreaksOffBeforeItsEndIsStoredNowhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		ended := make(chan struct{})
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(w, r)
			close(ended)
		})
		body := io.MultiReader(bytes.NewReader(longArchive(t)), iotest.ErrReader(io.ErrUnexpectedEOF))
		if _, err := f.members[0].takeUpload(t.Context(), arrival{fence: 1, pool: "spot"}, body, nil); err == nil {
			t.Error("the upload has succeeded")
		}
		<-ended
		if with, _ := f.holders(1); len(with) != 0 {
			t.Errorf("%d members have a copy", len(with))
		}
	})
}

func TestAStalledUploadDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		data, asked := longArchive(t), f.signalCopies()
		resume, stalled := make(chan struct{}), make(chan error, 1)
		go func() {
			body := io.MultiReader(bytes.NewReader(data[:1<<19]), gate(resume), bytes.NewReader(data[1<<19:]))
			_, err := f.members[0].takeUpload(t.Context(), arrival{fence: 1, pool: "spot"}, body, nil)
			stalled <- err
		}()
		<-asked
		copies, err := f.members[0].takeUpload(t.Context(), arrival{fence: 2, pool: "spot"}, bytes.NewReader(data), nil)
		close(resume)
		if err := errors.Join(err, <-stalled); copies != 2 || err != nil {
			t.Errorf("got %d copies, %v", copies, err)
		}
	})
}

func TestAnotherMemberGetsTheCopyWhenARelayFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		var failed atomic.Bool
		f.onRequest(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if strings.HasPrefix(r.URL.Path, "/copies/") && !failed.Swap(true) {
				_, _ = io.CopyN(io.Discard, r.Body, 1<<20)
				panic(http.ErrAbortHandler)
			}
			next.ServeHTTP(w, r)
		})
		data := randomBytes(16 << 20)
		task := f.handOver(f.leave(1, map[string][]byte{"a": data}, "a"))
		with, _ := f.holders(1)
		if task.Result.Copies != 2 || len(with) != 2 {
			t.Fatalf("%d members have a copy: %v", len(with), task.Result)
		}
		for _, m := range with {
			if files, _, err := f.fetch(m, task, control.FileQuery{Path: "a"}); err != nil || files["a"] != string(data) {
				t.Errorf("member %v gives %d bytes, %v", m.id, len(files["a"]), err)
			}
		}
	})
}
