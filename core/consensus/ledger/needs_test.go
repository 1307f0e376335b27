package ledger

import (
	"fmt"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// amounts reads what people write: "gpu=2 mem=16G".
func amounts(t *testing.T, words string) []*wire.Amount {
	t.Helper()
	list, err := wire.ParseAmounts(strings.Fields(words))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// having is the command by which a member says what it has; it runs any command.
func having(t *testing.T, node uint64, has string, tasks ...*wire.Definition) *wire.Command {
	c := offers(node, true, tasks...)
	c.GetOffer().Has = amounts(t, has)
	return c
}

func needing(t *testing.T, words string) *wire.Spec {
	s := spec("true")
	s.Need = amounts(t, words)
	return s
}

// equipped is a cluster of web1, which has 2 gpu and 8G, and web2 with 1 gpu and 64G.
func equipped(t *testing.T) *book {
	b := newBook(t)
	b.yes(upAt(1, "web1", uint32(core.FeaturesNow)))
	b.yes(upAt(2, "web2", uint32(core.FeaturesNow)))
	b.yes(raise(uint32(core.FeaturesNow)))
	b.yes(having(t, 1, "gpu=2 mem=8G cpus=4"))
	b.yes(having(t, 2, "gpu=1 mem=64G cpus=16"))
	return b
}

func TestWhatNoMemberHasIsHopelessAndTheNearestIsNamed(t *testing.T) {
	b := equipped(t)
	b.yes(down(Crash, 1, 1)) // it may come back
	for need, want := range map[string]string{
		"gpu=2":         "",
		"gpu=1 mem=64G": "",
		"gpu=3":         "no member has 3 gpu: web1 has 2",
		"gpu=2 mem=32G": "no member has 2 gpu and 32G mem: web2 has 1 gpu",
		"mem=65G":       "no member has 65G mem: web2 has 64G",
		"gpus=1":        "no member has any gpus; did you mean gpu?",
		"tpu=1":         "no member has any tpu; did you mean gpu?",
		"fpga=1":        "no member has any fpga; a member says so in its hb.toml, under [node]: has = {fpga = 1}" + thenReload,
		"licence=1":     "no member has any licence; a member says so in its hb.toml, under [node]: has = {licence = 1}" + thenReload,
	} {
		got := ""
		if v := b.Hopeless(needing(t, need)); v != nil {
			if got = v.Message; v.Hint != "" {
				got += "; " + v.Hint
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", need, got, want)
		}
	}
	b.yes(down(directory.Left, 1, 1))
	if b.Hopeless(needing(t, "gpu=2")) == nil {
		t.Error("who has left still has its gpus")
	}
}

func TestAMembersOwnTaskNeedsAtLeastWhatItsDefinitionSays(t *testing.T) {
	b := equipped(t)
	b.yes(having(t, 1, "gpu=2 mem=8G", &wire.Definition{Name: "train", Need: amounts(t, "gpu=2 mem=1G")}))
	m, _ := b.directory.Member(1)
	for asked, want := range map[string]string{"": "gpu=2 mem=1G", "gpu=1 mem=2G": "gpu=2 mem=2G", "cpus=1": "cpus=1 gpu=2 mem=1G"} {
		spec := byName("train")
		spec.Need = amounts(t, asked)
		var got []string
		for _, a := range NeedOn(spec, m.Offer) {
			got = append(got, a.Word())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("with %q it needs %v, want %s", asked, got, want)
		}
	}
}

func TestOnlyWhatMakesSenseCanBeHad(t *testing.T) {
	b := equipped(t)
	for _, has := range [][]*wire.Amount{{{Name: "gpu"}}, {{Name: "gpu", Amount: 1}, {Name: "gpu", Amount: 1}}, {{Name: "node", Amount: 1}}} {
		c := offers(1, true)
		c.GetOffer().Has = has
		b.no(core.CodeBadInput, c)
		c = offers(1, true, &wire.Definition{Name: "train", Need: has})
		b.no(core.CodeBadInput, c)
	}
}

func TestAnOlderClusterHearsNothingOfNeeds(t *testing.T) {
	b := offered(t)
	b.yes(having(t, 2, "gpu=1", &wire.Definition{Name: "train", Need: amounts(t, "gpu=1")}))
	if m, _ := b.directory.Member(2); len(m.Offer.Has) > 0 || len(m.Offer.Tasks) != 1 || len(m.Offer.Tasks[0].Need) > 0 {
		t.Errorf("the log has taken %v", m.Offer)
	}
}

// pieces puts into words what the open grant of a task has.
func pieces(b *book, n byte) string {
	var words []string
	for _, has := range OpenAttempt(b.task(n)).Has {
		words = append(words, fmt.Sprint(has.Name, has.Pieces, has.Amount))
	}
	return strings.Join(words, " ")
}

func TestNoMoreIsGrantedThanThereIs(t *testing.T) {
	b := equipped(t)
	for n := byte(1); n <= 4; n++ {
		b.yes(submit(n, needing(t, "gpu=1 mem=3G")))
	}
	first := b.again(1, 1)
	b.again(2, 1)
	if o := b.no(core.CodeBusy, assign(3, 1, 1, 1)); !strings.Contains(o.Verdict.Message, "web1: 2 of 2 gpu taken") {
		t.Errorf("refused with %q", o.Verdict.Message)
	}
	if got := pieces(b, 1) + ", " + pieces(b, 2); got != "gpu[0] 1 mem[] 3221225472, gpu[1] 1 mem[] 3221225472" {
		t.Errorf("they have %s", got)
	}
	b.again(3, 2)
	b.yes(finish(1, first, exit(0)))
	b.again(4, 1)
	if got := pieces(b, 4); !strings.HasPrefix(got, "gpu[0]") {
		t.Errorf("the piece that came free is not given again: %s", got)
	}
	whole, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if taken := whole.Taken(1); len(taken) != 2 || taken[0].Text() != "2 gpu" || taken[1].Text() != "6G mem" {
		t.Errorf("after a snapshot %v is taken", taken)
	}
}

func TestAGrantCountsUntilItIsClosedWhateverBecomesOfItsMember(t *testing.T) {
	b := equipped(t)
	b.yes(submit(1, needing(t, "gpu=2")))
	b.yes(submit(2, needing(t, "gpu=1")))
	f := b.again(1, 1)
	b.yes(down(Crash, 1, 1))
	again := upAt(1, "web1", uint32(core.FeaturesNow))
	again.GetMemberUp().Rows[0].Instance = 2
	b.yes(again)
	b.no(core.CodeBusy, assign(2, 1, 1, 2))
	b.yes(cancel(1))
	b.no(core.CodeBusy, assign(2, 1, 1, 2))
	b.yes(finish(1, f, &wire.Result{Cancelled: true}))
	b.yes(assign(2, 1, 1, 2))
}

func TestAMemberThatHasLessLetsRunWhatRunsAndGetsNothingMore(t *testing.T) {
	b := equipped(t)
	for n := byte(1); n <= 3; n++ {
		b.yes(submit(n, needing(t, "gpu=1")))
	}
	first, second := b.again(1, 1), b.again(2, 1)
	b.yes(having(t, 1, "gpu=1 mem=8G"))
	if b.task(1).Status != Assigned || b.task(2).Status != Assigned {
		t.Error("a reload has ended what runs")
	}
	b.yes(finish(1, first, exit(0)))
	b.no(core.CodeBusy, assign(3, 1, 1, 1)) // gpu 0 is free, and one is in use
	b.yes(finish(2, second, exit(0)))
	b.again(3, 1)
}

func TestSoManyTasksWithAKeyRunAtOnceInAllTheCluster(t *testing.T) {
	b := equipped(t)
	crowd := func(words string) *wire.Spec {
		s := spec("true")
		for word := range strings.FieldsSeq(words) {
			s.AtMost = append(s.AtMost, &wire.Amount{Name: word[:len(word)-2], Amount: uint64(word[len(word)-1] - '0')})
		}
		return s
	}
	for n, s := range map[byte]string{1: "db=2", 2: "api=9 db=2", 3: "db=2", 4: "db=3", 5: "api=1", 6: "db=1"} {
		b.yes(submit(n, crowd(s)))
	}
	first := b.again(1, 1)
	b.no(core.CodeBusy, assign(6, 1, 2, 1)) // one runs, and this one wants to be alone
	second := b.again(2, 2)
	b.no(core.CodeBusy, assign(3, 1, 1, 1))
	b.no(core.CodeBusy, assign(4, 1, 1, 1)) // by the bound of those that run
	b.no(core.CodeBusy, assign(5, 1, 1, 1))
	b.yes(down(Crash, 1, 1))
	b.no(core.CodeBusy, assign(3, 1, 2, 1)) // a lost member's counts until it is taken back
	b.yes(requeue(1, first))
	b.again(4, 2)
	b.yes(finish(2, second, exit(0)))
	b.again(5, 2)
}

func TestNeedsAndKeysThatMakeNoSenseAreRefused(t *testing.T) {
	b := equipped(t)
	for _, s := range []*wire.Spec{
		{Need: []*wire.Amount{{Name: "gpu"}}},
		{Need: []*wire.Amount{{Name: "gpu", Amount: 1}, {Name: "gpu", Amount: 1}}},
		{AtMost: []*wire.Amount{{Name: "db"}}},
		{AtMost: []*wire.Amount{{Amount: 1}}},
		{AtMost: []*wire.Amount{{Name: "db", Amount: 1}, {Name: "db", Amount: 2}}},
		{AtMost: []*wire.Amount{{Name: strings.Repeat("x", MaxKeyBytes+1), Amount: 1}}},
	} {
		s.Argv = []string{"true"}
		b.no(core.CodeBadInput, submit(1, s))
	}
}

func TestATaskForAllMembersIsForThoseThatHaveWhatItNeeds(t *testing.T) {
	b := equipped(t)
	s := needing(t, "gpu=2")
	s.All = true
	b.yes(submit(1, s))
	if p := b.task(1); p.Elements != 1 || len(p.Missing) != 0 || b.Elements(tid(1))[0].Target != 1 {
		t.Errorf("it is for %d members and misses %v", p.Elements, p.Missing)
	}
}

func TestASnapshotWithAMemberThatHasTooMuchIsNotRead(t *testing.T) {
	b := equipped(t)
	m, _ := b.directory.Member(1)
	m.Offer.Has[1].Amount = 1 << 60 // pieces: a grant would list them all
	if _, err := Decode(b.Encode()); err == nil || !strings.Contains(err.Error(), "gpu=") {
		t.Errorf("it is read: %v", err)
	}
}
