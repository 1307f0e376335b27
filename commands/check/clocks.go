package check

import (
	"context"
	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// wrongClocks returns the clocks that disagree with most voters, or nil if the request fails.
func wrongClocks(ctx context.Context, cl *client.Client) []api.WrongClock {
	voters, err := cl.Voters(ctx)
	if err != nil {
		return nil
	}
	return voters.WrongClocks
}

// wrongClocks describes the clocks that disagree with most voters. It returns "" if there are none.
func (v *Facts) wrongClocks() string {
	if len(v.clocks) == 0 {
		return ""
	}
	var list []string
	for _, c := range v.clocks {
		by, way := time.Duration(c.Ahead*float64(time.Second)).Round(time.Second), "ahead"
		if by < 0 {
			way = "behind"
		}
		list = append(list, fmt.Sprintf("%s is %s %s", c.Name, core.FormatDuration(by.Abs()), way))
	}
	return "wrong clocks: " + strings.Join(list, ", ")
}

// silencedSchedules names the schedules that wait for the time after one in the future, at
// which a wrong clock has fired or added them. It returns "" if there are none.
func (v *Facts) silencedSchedules() string {
	var names []string
	for _, s := range v.schedules {
		for _, at := range []*time.Time{s.Last, s.Set} {
			if at != nil && at.Sub(v.now) > time.Minute && len(s.Next) > 0 && s.Next[0].After(at.Add(-time.Minute)) {
				names = append(names, fmt.Sprintf("%s (next due %s)", s.Name, core.Stamp(s.Next[0].UnixNano())))
				break
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "schedules whose last run lies in the future, so a clock is or was wrong: " + hostlist.Some(names)
}
