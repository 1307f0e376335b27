package handover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/wire"
)

// A worker keeps no account of what it has handed over. Before it goes, a member has those copies
// read, and reminds it of the results that it must hand over again.

const (
	// maxReminders is for how many workers at a time a member does that at their own request.
	maxReminders = 2
	// remindTries is how many members may fail to do it before a worker gives up.
	remindTries = 3
)

// remindWorker points out to a worker which of its results have no whole copy on a member that answers.
// For other machines it does nothing.
func (s *Service) remindWorker(ctx context.Context, machine status.MemberView) error {
	if s.worker || machine.Pool == "" {
		return nil
	}
	isOwn := func(t *wire.Task) bool { return mayHold(machine, t) }
	return s.searchBeforeRelease(ctx, func(ctx context.Context) error {
		var orphans []*wire.Task
		survey := s.newSurvey(answerLimit)
		survey.question = isWhole
		_, err := survey.each(ctx, isOwn, func(t *wire.Task, c copies.Census) {
			if len(c.Holders) == 0 && c.OriginMayHave {
				orphans = append(orphans, t)
			}
		})
		if !survey.pointOutTo(ctx, taskfiles.PeerOf(machine), orphans) && err == nil {
			return fmt.Errorf("%s could not be told which of them lack copies", machine.Name)
		}
		return err
	})
}

// requestReminder has a member call remindWorker for this machine, if it is a worker.
func (s *Service) requestReminder(ctx context.Context) error {
	if !s.worker {
		return nil
	}
	ctx, cancel := withHalfTheTime(ctx)
	defer cancel()
	roster, err := s.files.Roster(ctx)
	if err != nil {
		return err
	}
	var failures []error
	for _, member := range taskfiles.Rank(uint64(roster.Self), roster.Others) {
		err := s.post(ctx, member, fmt.Sprintf("/remind?from=%v", roster.Self), s.limits.silence, nil, nil)
		if err == nil {
			return nil
		}
		failures = append(failures, err)
		if len(failures) == remindTries {
			break
		}
	}
	if len(failures) == 0 {
		return nil
	}
	return core.Faultf(core.CodeBusy, "the copies of this worker's results cannot be checked: %v", failures[0]).
		WithHint("try again, or go on without the check: --force")
}

// serveRemind answers requestReminder.
func (s *Service) serveRemind(w http.ResponseWriter, r *http.Request) {
	progress := reportProgress(w, s.limits)
	_, err := io.Copy(io.Discard, io.LimitReader(progress.reader(r.Body), maxBody))
	if err == nil {
		progress.setWaiting(true)
		err = s.remindInTurn(r.Context(), senderOf(r))
	}
	progress.stop()
	if err != nil {
		refuse(w, err)
	}
}

func (s *Service) remindInTurn(ctx context.Context, worker core.NodeID) error {
	select {
	case s.reminding <- struct{}{}:
		defer func() { <-s.reminding }()
	case <-ctx.Done():
		return ctx.Err()
	}
	view, err := service.Ask[status.MembersView](ctx, s.env, status.GetMembers{Of: []core.NodeID{worker}})
	if err != nil {
		return err
	}
	if len(view.Members) == 0 {
		return errors.New("this member does not know the worker")
	}
	return s.remindWorker(ctx, view.Members[0])
}
