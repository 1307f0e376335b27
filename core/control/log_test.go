package control

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"hb/core/api"
	"hb/core/client"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/wire"
)

// logOf returns a node whose log has these records.
func logOf(records ...status.LogRecord) backend {
	return func(r node.Request) (replies []node.Reply) {
		if _, ok := r.(status.FollowLog); !ok {
			return example(r)
		}
		for _, record := range records {
			replies = append(replies, node.Reply{Body: record})
		}
		return append(replies, last(nil)...)
	}
}

func TestAReaderOfTheLogIsToldOfEveryGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			from    uint64
			log     []status.LogRecord
			want    []string
			wantGap client.GapError
		}{
			{0, []status.LogRecord{{Index: 7}, {Index: 8}}, []string{"7", "8"}, client.GapError{}},
			{1, []status.LogRecord{{Index: 2}}, []string{"2"}, client.GapError{}},
			{5, []status.LogRecord{{Index: 7}}, nil, client.GapError{From: 5, Next: 7}},
			{0, []status.LogRecord{{Index: 7}, {Index: 9}}, []string{"7"}, client.GapError{From: 8, Next: 9}},
			{7, []status.LogRecord{{Index: 7, Kind: "gap"}}, nil, client.GapError{From: 7, Next: 8}},
		} {
			var got []string
			err := connect(t, adminServer(logOf(c.log...))).Log(soon(t), c.from, false, func(e *api.Entry) error {
				got = append(got, e.Index)
				return nil
			})
			gap := &client.GapError{}
			if err != nil && !errors.As(err, &gap) || *gap != c.wantGap || !slices.Equal(got, c.want) {
				t.Errorf("from %d in %v: got %v and %v", c.from, c.log, got, err)
			}
			_, body := raw(t, logOf(c.log...), "GET", "/v1/log?from="+number(c.from), "")
			if marked := strings.Contains(body, `"missing_from":"`+number(gap.From)+`"`); marked != (err != nil) {
				t.Errorf("from %d in %v: the API sends %s", c.from, c.log, body)
			}
		}
	})
}

func TestANoteKeepsItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, note := range []string{"", "text", "\ufffd", "a\x00\xc3"} {
			b := logOf(status.LogRecord{Index: 2, Commands: []*wire.Command{{Body: &wire.Command_Note{Note: &wire.Note{Text: []byte(note)}}}}})
			got := []byte("no entry")
			err := connect(t, adminServer(b)).Log(soon(t), 0, false, func(e *api.Entry) error {
				got = e.Commands[0].Bytes()
				return nil
			})
			if err != nil || !bytes.Equal(got, []byte(note)) {
				t.Errorf("%q comes back as %q, %v", note, got, err)
			}
		}
	})
}
