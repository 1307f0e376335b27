package sim

import (
	"fmt"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/values"
	"hb/core/wire"
)

// registerKey is the key of the value that the clients of a hunt share.
const registerKey = "register"

// A register checks the history of one value. Each write has its own content, and the log gives
// their order. A write without an answer may take effect or not.
type register struct {
	w       *World
	writes  map[string]*registerWrite // by content
	history []*registerWrite          // those that have taken effect, in order
	seen    uint64                    // the highest index of the value that a client was shown
	shown   []*wire.Value
}

// A registerWrite is one hb set.
type registerWrite struct {
	host, life      int
	asked, answered moment
	seen            uint64 // of the register, when it was asked
	acknowledged    bool
	refused         bool
	index           uint64 // where it has taken effect, or 0
}

// saysNothingWritten reports whether an error promises that a change was not made.
func saysNothingWritten(f *core.Fault) bool {
	return f != nil && (f.Code == core.CodeNo || strings.HasPrefix(f.Message, "nothing was written"))
}

// setValue sets the value, at times only if it is unchanged, and then reads it on any member.
func (c *huntClients) setValue(host int) {
	r := c.register
	content := fmt.Sprint(len(r.writes))
	write := &registerWrite{host: host, life: c.w.hosts[host].life, asked: c.w.now, answered: never, seen: r.seen}
	r.writes[content] = write
	set := &wire.SetValue{Key: registerKey, Value: []byte(content)}
	if c.luck.IntN(3) == 0 {
		set.IfIndex = r.seen
	}
	reader := c.anyMember()
	if c.luck.IntN(2) == 0 { // the second read may then find the first still open
		c.getValue(reader)
	}
	c.ask(host, values.Set{Command: set}, func(call *Call) {
		if call.Lost {
			return
		}
		write.answered = c.w.now
		write.refused = saysNothingWritten(call.Fault())
		write.acknowledged = call.Fault() == nil
		r.show(call, write.seen+1) // the answer includes the write itself
		c.getValue(reader)
	})
}

// getValue makes a confirmed read.
func (c *huntClients) getValue(host int) {
	seen := c.register.seen
	c.ask(host, values.Get{Keys: []string{registerKey}, Agreed: true}, func(call *Call) { c.register.show(call, seen) })
}

// show records an answer, which must not be older than what any client had seen before the call.
func (r *register) show(call *Call, seen uint64) {
	view, ok := call.Answer().(values.View)
	if !ok {
		return
	}
	var index uint64
	for _, v := range view.Values {
		index = v.Index
		r.shown = append(r.shown, v)
	}
	if index < seen {
		r.w.fail("values are linearizable", "n%d answers %T with the value of index %d, after a client has seen that of %d", call.Host+1, call.Body, index, seen)
	}
	r.seen = max(r.seen, index)
}

// applied checks a write that the log has reached.
func (r *register) applied(o *ledger.Outcome) {
	set := o.Command.GetSetValue()
	if set.GetKey() != registerKey || o.Repeated || o.Verdict != nil {
		return
	}
	var current uint64
	if n := len(r.history); n > 0 {
		current = r.history[n-1].index
	}
	if set.IfIndex != 0 && set.IfIndex != current {
		r.w.fail("values are linearizable", "%v replaces the value of index %d", set, current)
	}
	write := r.writes[string(set.Value)]
	for _, earlier := range r.history {
		sameNode := earlier.host == write.host && earlier.life == write.life
		overtaken := sameNode && earlier.asked > write.answered
		if earlier == write || overtaken {
			r.w.fail("a late copy changes nothing", "%v of n%d, asked at %v, follows the write asked at %v", set, write.host+1, write.asked, earlier.asked)
		}
	}
	write.index = o.Fence.Index()
	r.history = append(r.history, write)
}

// checkAnswers compares all answers with the complete log.
func (r *register) checkAnswers() {
	for _, content := range sortedKeys(r.writes) {
		write := r.writes[content]
		switch {
		case write.refused && write.index != 0:
			r.w.fail("a refused change is never made", "n%d refused a write at %v, which is at index %d", write.host+1, write.answered, write.index)
		case write.acknowledged && write.index <= write.seen:
			r.w.fail("values are linearizable", "n%d acknowledged a write at %v; its index is %d, want over %d", write.host+1, write.answered, write.index, write.seen)
		}
	}
	for _, v := range r.shown {
		if write := r.writes[string(v.Value)]; write == nil || write.index != v.Index {
			r.w.fail("values are linearizable", "a client was shown %v, which the log does not have", v)
		}
	}
}
