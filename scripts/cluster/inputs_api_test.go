package cluster

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// This file turns what core/sim/combine draws into requests of the API.

func apiSpec(w *wire.Spec) api.Spec {
	s := api.Spec{
		Name: w.Name, Argv: w.Argv, Args: w.Args, Env: w.Env, Cwd: w.Cwd, Escaped: w.Escaped, Stdin: w.Stdin,
		On: w.On, Where: w.Where, Pool: w.Pool, Prefer: w.Prefer, NoQueue: w.NoQueue, Weight: w.Weight, Urgent: w.Urgent,
		Once: w.Once, Rerun: w.Rerun, Retries: w.Retries, OnFailure: w.OnFailure, Key: w.Key, Exclusive: w.Exclusive,
		Array: w.Array, All: w.All, Parallel: w.Parallel, MaxFailures: w.MaxFailures, SkipDown: w.SkipDown,
		NoTruncate: w.NoTruncate, Here: w.Here, Umask: w.Umask, User: w.User, RetryDelay: seconds(w.RetryDelayNanos),
		Signal: w.Signal, Environment: apiBlob(w.Environment),
		TimeLimit: seconds(w.TimeLimitNanos), Keep: seconds(w.KeepNanos), Grace: seconds(w.GraceNanos),
		Files: apiBlob(w.Files), Input: apiBlob(w.Input), Items: apiBlob(w.Items),
		After: idTexts(w.After), AfterEnded: idTexts(w.AfterEnded),
		Priority: []string{"low", "normal", "high"}[w.Priority+1],
	}
	for _, a := range w.Need {
		s.Need = append(s.Need, a.Name+"="+a.Quantity())
	}
	for _, key := range w.AtMost {
		s.AtMost = append(s.AtMost, fmt.Sprintf("%s=%d", key.Name, key.Amount))
	}
	if len(w.Among) > 0 {
		var ids []string
		for _, id := range w.Among {
			ids = append(ids, core.NodeID(id).String())
		}
		s.On = strings.Join(ids, ",")
	}
	if w.AtNanos != 0 {
		at := time.Unix(0, w.AtNanos)
		s.At = &at
	}
	if w.Fetch != nil {
		s.Fetch = &api.FetchPlan{Paths: w.Fetch.Paths, Exclude: w.Fetch.Exclude, Waited: w.Fetch.Waited}
	}
	if w.Place != nil {
		s.Name, s.Argv = "", nil
		s.Place = &api.Target{To: w.Place.To, Owner: w.Place.Owner, Mode: w.Place.Mode, Backup: w.Place.Backup}
	}
	return s
}

func apiSchedule(w *wire.Schedule) api.NewSchedule {
	sc := api.NewSchedule{
		Name: w.Name, Cron: w.Cron, Zone: w.Zone, Event: w.Event, Overlap: w.Overlap, Group: w.Group, Replace: true,
		Within: seconds(w.WithinNanos), OverdueAfter: seconds(w.OverdueAfterNanos), Jitter: seconds(w.JitterNanos), Spec: apiSpec(w.Spec),
	}
	if w.Event == "" {
		sc.CatchUp = w.CatchUp
	}
	return sc
}

func seconds(nanos int64) float64 { return time.Duration(nanos).Seconds() }

func idTexts(ids [][]byte) (texts []string) {
	for _, id := range ids {
		texts = append(texts, core.TaskID(id).String())
	}
	return texts
}

func apiBlob(b *wire.Blob) *api.Blob {
	if b == nil {
		return nil
	}
	return &api.Blob{ID: hex.EncodeToString(b.Id), Size: int64(b.Size)}
}
