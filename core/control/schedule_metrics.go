package control

import (
	"time"

	"hb/core/consensus/ledger"
	"hb/core/metric"
	"hb/core/text/cron"
	"hb/core/wire"
)

// scheduleMetrics returns the present state of each schedule. A figure that a schedule does not
// have yet is left out.
func scheduleMetrics(schedules []*wire.Schedule, now time.Time) []metric.Family {
	seconds := func(nanos int64) (float64, bool) { return float64(nanos) / float64(time.Second), nanos != 0 }
	var families []metric.Family
	add := func(name, help string, value func(*wire.Schedule) (float64, bool)) {
		f := metric.Family{Name: name, Help: help, Kind: "gauge"}
		for _, sc := range schedules {
			if v, known := value(sc); known {
				f.Samples = append(f.Samples, metric.Sample{Of: [2]string{"name", sc.Name}, Value: v})
			}
		}
		families = append(families, f)
	}
	add("hb_schedule_failing", "Whether a task of the schedule has failed and none has succeeded since (1) or not (0).",
		func(sc *wire.Schedule) (float64, bool) { return metric.Truth(isFailing(sc)), true })
	add("hb_schedule_paused", "Whether the schedule is paused (1) or not (0).",
		func(sc *wire.Schedule) (float64, bool) { return metric.Truth(sc.Paused), true })
	add("hb_schedule_last_success_timestamp_seconds", "Unix time at which the last successful task of the schedule ended.",
		func(sc *wire.Schedule) (float64, bool) { return seconds(lastSuccess(sc)) })
	add("hb_schedule_last_duration_seconds", "How long the last ended task of the schedule ran.",
		func(sc *wire.Schedule) (float64, bool) {
			if len(sc.Runs) == 0 {
				return 0, false
			}
			return time.Duration(sc.Runs[len(sc.Runs)-1].TookNanos).Seconds(), true
		})
	zones := cron.Zones{}
	add("hb_schedule_next_due_timestamp_seconds", "Unix time at which the schedule is due next.",
		func(sc *wire.Schedule) (float64, bool) {
			if sc.Paused || sc.Cron == "" {
				return 0, false
			}
			line, err := zones.Parse(sc.Cron, sc.Zone, cron.Reading(sc.Reading))
			if err != nil {
				return 0, false
			}
			at, ever := line.Upcoming(sc.LastNanos, now.UnixNano())
			return float64(at) / float64(time.Second), ever
		})
	add("hb_schedule_overdue_timestamp_seconds", "Unix time from which the schedule is overdue unless it succeeds before.",
		func(sc *wire.Schedule) (float64, bool) {
			at, watched := ledger.OverdueAt(sc)
			return float64(at) / float64(time.Second), watched
		})
	add("hb_schedule_skipped_total", "How often the schedule was due and submitted no task.",
		func(sc *wire.Schedule) (float64, bool) { return float64(sc.Skipped), true })
	families[len(families)-1].Kind = "counter"
	return families
}
