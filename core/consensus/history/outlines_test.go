package history

import (
	"testing"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestOutlinesLeadToTheRecordsOfTheLedger(t *testing.T) {
	m := newMember(t)
	id := m.run(batch(longList), 0)
	want := m.state.Elements(id)
	m.flood()
	m.restart()
	for range 2 { // the second time from the kept index
		var got []*wire.Task
		err := m.records.Outlines(id, func(o ledger.Outline) {
			record, _ := o.Record(want[0].Spec) // compared below
			if short := ledger.OutlineOf(record); o.Status == short.Status && o.Node == short.Node {
				got = append(got, record)
			}
		})
		if err != nil || !same(got, want) {
			t.Errorf("got %d records, %v; want the %d of the ledger", len(got), err, len(want))
		}
	}
}
