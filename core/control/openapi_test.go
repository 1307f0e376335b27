package control

import (
	"encoding/json"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"hb/core/api"
	"hb/core/metric"
)

// operation is what a description says of a route besides what the table does.
type operation struct {
	id, summary string
	query       []string // NAME TYPE[*]: DESCRIPTION; *: may be repeated
	body        any      // nil: none; octets: raw bytes
	answer      any      // octets, words: of another kind than JSON
	stream      bool     // of answers, a line each
}

type (
	octets struct{}
	words  struct{}
)

var (
	followQuery = "follow boolean: keep the stream open and send what is new"
	staleQuery  = "stale boolean: answer with what this node knows, without asking a quorum"
)

// operations has every route.
var operations = map[string]operation{
	"GET /v1/members":           {id: "members", summary: "list the members as this node sees them", query: []string{"agreed boolean: first wait until this node has applied everything that was committed when the request came"}, answer: api.Members{}},
	"GET /v1/status":            {id: "status", summary: "describe this node and its cluster on one page", query: []string{"direct boolean: refuse the request, with the cause \"forwarded\", if it comes through a proxy; see POST /v1/locks"}, answer: api.Status{}},
	"GET /v1/problems":          {id: "listProblems", summary: "list what this node knows to be wrong, as hb-problems(7) describes it", query: []string{"confirm boolean: count a leader only if a quorum confirms it, and wait longer for its answers"}, answer: api.Problems{}},
	"GET /v1/load":              {id: "load", summary: "show the load of every member in each minute of the last hour, as far as this node has heard of it", answer: api.Load{}},
	"GET /v1/leader":            {id: "leader", summary: "show which member leads, confirmed by a quorum", query: []string{staleQuery}, answer: api.Leader{}},
	"POST /v1/leader/transfer":  {id: "transferLeader", summary: "make another voter the leader: the one named in to, or else the best one", body: api.TransferBody{}, answer: api.Leader{}},
	"POST /v1/leader/run":       {id: "holdLeadership", summary: "report for how long this node surely leads, a line for each extension; the stream ends when the client closes the connection", query: []string{commandQuery, confirmQuery, directQuery}, body: api.NewLock{}, answer: api.Lock{}, stream: true},
	"GET /v1/tasks":             {id: "listTasks", summary: "list tasks, a page at a time, from the part of the log that this node has applied", query: []string{"status string*: only tasks with this status", "schedule string: only tasks that this schedule made", "pool string: only tasks that name this pool", "until string: only tasks submitted before this time (RFC 3339)", "name string: only tasks with this name", "id string: only tasks whose ID begins with these 6 or more characters", "node string: only tasks whose last attempt was given to this member", "since date-time: only tasks submitted since then", "by string: only tasks that this user submitted, as USER (on any member) or USER@MEMBER", "limit integer: at most this many tasks", "newest boolean: with limit, the newest tasks instead of the oldest", "details boolean: add started, machines and hook_pair to the tasks", "after string: the next page: the value of next in the previous answer"}, answer: api.Tasks{}},
	"POST /v1/tasks":            {id: "submitTask", summary: "submit a task; the answer comes once a majority of the voters has it on disk", body: api.Spec{}, answer: api.Submitted{}},
	"POST /v1/run":              {id: "runTask", summary: "submit a task, wait until it has ended, and show it; if the answer is lost, the same request finds the task by the ID in task", body: api.Spec{}, answer: api.Task{}},
	"GET /v1/tasks/defined":     {id: "definedTasks", summary: "list the tasks that can be run by name, and the members that define them", answer: api.Definitions{}},
	"GET /v1/tasks/{id}":        {id: "task", summary: "show one task", query: []string{"copies boolean: ask the machines which of its results they have now", "elements integer: list at most so many elements, first those that have failed and then those that run; not together with copies", "find string: with elements, list only those whose line or machine contains this text, in upper or lower case", "newest boolean: put the newest success of each element in the task or its retries, or else its newest attempt, in the place of the element; a task without elements is replaced as a whole; not together with elements", staleQuery}, answer: api.Task{}},
	"GET /v1/tasks/{id}/wait":   {id: "waitTask", summary: "wait until a task has ended, and show it", answer: api.Task{}},
	"GET /v1/tasks/{id}/output": {id: "taskOutput", summary: "print what a task has printed; the last line is the task itself", query: []string{followQuery, "from integer: skip this many bytes of the output", "raw boolean: instead of data in base64, each line has raw_bytes, and that many bytes follow its newline", staleQuery}, answer: api.Output{}, stream: true},

	"GET /v1/tasks/{id}/started": {id: "startedElements", summary: "wait until one of some elements of a task has left the queue", query: []string{"elements string: the numbers of 1 to 128 elements, with commas between them"}, answer: api.Started{}},
	"GET /v1/tasks/{id}/ended":   {id: "endedElements", summary: "list the elements of a task that have ended, in the order in which they ended; waits until there is one, or until none is left", query: []string{"after integer: skip this many elements: the value of next in the previous answer", staleQuery}, answer: api.Ended{}},

	"GET /v1/tasks/{id}/files": {id: "taskFiles", summary: "fetch the files that the last attempt of a task has left in its directory, as a tar archive; GNU tar and bsdtar can unpack its sparse files, Python's tarfile and Go's archive/tar cannot", query: []string{"path string: only this file or directory, relative to the task's directory", "match string: only what matches this pattern", "exclude string: leave out what matches this pattern; may be repeated", "skip boolean: note files that cannot be sent in the comment of a global header, instead of failing", "damaged boolean: send the files even if a power cut may have damaged them"}, answer: octets{}},
	"POST /v1/files":           {id: "keepFiles", summary: "upload files that a task needs, before the task is submitted; the body may have any length", body: octets{}, answer: api.Blob{}},

	"GET /v1/files/delta":  {id: "offerDelta", summary: "list the parts of the caller's earlier uploads that a delta may refer to", query: []string{"size integer: the length of the new upload"}, answer: api.Offer{}},
	"POST /v1/files/delta": {id: "keepDelta", summary: "upload files as their difference from the caller's earlier uploads, in the format of the Go package hb/core/delta; after the code 66, upload them whole", query: []string{"size integer: the length of the whole upload", "base string*: an ID from the bases of GET /v1/files/delta"}, body: octets{}, answer: api.Blob{}},

	"POST /v1/tasks/{id}/delete":        {id: "deleteTask", summary: "delete a task that has ended, with its output and files", answer: api.Task{}},
	"POST /v1/tasks/{id}/cancel":        {id: "cancelTask", summary: "cancel a task", answer: api.Task{}},
	"POST /v1/tasks/{id}/cancel-queued": {id: "cancelQueued", summary: "cancel the waiting elements of a task for all machines", answer: api.Task{}},
	"POST /v1/tasks/{id}/retry":         {id: "retryTask", summary: "submit a task that has ended again", body: api.RetryBody{}, answer: api.Submitted{}},
	"GET /v1/task-problems":             {id: "listTaskProblems", summary: "list the members that fail a job, and the tasks that are lost again and again", answer: api.TaskProblems{}},
	"POST /v1/explain":                  {id: "explainTask", summary: "explain which member would run a task and why, without submitting it", body: api.Spec{}, answer: api.Explanation{}},
	"POST /v1/drain":                    {id: "drain", summary: "give a member no new tasks", body: api.DrainBody{}, answer: api.Departure{}},
	"POST /v1/resume":                   {id: "resume", summary: "give a drained member new tasks again", body: api.DrainBody{}, answer: api.Empty{}},
	"GET /v1/events":                    {id: "events", summary: "list what happens in the cluster", query: []string{"since integer: only events after this cursor; 0: all that the node still has; if absent: only new events, and the header Hb-Cursor of the answer gives the cursor at which they begin", followQuery, "kind string*: only events of this kind, and of the kind gap, which says that events are missing", "subject string*: only events about this member, task, schedule or key", "detail string*: only events with exactly this detail", "by string*: only events that this user caused, as USER (on any member) or USER@MEMBER"}, answer: api.Event{}, stream: true},
	"GET /v1/log":                       {id: "log", summary: "list the entries of the replicated log, decoded", query: []string{"from integer: start at the entry with this index; 0: the oldest that this node still has; an entry that follows deleted ones has missing_from", followQuery}, answer: api.Entry{}, stream: true},
	"POST /v1/log":                      {id: "appendNote", summary: "write a note to the replicated log; the body is the note, at most 65536 bytes", body: octets{}, answer: api.Appended{}},
	"GET /v1/log/positions":             {id: "positions", summary: "show how far the log of each member is", answer: api.Positions{}},
	"POST /v1/probe":                    {id: "probe", summary: "test whether this node reaches other nodes, by each way that members use", body: api.ProbeBody{}, answer: api.Probed{}},
	"POST /v1/probe/mesh":               {id: "probeMesh", summary: "have members ping each other, all at the same time", body: api.ProbeBody{}, answer: api.Mesh{}},
	"GET /v1/wait":                      {id: "wait", summary: "wait until all the given conditions hold at the same time", query: []string{"for string*: a condition: ready, leader, quorum, members=N, voters=N, applied=INDEX or gone=NODE"}, answer: api.Empty{}},
	"POST /v1/tags":                     {id: "setTags", summary: "change the tags of this node; they survive a restart", body: api.TagsBody{}, answer: api.Tags{}},
	"POST /v1/leave":                    {id: "leave", summary: "remove this node from its cluster; the answer comes once it has left, and then the node stops", body: api.LeaveBody{}, answer: api.Departure{}},
	"GET /v1/voters":                    {id: "voters", summary: "list the members that vote, and say why the others do not", answer: api.Voters{}},
	"POST /v1/voters":                   {id: "setVoters", summary: "set how many members vote: 1, 3, 5 or 7", body: api.VotersBody{}, answer: api.Voters{}},
	"POST /v1/voters/vote":              {id: "setVote", summary: "make a member a voter, take its vote away, or let the leader decide", body: api.VoteBody{}, answer: api.Voters{}},
	"POST /v1/forget":                   {id: "forget", summary: "remove a dead member from the cluster for good", query: []string{"search_seconds integer: how long to search for the results that are lost with the member, up to 3600; if absent: 4"}, body: api.ForgetBody{}, answer: api.Departure{}},
	"GET /v1/keys":                      {id: "keys", summary: "list the generations of the key that encrypts datagrams, without the key itself", answer: api.Keys{}},
	"POST /v1/keys/rotate":              {id: "rotateKeys", summary: "replace the key that encrypts datagrams", answer: api.Keys{}},
	"GET /v1/snapshot":                  {id: "snapshot", summary: "fetch the state of the cluster as one file", query: []string{staleQuery}, answer: octets{}},
	"GET /debug/pprof/{name}":           {id: "profile", summary: "fetch a profile of the node for go tool pprof: profile (CPU), allocs, heap, goroutine or threadcreate; or trace, for go tool trace", query: []string{"seconds integer: how long profile (default 30) or trace (default 1) records, at most 300", "debug integer: 1 or 2 gives the other profiles as text"}, answer: octets{}},
	"GET /v1/locks":                     {id: "locks", summary: "list the locks that are held", answer: api.Locks{}},
	"POST /v1/locks":                    {id: "holdLock", summary: "get a lock and hold it: each line says for how long it is surely held; closing the connection releases it", query: []string{commandQuery, confirmQuery, directQuery, "prefer string: the name of the member that gets the lock after POST /v1/locks/release, if it waits and is ready"}, body: api.NewLock{}, answer: api.Lock{}, stream: true},
	"POST /v1/locks/renew":              {id: "renewLock", summary: "say that the client of an open session is alive, and learn how much of its lease is left", body: api.LockRenewal{}, answer: api.Lock{}},
	"POST /v1/locks/want":               {id: "wantLock", summary: "say why this machine cannot run the service of a lock; repeat that every few seconds", body: api.LockWant{}, answer: api.Empty{}},
	"POST /v1/locks/move":               {id: "moveLock", summary: "choose the next holder of a lock and ask the present one to yield, or forget a lock that is not in use", body: api.LockMove{}, answer: api.Empty{}},
	"POST /v1/locks/release":            {id: "releaseLock", summary: "release the lock of a session, or give up waiting for it; the answer comes once the log has that", body: api.SessionBody{}, answer: api.Empty{}},
	"GET /v1/values":                    {id: "values", summary: "list the shared values that are set, by key, confirmed by a quorum", query: []string{"key string*: only this key; if absent: all keys", staleQuery, "agreed boolean: the opposite of stale; nodes before hb 0.13 ask a quorum only if it is true"}, answer: api.Values{}},
	"GET /v1/values/watch":              {id: "watchValues", summary: "list shared values, and list them again each time that one of them is set or unset", query: []string{"key string*: only this key; if absent: all keys", followQuery}, answer: api.Values{}, stream: true},
	"POST /v1/values":                   {id: "setValue", summary: "set a shared value; the answer comes once the log has it", body: api.NewValue{}, answer: api.Values{}},
	"POST /v1/values/unset":             {id: "unsetValue", summary: "delete a shared value", body: api.NewValue{}, answer: api.Values{}},
	"GET /v1/tokens":                    {id: "tokens", summary: "list the join tokens", answer: api.Tokens{}},
	"POST /v1/tokens":                   {id: "addToken", summary: "create a join token; the caller makes up its secret and sends only the hash", body: api.NewToken{}, answer: api.Tokens{}},

	"GET /v1/state-machines":                    {id: "stateMachines", summary: "list the replicated state machines of programs, confirmed by a quorum", query: []string{"name string*: only this one, even if it is empty"}, answer: api.StateMachines{}},
	"GET /v1/state-machines/{name}/batches":     {id: "nextBatches", summary: "wait until there is something for a replica to apply, and show that", query: []string{"history string: the history of the previous answer", "after string: the last position in the previous answers", "reads integer: the highest version that the replica reads, 0 by default; an answer with a higher one is refused"}, answer: api.Batches{}},
	"POST /v1/state-machines/{name}/batches":    {id: "addBatch", summary: "store a batch of commands; the first one creates the state machine", body: api.NewBatch{}, answer: api.StateMachine{}},
	"POST /v1/state-machines/{name}/checkpoint": {id: "addCheckpoint", summary: "store a part of a checkpoint; the last part drops the batches that the checkpoint includes", body: api.CheckpointPart{}, answer: api.StateMachine{}},
	"POST /v1/state-machines/{name}/failure":    {id: "addFailure", summary: "report that a checkpoint has failed or a replica has stopped, for hb check", body: api.ReplicaFailure{}, answer: api.StateMachine{}},
	"POST /v1/state-machines/{name}/delete":     {id: "deleteStateMachine", summary: "delete a state machine; its running replicas return to their initial state", answer: api.StateMachine{}},

	"POST /v1/tokens/{id}/revoke":      {id: "revokeToken", summary: "revoke a join token, so that no more machines can join with it", answer: api.Tokens{}},
	"GET /v1/schedules":                {id: "schedules", summary: "list the schedules", answer: api.Schedules{}},
	"POST /v1/schedules":               {id: "addSchedule", summary: "add a schedule; adding the same one again changes nothing", body: api.NewSchedule{}, answer: api.Schedule{}},
	"POST /v1/turns":                   {id: "submitTurns", summary: "submit a task that runs on one member after another, and drains each before; the answer comes once a majority of the voters has it on disk", body: api.Turns{}, answer: api.Submitted{}},
	"POST /v1/turns/explain":           {id: "explainTurns", summary: "explain which members a task in turns would run on, without submitting it", body: api.Turns{}, answer: api.Explanation{}},
	"POST /v1/schedules/check":         {id: "checkSchedule", summary: "show what adding a schedule would change, without changing anything", query: []string{"ignore_limit boolean: accept it although the cluster has no room for another schedule"}, body: api.NewSchedule{}, answer: api.ScheduleChange{}},
	"POST /v1/schedules/apply":         {id: "applySchedules", summary: "remove, add and replace schedules: all of them, or none", body: api.ScheduleBatch{}, answer: api.ScheduleBatchResult{}},
	"GET /v1/schedules/{name}":         {id: "schedule", summary: "show one schedule", query: []string{staleQuery}, answer: api.Schedule{}},
	"POST /v1/schedules/{name}/run":    {id: "runSchedule", summary: "submit the task of a schedule now", body: api.RetryBody{}, answer: api.Submitted{}},
	"POST /v1/schedules/{name}/pause":  {id: "pauseSchedule", summary: "make a schedule submit no more tasks", answer: api.Empty{}},
	"POST /v1/schedules/{name}/resume": {id: "resumeSchedule", summary: "make a paused schedule submit tasks again", answer: api.Empty{}},
	"POST /v1/schedules/{name}/remove": {id: "removeSchedule", summary: "remove a schedule", answer: api.Empty{}},
	"GET /v1/caller":                   {id: "caller", summary: "show the name and the right of the user who asks", answer: api.Caller{}},
	"POST /v1/config/reload":           {id: "reload", summary: "make this node read its configuration again; the answer comes once that is in effect, or lists its errors", answer: api.Reloaded{}},
	"GET /v1/tasks/{id}/changes":       {id: "taskChanges", summary: "show how a run of a schedule or of a named task differs from the last successful run before it", query: []string{staleQuery}, answer: api.Changes{}},
	"GET /metrics":                     {id: "metrics", summary: "serve metrics for Prometheus", answer: words{}},
	"GET /v1/openapi.json":             {id: "description", summary: "serve this description", answer: map[string]any{}},
}

// object is JSON whose keys are written in order.
type object = map[string]any

// sketch is a description in the making.
type sketch struct {
	schemas object
	asked   map[string]bool // types that clients send: no field of them is required
}

func TestTheDescriptionIsOfEveryRoute(t *testing.T) {
	d := sketch{schemas: object{}, asked: map[string]bool{}}
	for _, op := range operations {
		d.ask(reflect.TypeOf(op.body))
	}
	paths := object{}
	for pattern, r := range (server{}).routes() {
		method, path, _ := strings.Cut(pattern, " ")
		op, described := operations[pattern]
		if !described {
			t.Errorf("%s is not described", pattern)
			continue
		}
		if paths[path] == nil {
			paths[path] = object{}
		}
		paths[path].(object)[strings.ToLower(method)] = d.operation(path, op, r.right)
	}
	for pattern := range operations {
		if _, is := (server{}).routes()[pattern]; !is {
			t.Errorf("%s is described, and not served", pattern)
		}
	}
	d.schema(reflect.TypeFor[api.ErrorBody]())
	describeSchemas(t, d.schemas)
	got, err := json.MarshalIndent(object{
		"openapi": "3.0.3",
		"info": object{
			"title": "hb", "version": "1",
			"description": "The local API of an hb node, HTTP/1.1 on a Unix socket. IDs, indexes, terms, cursors and fencing tokens are strings, because they have 64 bits. Times are in RFC 3339 and UTC, durations are numbers of seconds, and unknown values are null. A stream has one JSON document in each line, of the schema given; a line with an error is the last one. Later versions only add fields.",
		},
		"servers":    []any{object{"url": "http://hb", "description": "The host name can be anything: connect to the Unix socket, /run/hb/hb.sock or the one that HB_SOCKET names."}},
		"paths":      paths,
		"components": object{"schemas": d.schemas},
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("openapi.json", append(got, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(got)+"\n" != openAPI {
		t.Error("openapi.json is not what the routes and types are; go test ./core/control -update mends it")
	}
}

func (d *sketch) operation(path string, op operation, right Right) object {
	o := object{"operationId": op.id, "summary": op.summary, "x-hb-right": right.String()}
	var parameters []any
	for _, m := range regexp.MustCompile(`\{(\w+)\}`).FindAllStringSubmatch(path, -1) {
		parameters = append(parameters, object{"name": m[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, q := range op.query {
		what, words, _ := strings.Cut(q, ": ")
		name, kind, _ := strings.Cut(what, " ")
		kind, many := strings.CutSuffix(kind, "*")
		schema := object{"type": kind}
		switch {
		case kind == "date-time":
			schema = object{"type": "string", "format": kind}
		case many:
			schema = object{"type": "array", "items": schema}
		}
		parameters = append(parameters, object{"name": name, "in": "query", "required": name == "for", "description": words, "schema": schema})
	}
	if parameters != nil {
		o["parameters"] = parameters
	}
	if op.body != nil {
		o["requestBody"] = object{"required": true, "content": d.content(reflect.TypeOf(op.body), false)}
	}
	o["responses"] = object{
		"200":     object{"description": op.summary, "content": d.content(reflect.TypeOf(op.answer), op.stream)},
		"default": object{"description": "an error: what failed, and the exit code that the command line would give", "content": d.content(reflect.TypeFor[api.ErrorBody](), false)},
	}
	return o
}

func (d *sketch) content(t reflect.Type, stream bool) object {
	media := "application/json"
	switch {
	case stream:
		media = "application/jsonl"
	case t == reflect.TypeFor[octets]():
		return object{"application/octet-stream": object{"schema": object{"type": "string", "format": "binary"}}}
	case t == reflect.TypeFor[words]():
		return object{strings.SplitN(metric.ContentType, ";", 2)[0]: object{"schema": object{"type": "string"}}}
	}
	return object{media: object{"schema": d.schema(t)}}
}

// ask marks a type, and what it is made of, as one that clients send.
func (d *sketch) ask(t reflect.Type) {
	for t != nil && (t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice) {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct || d.asked[t.Name()] {
		return
	}
	d.asked[t.Name()] = true
	for i := range t.NumField() {
		d.ask(t.Field(i).Type)
	}
}

// schema describes a type; structs by reference.
func (d *sketch) schema(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[[]byte]():
		return object{"type": "string", "format": "byte", "nullable": true}
	}
	switch t.Kind() {
	case reflect.Pointer:
		inner := d.schema(t.Elem())
		if ref, ok := inner["$ref"].(string); ok {
			// In OpenAPI 3.0.3, nullable needs a type, and null must satisfy allOf as well.
			d.schemas[strings.TrimPrefix(ref, "#/components/schemas/")].(object)["nullable"] = true
			return object{"type": "object", "allOf": []any{inner}, "nullable": true}
		}
		inner["nullable"] = true
		return inner
	case reflect.Slice:
		return object{"type": "array", "items": d.schema(t.Elem()), "nullable": true}
	case reflect.Map:
		if t.Elem().Kind() == reflect.Interface {
			return object{"type": "object"}
		}
		return object{"type": "object", "additionalProperties": d.schema(t.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number", "format": "double"}
	case reflect.Int, reflect.Int32, reflect.Int64, reflect.Uint32, reflect.Uint64:
		return object{"type": "integer", "format": "int64"}
	case reflect.Struct:
		return d.structure(t)
	}
	panic("no way to describe " + t.String())
}

func (d *sketch) structure(t reflect.Type) object {
	name := []rune(t.Name())
	name[0] = unicode.ToUpper(name[0])
	ref := object{"$ref": "#/components/schemas/" + string(name)}
	if d.schemas[string(name)] != nil {
		return ref
	}
	o := object{"type": "object"}
	d.schemas[string(name)] = o
	properties, required := object{}, []string{}
	for i := range t.NumField() {
		f := t.Field(i)
		key, option, _ := strings.Cut(f.Tag.Get("json"), ",")
		if key == "-" {
			continue // of the client alone
		}
		p := d.schema(f.Type)
		if option == "string" {
			p = object{"type": "string", "format": "uint64"}
		}
		if t == reflect.TypeFor[api.Turns]() && key == "spec" {
			p = object{"allOf": []any{p}} // as released: generated clients may depend on the form
		}
		properties[key] = p
		if !strings.Contains(option, "omit") {
			required = append(required, key)
		}
	}
	o["properties"] = properties
	if slices.Sort(required); !d.asked[t.Name()] && len(required) > 0 {
		o["required"] = required
	}
	return ref
}

// TestTheDescriptionIsServed, as whoever generates a client gets it.
func TestTheDescriptionIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status, body := raw(t, backend(example), http.MethodGet, "/v1/openapi.json", "")
		var doc struct {
			Openapi string
			Paths   map[string]map[string]struct{ OperationID string }
		}
		if err := json.Unmarshal([]byte(body), &doc); err != nil || status != http.StatusOK || doc.Openapi != "3.0.3" || doc.Paths["/v1/tasks"]["post"].OperationID != "submitTask" {
			t.Errorf("%d, %v, %.200s", status, err, body)
		}
		ids := map[string]bool{}
		for path, methods := range doc.Paths {
			for method, o := range methods {
				if ids[o.OperationID] || o.OperationID == "" {
					t.Errorf("%s %s is called %q, as another is", method, path, o.OperationID)
				}
				ids[o.OperationID] = true
			}
		}
	})
}

const directQuery = `direct boolean: refuse the request, with the cause "forwarded", unless the client's own socket has an abstract name that begins with hb-client-; a client that is refused so is behind a proxy, and should ask again with client_renews`

const commandQuery = "command string: what the client runs under the lock; every reader sees it in GET /v1/locks"

const confirmQuery = "confirm boolean: a local client that gets a line with confirm must renew once, or it loses the lock after one lease; so a stopped waiter is passed over"
