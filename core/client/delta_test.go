package client_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

// meddler counts the bytes that a client sends, and replaces some by others of the same length.
type meddler struct {
	net.Conn
	sent     *atomic.Int64
	old, new string
}

func (m meddler) Write(b []byte) (int, error) {
	m.sent.Add(int64(len(b)))
	return m.Conn.Write(bytes.ReplaceAll(b, []byte(m.old), []byte(m.new)))
}

func TestOnlyWhatHasChangedIsUploaded(t *testing.T) {
	ctx, direct := open(t)
	data := make([]byte, 2<<20)
	_, _ = rand.NewChaCha8([32]byte{7}).Read(data) // it cannot fail
	upload := func(c *client.Client, size int) api.Blob {
		blob, err := c.UploadBlob(ctx, int64(size), func(w io.Writer) error {
			_, err := w.Write(data)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return *blob
	}
	upload(direct, len(data))
	for name, step := range map[string]struct {
		old, new string
		whole    bool
	}{
		"a small change":     {},
		"an older node":      {"GET /v1/files/delta", "GET /v1/files/other", true},
		"the bases are gone": {"base=", "gone=", true},
	} {
		var sent atomic.Int64
		c := client.New()
		c.Dial = func() (net.Conn, error) {
			conn, err := direct.Connect()
			return meddler{conn, &sent, step.old, step.new}, err
		}
		data[1<<20]++
		got := upload(c, len(data))
		if want := upload(direct, -1); got != want || sent.Load() > 1<<19 != step.whole {
			t.Errorf("%s: sent %d bytes for %v, want %v", name, sent.Load(), got, want)
		}
	}
}

func TestAnUploadReturnsTheErrorOfItsCallback(t *testing.T) {
	ctx, c := open(t)
	for _, size := range []int64{-1, 5, 3 << 20} {
		for _, want := range []error{io.EOF, client.ErrNoNode, io.ErrNoProgress} {
			calls := 0
			blob, err := c.UploadBlob(ctx, size, func(w io.Writer) error {
				calls++
				_, _ = w.Write([]byte("abc"))
				return want
			})
			if blob != nil || err != want || calls != 1 {
				t.Errorf("size %d: %v, %v after %d calls, want %v", size, blob, err, calls, want)
			}
		}
	}
}
