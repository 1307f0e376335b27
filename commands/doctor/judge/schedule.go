package judge

import "hb/core/text/hostlist"

// schedules names those whose cron line was set when hb read days in another way, and
// that are due at other times than in a crontab.
func (f *Facts) schedules() []Finding {
	if f.Node == nil || f.Node.Schedules == nil {
		return nil
	}
	var differ []string
	for _, sc := range f.Node.Schedules.Schedules {
		if !sc.Cronie && sc.Cron != nil {
			differ = append(differ, sc.Name+" ("+*sc.Cron+")")
		}
	}
	if len(differ) == 0 {
		return nil
	}
	return []Finding{warn("schedule-days", "due on other days than cron would run them: %s", hostlist.Some(differ)).
		because("these schedules were added with hb 0.1, which ran a line when either day field matched, and still follow that rule").
		mend("hb schedule show SCHEDULE says when one is due; hb schedule add with the same words makes it follow cron's rule")}
}
