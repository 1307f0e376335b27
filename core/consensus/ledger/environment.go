package ledger

// The variables in which a task is told why it was made, and which part it is.
const (
	EnvArrayIndex    = "HB_ARRAY_INDEX"
	EnvArrayID       = "HB_ARRAY_ID"
	EnvArrayItem     = "HB_ARRAY_ITEM" // the line that an element is for
	EnvFailedTask    = "HB_FAILED_TASK"
	EnvFailedName    = "HB_FAILED_NAME"
	EnvFailedStatus  = "HB_FAILED_STATUS"
	EnvSchedule      = "HB_SCHEDULE"
	EnvScheduledTime = "HB_SCHEDULED_TIME" // in Unix seconds
	EnvEventKind     = "HB_EVENT_KIND"
	EnvEventSubject  = "HB_EVENT_SUBJECT"
	EnvEventName     = "HB_EVENT_NAME" // the schedule or task that the event is of
	EnvEventDetail   = "HB_EVENT_DETAIL"
	EnvEventNodes    = "HB_EVENT_NODES" // where a job has begun to fail, separated by commas
)

// TellsWhy says whether a variable is one of those. A task by name takes no other
// from outside: most programs can be led astray by some variable.
func TellsWhy(name string) bool {
	switch name {
	case EnvArrayIndex, EnvArrayID, EnvArrayItem, EnvFailedTask, EnvFailedName, EnvFailedStatus,
		EnvSchedule, EnvScheduledTime, EnvEventKind, EnvEventSubject, EnvEventName, EnvEventDetail, EnvEventNodes:
		return true
	}
	return false
}
