package cluster

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hb/commands"
	"hb/commands/cmdline"
	"hb/core/delta"
)

// commandArguments has the arguments with which bob tries each command. A word in braces stands for
// each thing of that kind that the others own. The test fails if a command is missing.
var commandArguments = map[string][]string{
	"check":              {"", "--verbose", "--prometheus", "--lock {lock}"},
	"completion":         {"bash"},
	"config":             {"--help"},
	"config check":       {""},
	"config default":     {""},
	"config reload":      {""},
	"config show":        {""},
	"copy":               {"--to /mnt/copy /etc/passwd"},
	"demo":               {"--help"}, // It has a cluster of its own.
	"doctor":             {""},
	"drain":              {"n1 --no-wait"},
	"events":             {"--since 0", "--since 0 --brief", "--since 0 --kind admin"},
	"exec":               {"-- true"},
	"fetch":              {"{task}", "{schedule}"},
	"forget":             {"--yes --force n2"},
	"get":                {"", "{value}"},
	"help":               {""},
	"init":               {"--no-start"},
	"join":               {"--no-start @/etc/passwd"},
	"keys":               {""},
	"keys list":          {""},
	"keys rotate":        {""},
	"leader":             {""},
	"leader run":         {"-- true"},
	"leader transfer":    {"n2"},
	"leave":              {"--yes --force"},
	"lock":               {"--list", "-n {lock} -- true", "{lock} --move n2 --force", "{lock} --forget", "{lock} -w 3 -- true", "{lock} --ready true -w 1 -- true"},
	"log":                {"--from 1"},
	"log append":         {"bob"},
	"log status":         {""},
	"logs":               {"{task}", "{schedule}", "--stale {name}"},
	"members":            {"", "--all n1 n2"},
	"node":               {""},
	"probe":              {"--count 1 n1"},
	"recover":            {"--yes"},
	"relay":              {""},
	"report":             {"-"},
	"resume":             {"n1"},
	"run":                {"--key {key} -- true", "--dry-run --exclusive {exclusive key} -- true"},
	"schedule":           {""},
	"schedule add":       {"{schedule} @daily --replace -- true"},
	"schedule apply":     {"/mnt/{schedule}.toml", "--dry-run /mnt/{schedule}.toml", "/mnt/{group}.toml"},
	"schedule edit":      {"{schedule}"},
	"schedule import":    {"/mnt/crontab"},
	"schedule list":      {"", "--toml"},
	"schedule pause":     {"{schedule}"},
	"schedule remove":    {"{schedule}"},
	"schedule resume":    {"{schedule}"},
	"schedule run":       {"{schedule}"},
	"schedule show":      {"{schedule}", "--toml {schedule}"},
	"set":                {"{value} bob", "--secret {value} @/etc/passwd"},
	"simulate":           {"--help"}, // It uses no node, like its subcommands.
	"simulate balance":   {"--help"},
	"simulate detectors": {"--help"},
	"snapshot":           {"--help"},
	"snapshot inspect":   {"/var/lib/hb/snapshot"},
	"snapshot restore":   {"--yes /etc/passwd"},
	"snapshot save":      {"-"},
	"status":             {""},
	"submit":             {"--after-ended {failed task} -- env", "--after {open task} -- true", "--exclusive {exclusive key} -- true"},
	"tag":                {"", "a=b"},
	"tasks":              {"", "--by alice"},
	"tasks cancel":       {"{task}", "--by alice", "--by root"},
	"tasks defined":      {""},
	"tasks delete":       {"{task}"},
	"tasks list":         {"--status failed"},
	"tasks logs":         {"--tail 1 {failed task}"},
	"tasks retry":        {"{ended task}"},
	"tasks show":         {"{task}", "{element}", "{schedule}", "{name}"},
	"tasks wait":         {"{ended task}"},
	"token":              {""},
	"token create":       {""},
	"token list":         {""},
	"token revoke":       {"0123456789"},
	"top":                {"--count 1"},
	"unset":              {"{value}", "--state-machine {state machine}"},
	"version":            {""},
	"voters":             {""},
	"voters auto":        {"n2"},
	"voters demote":      {"n1"},
	"voters list":        {""},
	"voters promote":     {"n2"},
	"voters set":         {"1"},
	"wait":               {"leader"},
	"web":                {"--help"}, // It shows what the routes answer to the user who has started it.
}

const trueSpec = `{"argv":["true"]}`

// emptyArchive is a tar archive without files.
var emptyArchive = strings.Repeat("\x00", 1024)

// emptyDelta returns emptyArchive as a difference from nothing.
func emptyDelta() string {
	var patch strings.Builder
	if err := delta.Encode(&patch, strings.NewReader(emptyArchive), nil); err != nil {
		panic(err)
	}
	return patch.String()
}

// requestBodies has the bodies with which bob tries each route that is no GET. The test fails if
// such a route is missing.
var requestBodies = map[string][]string{
	"/v1/config/reload":                    {""},
	"/v1/drain":                            {`{"node":"n1"}`},
	"/v1/explain":                          {`{"argv":["true"],"key":"{key}"}`, `{"argv":["true"],"exclusive":"{exclusive key}"}`},
	"/v1/files":                            {emptyArchive},
	"/v1/files/delta":                      {emptyDelta()},
	"/v1/forget":                           {`{"node":"n2","force":true}`},
	"/v1/keys/rotate":                      {""},
	"/v1/leader/run":                       {`{"session":"{session}"}`},
	"/v1/leader/transfer":                  {`{"to":"n2"}`},
	"/v1/leave":                            {`{"force":true}`},
	"/v1/locks":                            {`{"name":"{lock}","session":"{session}"}`},
	"/v1/locks/move":                       {`{"name":"{lock}","to":"n2","force":true}`},
	"/v1/locks/release":                    {`{"session":"{session}"}`},
	"/v1/locks/renew":                      {`{"session":"{session}"}`},
	"/v1/locks/want":                       {`{"name":"{lock}","reason":"bob wants it"}`},
	"/v1/log":                              {"bob"},
	"/v1/probe":                            {`{"targets":["n1"]}`},
	"/v1/probe/mesh":                       {""},
	"/v1/resume":                           {`{"node":"n1"}`},
	"/v1/run":                              {`{"task":"{ended task}","argv":["true"]}`},
	"/v1/schedules":                        {`{"name":"{schedule}","cron":"@daily","replace":true,"spec":` + trueSpec + `}`},
	"/v1/schedules/apply":                  {`{"remove":["{schedule}"]}`, `{"set":[{"name":"{schedule}","cron":"@daily","replace":true,"spec":` + trueSpec + `}]}`},
	"/v1/schedules/check":                  {`{"name":"{schedule}","cron":"@daily","spec":` + trueSpec + `}`},
	"/v1/schedules/{name}/pause":           {""},
	"/v1/schedules/{name}/remove":          {""},
	"/v1/schedules/{name}/resume":          {""},
	"/v1/schedules/{name}/run":             {""},
	"/v1/state-machines/{name}/batches":    {`{"writer":"2","number":"1","data":"YQ=="}`},
	"/v1/state-machines/{name}/checkpoint": {`{"history":"1","position":"1","size":1,"data":"YQ=="}`},
	"/v1/state-machines/{name}/delete":     {""},
	"/v1/state-machines/{name}/failure":    {`{"text":"bob"}`},
	"/v1/tags":                             {`{"set":{"a":"b"}}`},
	"/v1/tasks":                            {`{"task":"{task}","argv":["true"]}`, `{"argv":["true"],"key":"{key}"}`},
	"/v1/tasks/{id}/cancel":                {""},
	"/v1/tasks/{id}/cancel-queued":         {""},
	"/v1/tasks/{id}/delete":                {""},
	"/v1/tasks/{id}/retry":                 {""},
	"/v1/tokens":                           {`{"id":"0123456789","hash":"` + strings.Repeat("0", 64) + `","ttl_seconds":60,"uses":1}`},
	"/v1/tokens/{id}/revoke":               {""},
	"/v1/turns":                            {`{"spec":` + trueSpec + `}`},
	"/v1/turns/explain":                    {`{"spec":` + trueSpec + `}`},
	"/v1/values":                           {`{"key":"{value}","value":"bob"}`, `{"key":"{value}","value":"bob","if_absent":true}`},
	"/v1/values/unset":                     {`{"key":"{value}"}`},
	"/v1/voters":                           {`{"target":1}`},
	"/v1/voters/vote":                      {`{"node":"n2","wish":"auto"}`},
}

// queries has the queries without which a route would show less, or nothing. Bob also tries each
// GET with each of its boolean parameters.
var queries = map[string][]string{
	"/v1/events":             {"?since=0"},
	"/v1/files/delta":        {"?size=1024"},
	"/v1/log":                {"?from=1"},
	"/v1/tasks/{id}":         {"", "?elements=10"},
	"/v1/tasks/{id}/started": {"?elements=1"},
	"/v1/wait":               {"?for=leader"},
}

// pathParameters says what the parameters in the paths of routes stand for.
var pathParameters = strings.NewReplacer(
	"/tasks/{id}", "/tasks/{task or element}",
	"/tokens/{id}", "/tokens/0123456789",
	"/schedules/{name}", "/schedules/{schedule}",
	"/state-machines/{name}", "/state-machines/{state machine}",
	"/pprof/{name}", "/pprof/heap",
)

// things has the names of what the owners have made, by the words that stand for them in braces.
type things map[string][]string

// withThirdOfTasks returns the things with only every third task, beginning at the index first.
func (all things) withThirdOfTasks(first int) things {
	some := maps.Clone(all)
	for _, kind := range []string{"task", "open task", "ended task", "failed task", "element"} {
		some[kind] = nil
		for i := first; i < len(all[kind]); i += 3 {
			some[kind] = append(some[kind], all[kind][i])
		}
	}
	return some
}

// expand returns a line once for each thing that its words in braces stand for.
func (all things) expand(t *testing.T, line string) (lines []string) {
	t.Helper()
	word := regexp.MustCompile(`\{([a-z ]+)\}`).FindStringSubmatch(line)
	if word == nil {
		return []string{line}
	}
	if len(all[word[1]]) == 0 {
		t.Fatalf("there is no %s for %q", word[1], line)
	}
	for _, name := range all[word[1]] {
		lines = append(lines, all.expand(t, strings.ReplaceAll(line, word[0], name))...)
	}
	return lines
}

// commandSteps returns steps for all commands of hb, with a form of output.
func (all things) commandSteps(t *testing.T, form string) (steps []step) {
	t.Helper()
	for _, top := range commands.App("").Commands {
		for _, path := range cmdline.Paths(top) {
			name := top.Name
			if len(path) > 1 {
				name += " " + path[1].Name
			}
			if len(commandArguments[name]) == 0 {
				t.Errorf("commandArguments lacks hb %s", name)
			}
			for _, arguments := range commandArguments[name] {
				for _, line := range all.expand(t, name+" "+arguments) {
					args := strings.Fields(line)
					if name != "top" && !slices.Contains(args, "--toml") { // These refuse some forms.
						args = append([]string{"-o", form}, args...)
					}
					steps = append(steps, step{Args: args})
				}
			}
		}
	}
	return steps
}

// routeSteps returns steps for all routes in a node's openapi.json.
func (all things) routeSteps(t *testing.T, openAPI []byte) (steps []step) {
	t.Helper()
	var api struct {
		Paths map[string]map[string]struct {
			Parameters []struct {
				Name   string
				Schema schema
			}
		}
	}
	if err := json.NewDecoder(bytes.NewReader(openAPI)).Decode(&api); err != nil {
		t.Fatal(err)
	}
	for _, path := range slices.Sorted(maps.Keys(api.Paths)) {
		var requests []string
		variants := queries[path]
		if variants == nil {
			variants = []string{""}
		}
		for method, route := range api.Paths[path] {
			if method != "get" {
				if len(requestBodies[path]) == 0 {
					t.Errorf("requestBodies lacks %s", path)
				}
				for _, body := range requestBodies[path] {
					for _, query := range variants {
						requests = append(requests, strings.ToUpper(method)+" "+path+query+" "+body)
					}
				}
				continue
			}
			for _, query := range variants {
				requests = append(requests, "GET "+path+query)
			}
			for _, p := range route.Parameters {
				if p.Schema.Type == "boolean" && p.Name != "direct" { // That one asks for the socket of hb's own client.
					requests = append(requests, "GET "+path+"?"+p.Name+"=true")
				}
			}
		}
		for _, request := range requests {
			for _, line := range all.expand(t, pathParameters.Replace(request)) {
				s := step{Request: line, Waits: all.waits(line)}
				if strings.HasSuffix(path, "/batches") {
					s.Until = `"data"`
				}
				steps = append(steps, s)
			}
		}
	}
	return steps
}

// waits reports whether a request follows a stream, or waits for a task that does not end.
func (all things) waits(request string) bool {
	if strings.Contains(request, "follow=true") {
		return true
	}
	isOpen := slices.ContainsFunc(all["open task"], func(id string) bool { return strings.Contains(request, id) })
	return isOpen && regexp.MustCompile(`/(wait|started|ended)\b`).MatchString(request)
}
