package control

import (
	"context"
	"encoding/hex"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/metric"
	"hb/core/node/status"
	"hb/core/wire"
)

// poolsOf describes the pools of v. It asks the leader for the slots of the workers among machines.
func poolsOf(ctx context.Context, s server, v *status.View, machines status.MembersView) []api.Pool {
	if len(v.Pools) == 0 {
		return nil
	}
	addWorkerLoads(ctx, s, &machines)
	pools, byName := make([]api.Pool, len(v.Pools)), map[string]*api.Pool{}
	for i, d := range v.Pools {
		pools[i] = api.Pool{Name: d.Pool, Waiting: d.Waiting, Running: d.Running, Slots: new(0), TokenExpires: wallTime(d.TokenExpires)}
		if d.Waiting > 0 {
			pools[i].OldestWaiting = max(0, time.Duration(v.Wall-d.Oldest).Seconds())
		}
		byName[d.Pool] = &pools[i]
	}
	for i := range machines.Members {
		m := &machines.Members[i]
		p := byName[m.Pool]
		if p == nil || m.Status != core.Alive {
			continue
		}
		p.Workers++
		switch {
		case m.Drained || p.Slots == nil:
		case m.Loaded:
			*p.Slots += int(m.Load.Slots)
		default:
			p.Slots = nil
		}
	}
	return pools
}

// poolMetrics returns a series of each figure for each pool, except for figures that are unknown.
func poolMetrics(pools []api.Pool) []metric.Family {
	if len(pools) == 0 {
		return nil
	}
	gauge := func(name, help string) metric.Family { return metric.Family{Name: name, Help: help, Kind: "gauge"} }
	waiting := gauge("hb_pool_tasks_waiting", "Tasks and elements that wait for a worker of the pool.")
	running := gauge("hb_pool_tasks_running", "Tasks and elements that the pool's workers have.")
	oldest := gauge("hb_pool_oldest_waiting_seconds", "How long the oldest of the pool's waiting tasks has waited; 0 if none waits.")
	workers := gauge("hb_pool_workers", "Workers of the pool that are up.")
	slots := gauge("hb_pool_slots", "Slots of the pool's workers that are up and not drained, used or not.")
	expiry := gauge("hb_pool_token_expiry_timestamp_seconds", "Unix time at which the pool's last valid join token expires.")
	for _, p := range pools {
		add := func(f *metric.Family, value float64) {
			f.Samples = append(f.Samples, metric.Sample{Of: [2]string{"pool", p.Name}, Value: value})
		}
		add(&waiting, float64(p.Waiting))
		add(&running, float64(p.Running))
		add(&oldest, p.OldestWaiting)
		add(&workers, float64(p.Workers))
		if p.Slots != nil {
			add(&slots, float64(*p.Slots))
		}
		if p.TokenExpires != nil {
			add(&expiry, float64(p.TokenExpires.Unix()))
		}
	}
	return []metric.Family{waiting, running, oldest, workers, slots, expiry}
}

func expiringTokensOf(tokens []*wire.JoinToken) (list []api.ExpiringToken) {
	for _, t := range tokens {
		list = append(list, api.ExpiringToken{ID: hex.EncodeToString(t.Id), Pool: t.Worker.GetPool(), Expires: time.Unix(0, t.ExpiresNanos).UTC()})
	}
	return list
}
