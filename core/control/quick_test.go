package control

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hb/core/node"
)

const (
	putNote   = "POST /v1/log HTTP/1.1\r\nHost: hb\r\nContent-Length: 4\r\n\r\nnote"
	askLeader = "GET /v1/leader HTTP/1.1\r\nHost: hb\r\n\r\n"
	askVoters = "GET /v1/voters HTTP/1.1\r\nHost: hb\r\n\r\n"
)

// serveQuickly is a server behind Quicken; it gives what closes all and waits.
func serveQuickly(t *testing.T, right Right, b Backend, most int, complaints io.Writer) (path string, shut func()) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: NewServer(b), ErrorLog: log.New(complaints, "", 0), IdleTimeout: time.Minute}
	var all sync.WaitGroup
	quick := Quicken(s, b, Limit(s, l, most, func(net.Conn) Caller { return Caller{Right: right, Who: "user 1000"} }), all.Go)
	all.Go(func() {
		if err := s.Serve(quick); !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("serving ended: %v", err)
		}
	})
	shut = sync.OnceFunc(func() {
		if err := s.Shutdown(soon(t)); err != nil {
			t.Errorf("shutting down: %v", err)
		}
		all.Wait()
	})
	t.Cleanup(shut)
	return path, shut
}

// say sends what a client says, in pieces, and reads one answer.
func say(t *testing.T, conn net.Conn, in *bufio.Reader, pieces ...string) (*http.Response, string) {
	t.Helper()
	for _, piece := range pieces {
		if _, err := io.WriteString(conn, piece); err != nil {
			t.Fatal(err)
		}
	}
	answer, err := http.ReadResponse(in, nil)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer, string(body)
}

func TestTheShortCutAnswersAsTheServerDoes(t *testing.T) {
	path, _ := serveQuickly(t, Admin, backend(example), 99, io.Discard)
	for _, text := range []string{
		putNote, askLeader,
		"POST /v1/values HTTP/1.1\r\nHost: hb\r\nContent-Length: 3\r\n\r\n{\"a",
		"POST /v1/values HTTP/1.1\r\nHost: hb\r\nContent-Length: 0\r\n\r\n",
	} {
		conn, in := request(t, path, "")
		quick, quickBody := say(t, conn, in, text)
		conn, in = request(t, path, "")
		slow, slowBody := say(t, conn, in, text[:9], text[9:]) // the server's, as it comes in two pieces
		if quick.StatusCode != slow.StatusCode || quickBody != slowBody {
			t.Errorf("%q: %s %s, by the server %s %s", text, quick.Status, quickBody, slow.Status, slowBody)
		}
		for _, headers := range []http.Header{quick.Header, slow.Header} {
			if _, err := http.ParseTime(headers.Get("Date")); err != nil {
				t.Errorf("%q: %v", text, err)
			}
			headers.Del("Date")
		}
		if got, want := len(quick.Header), len(slow.Header); got != want || quick.Header.Get("Content-Type") != slow.Header.Get("Content-Type") {
			t.Errorf("%q: headers %v, by the server %v", text, quick.Header, slow.Header)
		}
	}
}

func TestAConnectionGoesOverToTheServerWhereItMust(t *testing.T) {
	path, _ := serveQuickly(t, Admin, backend(example), 9, io.Discard)
	for name, pieces := range map[string][]string{
		"another request":      {askVoters},
		"a stream":             {"GET /v1/events HTTP/1.1\r\nHost: hb\r\n\r\n"},
		"a head in two pieces": {putNote[:20], putNote[20:]},
		"a body in two pieces": {putNote[:len(putNote)-2], putNote[len(putNote)-2:]},
		"a body in chunks":     {"POST /v1/log HTTP/1.1\r\nHost: hb\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nnote\r\n0\r\n\r\n"},
		"a long body":          {"POST /v1/log HTTP/1.1\r\nHost: hb\r\nContent-Length: 9000\r\n\r\n" + strings.Repeat("n", 9000)},
	} {
		conn, in := request(t, path, "")
		for range 2 {
			if answer, body := say(t, conn, in, putNote); answer.StatusCode != 200 || !strings.Contains(body, `"41"`) {
				t.Fatalf("%s: before, %s %s", name, answer.Status, body)
			}
		}
		if answer, body := say(t, conn, in, pieces...); answer.StatusCode != 200 {
			t.Errorf("%s: %s %s", name, answer.Status, body)
		}
		if answer, body := say(t, conn, in, putNote); answer.StatusCode != 200 || !strings.Contains(body, `"41"`) {
			t.Errorf("%s: after, %s %s", name, answer.Status, body)
		}
	}
}

func TestTheShortCutLetsNobodyDoMoreThanTheServerWould(t *testing.T) {
	path, _ := serveQuickly(t, Read, backend(example), 9, io.Discard)
	conn, in := request(t, path, "")
	if answer, body := say(t, conn, in, askLeader); answer.StatusCode != 200 {
		t.Errorf("a reader may not read: %s %s", answer.Status, body)
	}
	if answer, body := say(t, conn, in, putNote); answer.StatusCode != http.StatusForbidden || !strings.Contains(body, "user 1000 may not") {
		t.Errorf("a reader may write: %s %s", answer.Status, body)
	}
}

func TestRequestsThatCameTogetherAreAnsweredInOrder(t *testing.T) {
	path, _ := serveQuickly(t, Admin, backend(example), 9, io.Discard)
	conn, in := request(t, path, "")
	_, one := say(t, conn, in, putNote+askLeader+askVoters+putNote)
	_, two := say(t, conn, in)
	_, three := say(t, conn, in)
	_, four := say(t, conn, in)
	if !strings.Contains(one, `"41"`) || !strings.Contains(two, "hb.leader/1") || !strings.Contains(three, "hb.voters/1") || four != one {
		t.Errorf("%s\n%s\n%s\n%s", one, two, three, four)
	}
}

func TestALineBreakAfterABodyIsSkipped(t *testing.T) {
	path, _ := serveQuickly(t, Admin, backend(example), 9, io.Discard)
	conn, in := request(t, path, "")
	_, one := say(t, conn, in, putNote+"\r\n"+putNote)
	if _, two := say(t, conn, in); two != one {
		t.Errorf("got %q, want %q", two, one)
	}
}

func TestOneQuickClientTooManyIsToldToTryAgain(t *testing.T) {
	path, _ := serveQuickly(t, Admin, backend(example), 1, io.Discard)
	conn, in := request(t, path, "")
	say(t, conn, in, putNote)
	other, otherIn := request(t, path, "")
	if answer, body := say(t, other, otherIn, putNote); answer.StatusCode != 429 {
		t.Errorf("the second was told %s %s", answer.Status, body)
	}
}

// held answers when it is let.
type held struct{ asked, answer chan struct{} }

func (h held) Ask(context.Context, node.Request) <-chan node.Reply {
	out := make(chan node.Reply, 1)
	h.asked <- struct{}{}
	go func() {
		<-h.answer
		out <- node.Reply{Body: node.Appended{Index: 41}, Last: true}
	}()
	return out
}

func TestClosingLetsWhoAskedHearTheAnswer(t *testing.T) {
	h := held{make(chan struct{}, 1), make(chan struct{})}
	path, shut := serveQuickly(t, Admin, h, 9, io.Discard)
	idle, _ := request(t, path, "")
	conn, in := request(t, path, putNote)
	<-h.asked
	over := make(chan struct{})
	go func() {
		shut()
		close(over)
	}()
	if _, err := idle.Read(make([]byte, 1)); err != io.EOF { // it has begun to close
		t.Errorf("the idle one: %v", err)
	}
	close(h.answer)
	if answer, body := say(t, conn, in); answer.StatusCode != 200 {
		t.Errorf("%s %s", answer.Status, body)
	}
	<-over
	if _, err := in.ReadByte(); err != io.EOF {
		t.Errorf("after the answer: %v", err)
	}
}

func TestAPanicEndsOneConnectionOnly(t *testing.T) {
	var told bytes.Buffer
	broken := true
	b := backend(func(r node.Request) []node.Reply {
		if broken {
			broken = false
			panic("a fault of ours")
		}
		return example(r)
	})
	path, shut := serveQuickly(t, Admin, b, 9, &told)
	conn, _ := request(t, path, putNote)
	if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection: %v", err)
	}
	conn, in := request(t, path, "")
	if answer, _ := say(t, conn, in, putNote); answer.StatusCode != 200 {
		t.Errorf("the next: %s", answer.Status)
	}
	shut()
	if !strings.Contains(told.String(), "a fault of ours") {
		t.Errorf("the log says %q", told.String())
	}
}

// FuzzQuickRequest: whatever comes, only what is there whole is taken, and all that is its own.
func FuzzQuickRequest(f *testing.F) {
	for _, text := range []string{putNote + putNote, askLeader, askVoters, putNote[:20]} {
		f.Add([]byte(text))
	}
	in := bufio.NewReaderSize(nil, quickBuffer)
	f.Fuzz(func(t *testing.T, b []byte) {
		r, size := quickRequest(b, in)
		if r == nil {
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil || size > len(b) || !bytes.HasSuffix(b[:size], body) || int64(len(body)) != r.ContentLength {
			t.Errorf("%q: %d bytes with the body %q, %v", b, size, body, err)
		}
	})
}
