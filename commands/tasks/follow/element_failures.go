package follow

import (
	"fmt"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/text/shellwords"
)

// This file puts the failure of one element into words.

// failure describes how an element has failed, or returns "".
func (p *elementPrinter) failure(t *api.Task) string {
	switch cannotRun := t.Result != nil && t.Result.Error != nil; {
	case t.Exit != nil && *t.Exit == 0:
	case t.ReasonCause == core.CauseSkipped: // noteMissing names its member
	case t.ReasonCause == core.CauseCancelled && isUnstarted(t) && !p.rolling && isRollout(p.run.record):
		return "not started: " + render.Text(t.Reason)
	case cannotRun && p.rolling:
		return *t.Result.Error
	case cannotRun:
		return "cannot run: " + *t.Result.Error
	case !p.rolling && t.ReasonCause == core.CauseNotStarted:
		return render.Text(t.Reason)
	case !p.rolling && needsReason(t):
		return statusText(t.Status, t.Exit) + ": " + render.Text(t.Reason)
	case !p.rolling:
		return statusText(t.Status, t.Exit)
	case isUnprovenReboot(t):
		return "reboot unknown: the node has restarted, but the kernel's boot ID is unchanged, as after systemctl soft-reboot"
	case len(t.Attempts) > 0 && needsReason(t):
		return t.Name + " " + statusText(t.Status, t.Exit) + ": " + render.Text(t.Reason)
	case len(t.Attempts) > 0:
		return t.Name + " " + statusText(t.Status, t.Exit) // the name says which step it was
	case t.ReasonCause != core.CauseNotStarted:
		return render.Text(t.Reason)
	}
	return ""
}

// checkFailure describes how the check of a machine has failed. It returns "" if the check has succeeded, or was
// not needed any more.
func checkFailure(t *api.Task) string {
	line := shellwords.CheckLine(t.Argv)
	if len(t.Argv) == 0 {
		line = shellwords.Join(append([]string{t.Name}, t.Args...)...)
	}
	switch {
	case t.Status == api.Succeeded, t.Status == api.Cancelled && len(t.Attempts) == 0 && !needsReason(t):
		return ""
	case t.Result != nil && t.Result.Error != nil:
		return "check cannot run (" + *t.Result.Error + "): " + line
	case needsReason(t):
		return "check " + t.Status + " (" + render.Text(t.Reason) + "): " + line
	}
	return "check " + statusText(t.Status, t.Exit) + ": " + line
}

// isUnprovenReboot reports whether a step of a rolling run is a reboot whose member has come back
// with the same boot ID. A member that stays away reports no result.
func isUnprovenReboot(t *api.Task) bool {
	return t.Name == "reboot" && len(t.Argv) == 0 && t.Status == api.Unknown && t.Result != nil
}

// needsReason reports whether hb itself has ended an element or given it up, which its status does not say.
func needsReason(t *api.Task) bool {
	return (t.Status == api.Unknown || t.Status == api.Cancelled) && t.ReasonCause == core.CauseOther
}

func statusText(status string, exit *int) string {
	if exit == nil {
		return status
	}
	return fmt.Sprintf("%s, exit %d", status, *exit)
}
