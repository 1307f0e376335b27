package control

import "net/http"

// route is what a path does, and what its caller must be allowed.
type route struct {
	right  Right
	handle http.Handler
}

// routes is all that the API has. Nothing is served that is not in it. A route that changes
// what a user owns says so with owned.
func (s server) routes() map[string]route {
	machines := fsmServer{s}
	return map[string]route{
		"GET /v1/members":                   {Read, handler(s.members)},
		"GET /v1/status":                    {Read, handler(s.status)},
		"GET /v1/problems":                  {Read, local{s}.problems()},
		"GET /v1/load":                      {Read, handler(s.load)},
		"GET /v1/leader":                    {Read, handler(s.leader)},
		"POST /v1/leader/transfer":          {Admin, handler(s.transfer)},
		"GET /v1/tasks":                     {Read, lister(s.tasks)},
		"POST /v1/tasks":                    {Submit, handler(s.submit)},
		"POST /v1/run":                      {Submit, handler(s.run)},
		"GET /v1/tasks/defined":             {Read, handler(s.defined)},
		"GET /v1/tasks/{id}":                {Read, handler(s.task)},
		"GET /v1/tasks/{id}/files":          {Read, http.HandlerFunc(s.left)},
		"POST /v1/files":                    {Submit, http.HandlerFunc(s.keepFile)},
		"GET /v1/files/delta":               {Submit, handler(s.offer)},
		"POST /v1/files/delta":              {Submit, http.HandlerFunc(s.keepDelta)},
		"GET /v1/tasks/{id}/wait":           {Read, handler(s.waitTask)},
		"GET /v1/tasks/{id}/output":         {Read, s.stream(s.output)},
		"GET /v1/tasks/{id}/started":        {Read, handler(s.started)},
		"GET /v1/tasks/{id}/ended":          {Read, handler(s.ended)},
		"GET /v1/tasks/{id}/changes":        {Read, handler(s.changes)},
		"POST /v1/tasks/{id}/cancel":        {Submit, s.owned(taskInPath, "cancelled", noFields(s.cancel))},
		"POST /v1/tasks/{id}/cancel-queued": {Submit, s.owned(taskInPath, "cancelled", noFields(s.cancelQueued))},
		"POST /v1/tasks/{id}/retry":         {Submit, s.owned(taskInPath, "retried", s.retry)},
		"POST /v1/tasks/{id}/delete":        {Submit, s.owned(taskInPath, "deleted", noFields(s.deleteTask))},
		"GET /v1/task-problems":             {Read, handler(s.taskProblems)},
		"POST /v1/explain":                  {Read, handler(s.explain)},
		"POST /v1/drain":                    {Admin, handler(s.drain)},
		"POST /v1/resume":                   {Admin, handler(s.resume)},
		"GET /v1/events":                    {Read, s.stream(s.events)},
		"GET /v1/log":                       {Read, s.stream(s.log)},
		"POST /v1/log":                      {Submit, handler(s.appendNote)},
		"GET /v1/log/positions":             {Read, handler(s.positions)},
		"POST /v1/probe":                    {Read, handler(s.probe)},
		"POST /v1/probe/mesh":               {Read, handler(s.probeMesh)},
		"GET /v1/wait":                      {Read, handler(s.wait)},
		"POST /v1/tags":                     {Admin, handler(s.tags)},
		"POST /v1/leave":                    {Admin, handler(s.leave)},
		"GET /v1/voters":                    {Read, handler(s.voters)},
		"POST /v1/voters":                   {Admin, handler(s.setVoters)},
		"POST /v1/voters/vote":              {Admin, handler(s.setVote)},
		"POST /v1/forget":                   {Admin, handler(s.forget)},
		"GET /v1/keys":                      {Read, handler(s.keys)},
		"POST /v1/keys/rotate":              {Admin, noFields(s.rotateKeys)},
		"GET /v1/snapshot":                  {Admin, http.HandlerFunc(s.snapshot)},

		"GET /v1/caller":         {Read, handler(describeCaller)},
		"POST /v1/config/reload": {Admin, noFields(s.reload)},

		"GET /v1/locks":          {Read, handler(s.locks)},
		"POST /v1/locks":         {Submit, asItself(s.stream(s.ownSession(s.lock)))},
		"POST /v1/locks/release": {Submit, asItself(s.owned(lockInBody, "released", s.releaseLock))},
		"POST /v1/locks/renew":   {Submit, asItself(s.inOwnSession(s.renewLock))},
		"POST /v1/locks/want":    {Submit, asItself(handler(s.wantLock))},
		"POST /v1/locks/move":    {Admin, handler(s.moveLock)},
		"POST /v1/leader/run":    {Submit, asItself(s.stream(s.ownSession(s.leaderRun)))},

		"GET /v1/values":        {Read, lister(s.values)},
		"GET /v1/values/watch":  {Read, s.stream(s.watchValues)},
		"POST /v1/values":       {Submit, s.owned(valueInBody, unaudited, s.setValue)},
		"POST /v1/values/unset": {Submit, s.owned(valueInBody, "deleted", s.unsetValue)},

		"GET /v1/state-machines":                    {Read, handler(machines.stateMachines)},
		"GET /v1/state-machines/{name}/batches":     {Read, http.HandlerFunc(machines.batches)},
		"POST /v1/state-machines/{name}/batches":    {Submit, s.owned(stateMachineInPath, unaudited, machines.addBatch)},
		"POST /v1/state-machines/{name}/checkpoint": {Submit, s.owned(stateMachineInPath, unaudited, machines.addCheckpoint)},
		"POST /v1/state-machines/{name}/failure":    {Submit, s.owned(stateMachineInPath, unaudited, machines.addFailure)},
		"POST /v1/state-machines/{name}/delete":     {Submit, s.owned(stateMachineInPath, "deleted", noFields(machines.deleteStateMachine))},

		"GET /v1/tokens":              {Admin, handler(s.tokens)},
		"POST /v1/tokens":             {Admin, handler(s.addToken)},
		"POST /v1/tokens/{id}/revoke": {Admin, noFields(s.revokeToken)},

		"GET /v1/schedules":                {Read, lister(s.schedules)},
		"POST /v1/turns":                   {Admin, handler(s.submitTurns)},
		"POST /v1/turns/explain":           {Read, handler(s.explainTurns)},
		"POST /v1/schedules":               {Submit, s.owned(scheduleInBody, "replaced", s.addSchedule)},
		"POST /v1/schedules/check":         {Submit, s.owned(scheduleInBody, unaudited, s.checkSchedule)},
		"POST /v1/schedules/apply":         {Submit, handler(s.applySchedules)},
		"GET /v1/schedules/{name}":         {Read, handler(s.schedule)},
		"POST /v1/schedules/{name}/run":    {Submit, s.owned(scheduleInPath, "ran", s.runSchedule)},
		"POST /v1/schedules/{name}/pause":  {Submit, s.owned(scheduleInPath, "paused", noFields(s.pauseSchedule))},
		"POST /v1/schedules/{name}/resume": {Submit, s.owned(scheduleInPath, "resumed", noFields(s.resumeSchedule))},
		"POST /v1/schedules/{name}/remove": {Submit, s.owned(scheduleInPath, "removed", noFields(s.removeSchedule))},

		"GET /metrics":         {Read, http.HandlerFunc(s.metrics)},
		"GET /v1/openapi.json": {Read, http.HandlerFunc(s.described)},

		"GET /debug/pprof/{name}": {Admin, http.HandlerFunc(serveProfile)},
	}
}
