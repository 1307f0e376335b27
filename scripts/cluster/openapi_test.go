package cluster

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hb/core/delta"
)

// A schema has the keywords of OpenAPI 3.0 that hb's description uses.
type schema struct {
	Ref                  string `json:"$ref"`
	Type, Format         string
	Nullable             bool
	AllOf                []*schema
	Items                *schema
	Properties           map[string]*schema
	AdditionalProperties *schema
	Required             []string
}

type description struct {
	Paths map[string]map[string]struct {
		Responses map[string]struct {
			Content map[string]struct{ Schema *schema }
		}
	}
	Components struct{ Schemas map[string]*schema }
}

// validate returns what is wrong with a value. Unlike OpenAPI, it also refuses fields that are
// not described.
func (d *description) validate(at string, v any, s *schema) (problems []string) {
	if s.Ref != "" {
		s = d.Components.Schemas[strings.TrimPrefix(s.Ref, "#/components/schemas/")]
	}
	for _, part := range s.AllOf {
		problems = append(problems, d.validate(at, v, part)...)
	}
	ok := false
	switch v := v.(type) {
	case nil:
		ok = s.Nullable
	case bool:
		ok = s.Type == "boolean"
	case json.Number:
		_, err := v.Int64()
		ok = s.Type == "number" || s.Type == "integer" && err == nil
	case string:
		_, notTime := time.Parse(time.RFC3339, v)
		_, notBytes := base64.StdEncoding.DecodeString(v)
		_, notNumber := strconv.ParseUint(v, 10, 64)
		ok = s.Type == "string" && map[string]error{"date-time": notTime, "byte": notBytes, "uint64": notNumber}[s.Format] == nil
	case []any:
		for i := 0; i < len(v) && s.Items != nil; i++ {
			problems = append(problems, d.validate(at+"[]", v[i], s.Items)...)
		}
		ok = s.Type == "array"
	case map[string]any:
		problems, ok = append(problems, d.validateFields(at, v, s)...), s.Type == "object"
	}
	if !ok && s.Type != "" {
		problems = append(problems, fmt.Sprintf("%s: %v is no %s %s", at, v, s.Type, s.Format))
	}
	return problems
}

func (d *description) validateFields(at string, v map[string]any, s *schema) (problems []string) {
	for _, key := range s.Required {
		if _, sent := v[key]; !sent {
			problems = append(problems, at+"."+key+" is required, but missing")
		}
	}
	for key, field := range v {
		if of := cmp.Or(s.Properties[key], s.AdditionalProperties); of != nil {
			problems = append(problems, d.validate(at+"."+key, field, of)...)
		} else if s.Properties != nil {
			problems = append(problems, at+"."+key+" is not described")
		}
	}
	return problems
}

// An apiTour calls routes of real nodes, and validates the answers.
type apiTour struct {
	description
	t        *testing.T
	node     *node
	answered map[string]bool // the routes that have succeeded
}

// open sends a request. It stays open until the test ends.
func (a *apiTour) open(method, path, body string) *http.Response {
	a.t.Helper()
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", a.node.Socket) }
	r, err := http.NewRequestWithContext(a.t.Context(), method, "http://hb"+path, strings.NewReader(body))
	if err != nil {
		a.t.Fatal(err)
	}
	resp, err := (&http.Client{Transport: &http.Transport{DialContext: dial}, Timeout: 2 * time.Minute}).Do(r)
	if err != nil {
		a.t.Fatal(err)
	}
	return resp
}

// call requests "METHOD PATH[?QUERY] [BODY]", with id for the parameter in the path. It returns
// the last document of the answer; of a stream that holds a lock, the first that says so.
func (a *apiTour) call(request, id string) (last map[string]any) {
	a.t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	pattern, _, _ := strings.Cut(words[1], "?")
	resp := a.open(words[0], strings.NewReplacer("{id}", id, "{name}", id).Replace(words[1]), words[2])
	responses := a.Paths[pattern][strings.ToLower(words[0])].Responses
	described, ok := responses[strconv.Itoa(resp.StatusCode)]
	if !ok {
		described = responses["default"]
	}
	media, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	s := described.Content[media].Schema
	if s == nil {
		a.t.Errorf("%s: the answer %s of type %q is not described", request, resp.Status, media)
	}
	answer := json.NewDecoder(bufio.NewReader(resp.Body))
	for answer.UseNumber(); s != nil && s.Type != "string" && last["held"] != true; {
		var v map[string]any
		if err := answer.Decode(&v); err == io.EOF {
			break
		} else if err != nil {
			a.t.Fatalf("%s: %v", request, err)
		}
		for _, problem := range slices.Compact(slices.Sorted(slices.Values(a.validate("", v, s)))) {
			a.t.Errorf("%s %s: %s", words[0], words[1], problem)
		}
		last = v
	}
	if ok {
		a.answered[words[0]+" "+pattern] = true
	} else {
		a.t.Logf("%s: %v", request, last)
	}
	return last
}

func (a *apiTour) calls(id string, requests ...string) {
	a.t.Helper()
	for _, request := range requests {
		a.call(request, id)
	}
}

func (a *apiTour) tasks() {
	for _, spec := range []string{`{"name":"sh","args":["echo a; exit 1"],"retries":1}`, `{"name":"sh","args":["true"],"array":2}`, `{"name":"sh","args":["true"],"all":true}`} {
		id := fmt.Sprint(a.call("POST /v1/tasks "+spec, "")["task"])
		a.calls(id, "GET /v1/tasks/{id}", "GET /v1/tasks/{id}/wait", "GET /v1/tasks/{id}/started?elements=1", "GET /v1/tasks/{id}/output", "GET /v1/tasks/{id}/ended",
			"POST /v1/explain "+spec, "GET /v1/problems", "GET /v1/task-problems", "POST /v1/tasks/{id}/retry", "GET /v1/tasks", "POST /v1/tasks/{id}/delete", "GET /v1/tasks/{id}")
	}
	// Two runs of one job that differ, so that the answer has differences.
	for _, script := range []string{"true", "false"} {
		id := fmt.Sprint(a.call(`POST /v1/tasks {"name":"sh","args":["`+script+`"]}`, "")["task"])
		a.calls(id, "GET /v1/tasks/{id}/wait", "GET /v1/tasks/{id}/changes")
	}
	a.call("POST /v1/tasks/{id}/cancel-queued", fmt.Sprint(a.call(`POST /v1/tasks {"name":"sh","args":["sleep 5"],"all":true}`, "")["task"]))
	waiting := fmt.Sprint(a.call(`POST /v1/tasks {"name":"sh","args":["true"],"at":"`+time.Now().Add(time.Hour).Format(time.RFC3339)+`"}`, "")["task"])
	a.calls(waiting, "GET /v1/tasks/{id}", "POST /v1/tasks/{id}/cancel", "GET /v1/tasks/defined")

	emptyTar := make([]byte, 1024)
	var patch bytes.Buffer
	blob, err := json.Marshal(a.call("POST /v1/files "+string(emptyTar), ""))
	if err = cmp.Or(err, delta.Encode(&patch, bytes.NewReader(emptyTar), nil)); err != nil {
		a.t.Fatal(err)
	}
	id := fmt.Sprint(a.call(`POST /v1/run {"name":"sh","args":["touch f"],"files":`+string(blob)+`}`, "")["id"])
	a.calls(id, "GET /v1/tasks/{id}/files", "GET /v1/files/delta?size=1024", "POST /v1/files/delta?size=1024 "+patch.String())

	const schedule = ` {"name":"s","cron":"@daily","spec":{"name":"sh","args":["true"]}}`
	a.calls("s", "POST /v1/schedules/check"+schedule, "POST /v1/schedules"+schedule, "POST /v1/schedules/{name}/run", "GET /v1/schedules",
		"POST /v1/schedules/{name}/pause", "GET /v1/schedules/{name}", "POST /v1/schedules/{name}/resume", "POST /v1/schedules/{name}/remove",
		`POST /v1/schedules/apply {"set":[`+schedule+`]}`, `POST /v1/schedules/apply {"remove":["s"]}`)
}

func (a *apiTour) data() {
	a.calls("", `POST /v1/values {"key":"a","base64":"/w=="}`, `POST /v1/values {"key":"b","value":"x","secret":true}`, `POST /v1/values {"key":"a","if_absent":true}`,
		"GET /v1/values", "GET /v1/values/watch", `POST /v1/values/unset {"key":"a"}`, "POST /v1/log \xff")
	m := a.call(`POST /v1/state-machines/{name}/batches {"writer":"1","number":"1","data":"YQ=="}`, "m")
	a.calls("m", "GET /v1/state-machines/{name}/batches", "GET /v1/state-machines",
		fmt.Sprintf(`POST /v1/state-machines/{name}/checkpoint {"history":%q,"position":%q,"size":1,"data":"YQ=="}`, m["history"], m["position"]),
		`POST /v1/state-machines/{name}/failure {"text":"NaN"}`, "GET /v1/status",
		"GET /v1/state-machines/{name}/batches", "POST /v1/state-machines/{name}/delete")
	session := `"session":"` + strings.Repeat("a", 32) + `"`
	a.calls("", `POST /v1/locks {"name":"l","wait":true,"service":true,`+session+`}`, "POST /v1/locks/renew {"+session+"}", "GET /v1/locks",
		`POST /v1/locks/want {"name":"l","reason":"no carrier"}`,
		`POST /v1/locks {"name":"l",`+strings.ReplaceAll(session, "a", "b")+`}`, `POST /v1/locks/move {"name":"l","to":"`+a.node.Name+`"}`,
		"POST /v1/locks/release {"+session+"}", `POST /v1/leader/run {"wait":true,`+strings.ReplaceAll(session, "a", "c")+`}`,
		"POST /v1/locks/release {"+strings.ReplaceAll(session, "a", "c")+"}")
}

func (a *apiTour) views() {
	a.calls("", "GET /v1/members", "GET /v1/status", "GET /v1/load", "GET /v1/leader", "GET /v1/leader?stale=true", "GET /v1/voters", "GET /v1/keys",
		"GET /v1/events?since=0", "GET /v1/log", "GET /v1/log/positions", "GET /v1/tokens", "GET /v1/snapshot?stale=true", "GET /metrics",
		"GET /v1/openapi.json", "GET /v1/caller", `POST /v1/probe {"targets":["n2"]}`, "POST /v1/probe/mesh")
	a.calls("heap", "GET /debug/pprof/{name}")
}

func TestTheAnswersOfEveryRouteMatchTheDescription(t *testing.T) {
	t.Parallel()
	_, c := lanCluster(t, 4)
	for _, n := range c.nodes {
		n.configure(t, "[tasks.sh]\ncommand = [\"/bin/sh\", \"-c\"]\nargs = true\naccept_files = true\nuser = \"root\"\n")
	}
	c.startAll()
	for _, n := range c.nodes {
		c.must(n, "wait", "ready", "members=4", "voters=3", "leader", "--timeout", "90s")
	}
	a := &apiTour{t: t, node: c.leader(c.nodes[0]), answered: map[string]bool{}}
	if err := json.NewDecoder(a.open("GET", "/v1/openapi.json", "").Body).Decode(&a.description); err != nil {
		t.Fatal(err)
	}
	a.views()
	a.tasks()
	a.data()
	const turns = ` {"spec":{"name":"sh","args":["true"],"on":"n2"}}`
	a.calls("0123456789", `POST /v1/tokens {"id":"0123456789","hash":"`+strings.Repeat("0", 64)+`","ttl_seconds":60,"uses":1}`, "POST /v1/tokens/{id}/revoke",
		"POST /v1/keys/rotate", `POST /v1/tags {"set":{"a":"b"}}`, `POST /v1/tags {"drop":["a"]}`, "POST /v1/drain", "POST /v1/resume", `POST /v1/voters {"target":3}`,
		`POST /v1/voters/vote {"node":"n2","wish":"auto"}`, "POST /v1/turns/explain"+turns)
	a.call("GET /v1/tasks/{id}/wait", fmt.Sprint(a.call("POST /v1/turns"+turns, "")["task"]))
	a.call("POST /v1/config/reload", "")
	a.calls("", "POST /v1/leader/transfer", "GET /v1/wait?for=leader")

	// Members leave and fail, until no quorum is left.
	a.node = c.nodes[3]
	a.call("POST /v1/leave", "")
	a.node = c.nodes[0]
	c.must(a.node, "wait", "members=3", "voters=3", "quorum", "--timeout", "90s")
	c.kill(c.nodes[2])
	c.leader(a.node)
	a.views()
	a.call(`POST /v1/forget {"node":"n3","force":true}`, "")
	c.kill(c.nodes[1])
	a.views()
	for path, methods := range a.Paths {
		for method := range methods {
			if route := strings.ToUpper(method) + " " + path; !a.answered[route] {
				t.Errorf("%s has never succeeded", route)
			}
		}
	}
}
