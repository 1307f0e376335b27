package sim

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/cespare/xxhash/v2"

	"hb/core/node"
)

// RecordVariable names the environment variable with which scripts/soak same
// compares two builds. If it is "hashes", each World prints its hash and seed on
// standard error when it is closed; if it is "lines", each line of its trace with
// the hash up to there. These lines begin with RecordPrefix.
const (
	RecordVariable = "HB_SIM_RECORD"
	RecordPrefix   = "sim-hash "
)

// remembered is how many lines of the trace are kept for a violation.
const remembered = 256

// line is one thing that happened. It is kept as it was and turned to text only
// when somebody reads it, because most never are.
type line struct {
	at   moment
	host int
	what any    // a node.Event, a node.Effect, or nil
	note string // when what is nil
}

// trace hashes everything that happens, remembers the last of it and writes it
// if anybody listens.
type trace struct {
	digest digest
	out    io.Writer
	record string // the value of RecordVariable
	brief  bool   // events and effects are not hashed
	ring   [remembered]line
	n      int
}

func newTrace(out io.Writer) *trace {
	return &trace{out: out, record: os.Getenv(RecordVariable), digest: digest{hash: xxhash.New()}}
}

func (t *trace) sum() uint64 { return t.digest.sum() }

func (t *trace) event(h *host, ev node.Event) {
	t.digest.mark(h, '>')
	if !t.brief {
		t.digest.message(ev)
	}
	t.keep(line{at: h.w.now, host: h.i, what: ev})
}

func (t *trace) effect(h *host, eff node.Effect) {
	t.digest.mark(h, '<')
	if !t.brief {
		t.digest.message(eff)
	}
	t.keep(line{at: h.w.now, host: h.i, what: eff})
}

// note adds a line of the simulator's own.
func (t *trace) note(h *host, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.digest.mark(h, '#')
	t.digest.text(text)
	t.keep(line{at: h.w.now, host: h.i, note: text})
}

func (t *trace) keep(l line) {
	t.ring[t.n%remembered] = l
	t.n++
	if t.out != nil {
		fmt.Fprintln(t.out, l)
	}
	if t.record == "lines" {
		fmt.Fprintf(os.Stderr, "%s%016x %q\n", RecordPrefix, t.sum(), l)
	}
}

// close records the final hash, if that was asked for.
func (t *trace) close(seed uint64) {
	if t.record == "hashes" {
		fmt.Fprintf(os.Stderr, "%s%016x seed %d\n", RecordPrefix, t.sum(), seed)
	}
}

// tail is the last n lines, oldest first.
func (t *trace) tail(n int) string {
	var b strings.Builder
	for i := max(0, t.n-min(n, remembered)); i < t.n; i++ {
		fmt.Fprintln(&b, t.ring[i%remembered])
	}
	return b.String()
}

// String is the line as people read it: time, host, direction, what.
func (l line) String() string {
	head := fmt.Sprintf("%12.6f n%d ", l.at.Seconds(), l.host+1)
	switch what := l.what.(type) {
	case nil:
		return head + "## " + l.note
	case node.Event:
		return head + ">> " + describeEvent(what)
	case node.Effect:
		return head + "<< " + describeEffect(what)
	}
	return head + fmt.Sprintf("%T", l.what)
}

// clip shortens what people read.
func clip(s string) string {
	if len(s) > 300 {
		return s[:300] + "…"
	}
	return s
}
