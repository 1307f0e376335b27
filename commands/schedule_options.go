package commands

import (
	"hb/core"
	"hb/core/api"
)

// wantedSchedule reads the flags and words of hb schedule add, and what its tasks bring
// along. Of the words those stay that say what is run.
func wantedSchedule(c *call) (*api.NewSchedule, *cargo, error) {
	want := &api.NewSchedule{
		Event: c.String("event"), Zone: c.String("tz"), Overlap: c.String("overlap"), CatchUp: c.String("catch-up"),
		Within: c.Duration("within").Seconds(), Replace: c.Bool("replace"),
	}
	into := []*string{&want.Name, &want.Cron}
	if want.Event != "" {
		into = into[:1]
	}
	if len(c.words) < len(into) {
		return nil, nil, usage("hb schedule add needs a name, and a cron line or --event").WithHint("hb schedule add rotate '*/5 * * * *' -- rotate")
	}
	for i, word := range into {
		*word = c.words[i]
	}
	c.words = c.words[len(into):]
	if err := inFront(want, c); err != nil {
		return nil, nil, err
	}
	if len(c.words)+len(c.behind) == 0 && !c.IsSet("script") {
		return nil, nil, usage("nothing to run").WithHint("%s", scheduleHint(want, []string{"CMD"}))
	}
	if err := unquoted(want, c); err != nil {
		return nil, nil, err
	}
	if len(c.words) > 1 {
		return nil, nil, usage("hb schedule add takes no further argument: %q", c.words[1]).WithHint("%s", scheduleHint(want, c.words))
	}
	spec, cargo, err := taskSpec(c)
	if err != nil {
		return nil, nil, err
	}
	if cargo.each != nil && cargo.each.count() == 0 {
		cargo.close()
		return nil, nil, core.Faultf(core.CodeBadInput, "--each %s: there are no lines, so the schedule would never run anything", c.String("each"))
	}
	want.Spec = *spec
	return want, cargo, nil
}
