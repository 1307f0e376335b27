package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"hb/core"
	"hb/core/api"
)

// refusalTime is how long a client waits for a node to refuse a body before it sends it.
const refusalTime = time.Second

// UploadBlob stores the output of write on the cluster, for use in a Spec. The size is the
// length of that output, or -1 if unknown. If it is known, the node can refuse the upload early,
// only data missing from the user's earlier uploads is sent, and write may be called more than
// once. An error of its own ends the upload, and is returned.
func (c *Client) UploadBlob(ctx context.Context, size int64, write func(io.Writer) error) (blob *api.Blob, err error) {
	if size < 0 {
		blob, err = c.uploadOnce(ctx, size, write, c.postWhole)
	} else {
		blob, err = persist(ctx, c, func() (*api.Blob, error) { return c.uploadChanged(ctx, size, write) })
	}
	if own, is := err.(callbackError); is {
		return nil, own.error
	}
	return blob, err
}

// poster sends an upload of that size in one request.
type poster func(ctx context.Context, size int64, body io.Reader) (*api.Blob, error)

func (c *Client) uploadOnce(ctx context.Context, size int64, write func(io.Writer) error, post poster) (*api.Blob, error) {
	r, w := io.Pipe()
	tried, written := tally{to: w}, make(chan error, 1)
	go func() {
		err := write(&tried)
		if err != nil {
			w.CloseWithError(callbackError{err}) // io.EOF must not pass for the end of the body
		}
		_ = w.Close() // it keeps an earlier error
		written <- err
	}()
	// Net/http waits for the end of a body, also when the context has ended.
	defer context.AfterFunc(ctx, func() { _ = r.Close() })()
	got, err := post(ctx, size, r)
	_ = r.Close() // closing a pipe cannot fail
	select {
	case failed := <-written:
		var fault *core.Fault
		switch {
		case failed != nil && !tried.broken:
			return nil, callbackError{failed}
		case errors.As(failed, &fault): // that says more than that the request broke off
			return nil, fault
		case size >= 0 && (tried.bytes > size || failed == nil && tried.bytes < size):
			return nil, core.Faultf(core.CodeBadInput, "the files changed while hb sent them").WithHint("try again when no program writes to them")
		}
	case <-ctx.Done(): // it may wait for a terminal
	}
	return got, err
}

// tally counts what somebody tries to write: of a body that is longer than was announced,
// the node takes the beginning for all.
type tally struct {
	to     io.Writer
	bytes  int64
	broken bool // a write has failed
}

// Write passes on.
func (t *tally) Write(b []byte) (int, error) {
	t.bytes += int64(len(b))
	n, err := t.to.Write(b)
	t.broken = t.broken || err != nil
	return n, err
}

func (c *Client) postFiles(ctx context.Context, path string, size int64, body io.Reader) (*api.Blob, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://hb"+path, body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = size
	req.Header.Set("Expect", "100-continue")
	transport := c.transport.Clone()
	transport.ExpectContinueTimeout = refusalTime
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, c.broken(ctx, err)
	}
	c.met.Store(true)
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBody))
	if err != nil {
		return nil, c.broken(ctx, err)
	}
	out := new(api.Blob)
	switch fault := api.DecodeError(b); {
	case fault != nil && fault.Code == core.CodeNoNode:
		return nil, lost{fault}
	case fault != nil:
		return nil, asOlder(fault)
	case resp.StatusCode != http.StatusOK || json.Unmarshal(b, out) != nil || out.ID == "":
		return nil, core.Faultf(core.CodeInternal, "the node answered HTTP %s instead of saying which files it has", resp.Status)
	}
	return out, nil
}

// DownloadBundle returns, as a tar archive, the file or directory at path in the directory of a
// task's last attempt. An empty path means the whole directory. It waits while there is no leader.
func (c *Client) DownloadBundle(ctx context.Context, task, path string) (io.ReadCloser, error) {
	return c.openBundle(ctx, task, path, url.Values{})
}

func (c *Client) openBundle(ctx context.Context, task, path string, words url.Values) (io.ReadCloser, error) {
	if path != "" {
		words.Set("path", path)
	}
	query := ""
	if len(words) > 0 {
		query = "?" + words.Encode()
	}
	resp, err := outlast(ctx, c, func() (*http.Response, error) {
		return c.do(ctx, http.MethodGet, taskPath(task, "/files")+query, nil)
	})
	if err != nil {
		return nil, err
	}
	return &bundleBody{resp.Body, ctx}, nil
}

// bundleBody words the errors of a stream.
type bundleBody struct {
	io.ReadCloser
	ctx context.Context
}

// Read passes on.
func (b *bundleBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	switch {
	case err == nil || err == io.EOF:
	case b.ctx.Err() != nil:
		err = ended(b.ctx)
	default:
		err = core.Faultf(core.CodeBusy, "the transfer stopped: the member with the files, or this machine's node, has failed or stopped").WithHint("try again when it is up again")
	}
	return n, err
}
