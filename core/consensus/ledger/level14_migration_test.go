package ledger

import (
	"testing"
	"time"

	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

func TestTheRiseToLevel15SendsNothingAndKeepsEachProblem(t *testing.T) {
	for name, test := range map[string]struct {
		job           *wire.Schedule
		before, after func(*book)
		kind          string
		mails         []string
	}{
		"a failed command": {
			onMachine("web2"), func(b *book) { b.endsOnWeb2(1, exit(3)) },
			func(b *book) { b.endsOnWeb2(2, exit(3)) }, jobstate.Failed, nil,
		},
		"a killed command": {
			onMachine("web2"), func(b *book) { b.endsOnWeb2(1, &wire.Result{Signal: 9}) },
			func(b *book) { b.endsOnWeb2(2, exit(3)) }, jobstate.Failed, nil,
		},
		"a lost run": {
			onMachine("web2"), func(b *book) { b.endsOnWeb2(1, &wire.Result{Lost: true}) },
			func(b *book) { b.endsOnWeb2(2, exit(3)) }, jobstate.Away, []string{mailExit3},
		},
		"one machine": {
			onMachine(""), func(b *book) { b.endsOn(1, exit(0), exit(3)) },
			func(b *book) { b.endsOn(2, exit(0), exit(3)) }, jobstate.Failed, nil,
		},
		"an open run": {
			onMachine(""), func(b *book) {
				b.endsOn(1, exit(3))
				b.reviewAfter(time.Minute)
			},
			func(b *book) {
				b.run(1, 2, 2, exit(0))
				b.endsOn(2, exit(3), exit(0))
			}, jobstate.Failed, nil,
		},
		"overdue": {
			onMachine("web2", overdueAfter(time.Hour)), (*book).jobIsOverdue,
			func(b *book) { b.endsOnWeb2(2, exit(0)) }, jobstate.Overdue, []string{mailRecovered},
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := mailed(t, 14, test.job)
			test.before(b)
			b.deliver()
			if o := b.yes(raise(15)); len(o.Also) > 0 || b.repeats() {
				t.Errorf("the rise has made the tasks %v", b.OpenTasks())
			}
			job, _ := b.Schedule("job")
			if p := job.State.GetProblems(); len(p) != 1 || p[0].Kind != test.kind || job.Failing || job.Overdue {
				t.Errorf("the job is %v, want one problem of the kind %s, and no flag", job, test.kind)
			}
			test.after(b)
			b.wantMails(test.mails...)
		})
	}
}

func TestTheRiseToLevel15TellsAnAbsenceFromAFailedCommand(t *testing.T) {
	b := mailed(t, 14, onMachine(""))
	b.yes(down(Crash, 2, 1))
	b.endsOn(1, exit(3))
	b.deliver()
	b.web2Returns()
	b.yes(raise(15))
	b.endsOn(2, exit(3), exit(3))
	b.wantMails("failing job: failed: 2 of 2 did not succeed; it has begun to fail on web2")
}
