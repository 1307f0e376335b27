package ledger

import (
	"slices"
	"testing"
	"time"

	"hb/core"
)

func TestAChannelRecoversOnlyByAMessage(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2"))
	b.addChannel("chat")
	var mails []string
	for n := range byte(6) {
		b.endsOnWeb2(n+1, exit(3*int32(1-n%2)))
		mails = append(mails, b.deliver("chat")...)
	}
	aboutChat := slices.DeleteFunc(mails, func(mail string) bool { return mail == mailExit3 || mail == mailRecovered })
	if want := []string{"failing chat-failing: failed: exit 1", "failing chat-recovered: failed: exit 1"}; !slices.Equal(aboutChat, want) {
		t.Fatalf("the mails about the chat are %q, want %q", aboutChat, want)
	}
	b.repeats()
	b.wantMails("recovered chat-recovered: succeeded", "recovered chat-failing: succeeded: chat-recovered has sent an alert in the same way")
}

func TestAnAlertThatNeverFailedShowsThatItsChannelWorks(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2"))
	b.addChannel("chat")
	b.endsOnWeb2(1, exit(3))
	b.deliver("chat")
	b.endsOnWeb2(2, exit(0))
	b.wantMails(mailRecovered, "recovered chat-failing: succeeded: chat-recovered has sent an alert in the same way")
}

func TestTwoChannelsThatReturnTogetherTellEachOther(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2"))
	b.addChannel("chat")
	b.endsOnWeb2(1, exit(3))
	b.deliver("chat")
	b.endsOnWeb2(2, exit(0))
	b.yes(pauseSchedule("chat-recovered", true))
	b.deliver("mail", "chat")
	b.yes(pauseSchedule("chat-recovered", false))
	for b.repeats() {
		b.deliver()
	}
	for _, sc := range b.Schedules() {
		if sc.State != nil || len(sc.Reports)+len(sc.Owed) > 0 {
			t.Errorf("%s has the state %v, the account %v and the outbox %v; want none", sc.Name, sc.State, sc.Reports, sc.Owed)
		}
	}
}

func TestMergedAlertsKeepTheWordsAboutAFailedCommand(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.endsOn(1, exit(3), exit(0))
	b.yes(down(Crash, 2, 1))
	b.endsOn(2, exit(3))
	b.yes(upAt(3, "web3", uint32(core.FeaturesNow)))
	b.yes(down(Crash, 3, 1))
	b.yes(fireByHand("job", 3))
	b.reviewAfter(time.Minute)
	b.deliver("mail")
	b.repeats()
	b.wantMails("failing job: failed: 1 of 1 did not succeed; it has begun to fail on web1, web2, web3")
}

func TestARecoveryThatWasDroppedUnsentIsStillOwed(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine("web2"))
	b.addChannel("chat")
	b.endsOnWeb2(1, exit(3))
	b.deliver("chat")
	b.repeats()
	b.deliver("mail") // the chat works again, but the mail cannot say so
	b.yes(dropSchedule("mail-failing"))
	b.runByHand("chat-failing", 2, exit(1))
	b.runByHand("chat-failing", 3, exit(0))
	if mails := b.deliver(); !slices.Contains(mails, "recovered chat-failing: succeeded") {
		t.Errorf("the mails are %q, want that the chat has recovered", mails)
	}
}

func TestTwoAlertsOfOneCommandKeepTheirOrder(t *testing.T) {
	b := mailed(t, core.FeaturesNow, onMachine(""))
	b.endsOn(1, exit(3))
	b.runs(b.Elements(core.TaskID(b.jobIsDue().Id))[0], exit(0))
	failing, recovered := b.lastOf("mail-failing"), b.lastOf("mail-recovered")
	if got := (Runs{b.State}).Contradicted(recovered); failing.Order != recovered.Order || len(got) != 1 || got[0] != failing {
		t.Errorf("the recovery waits for %v, want the alert %v of the same command", got, failing)
	}
}
