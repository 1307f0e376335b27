package cluster

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/netutil/nettest"
)

// A sharedCluster has two members, on which alice and root have planted words.
type sharedCluster struct {
	t        *testing.T
	machines []*machine
	shared   string // the directory that is /mnt on the machines
	walks    atomic.Int32
	things   things
	private  search
	public   search
}

// The ways in which a user can run a walk. Each is the start of a command.
var (
	fromLogin     = func(*machine) []string { return []string{"/mnt/test", asWalker} }
	fromTask      = func(m *machine) []string { return []string{"hb", "run", "--on", m.Name, "--", "/mnt/test", asWalker} }
	fromNamedTask = func(m *machine) []string { return []string{"hb", "run", "--on", m.Name, "walk", "--"} }
)

// Under the README's settings, alice and root plant a marked word in each thing that they can give
// to hb. Then bob tries all commands and routes, and searches the machines.
func TestUsersAreKeptApartByDefault(t *testing.T) {
	s := &sharedCluster{t: t, things: things{}}
	s.machines, s.shared = newMachines(t, 2, apartDefinitions())
	s.plant()
	s.takeStock()
	before := s.belongings()
	s.checkThatRootFindsAllWords()

	routes := s.things.routeSteps(t, s.ask("root", "GET /v1/openapi.json"))
	first, second := s.machines[0], s.machines[1]
	t.Run("bob", func(t *testing.T) {
		// The node decides what bob gets. So each walk tries the routes on all tasks, but the commands,
		// which take much longer, on a third of them and with one form of output.
		for i, w := range []struct {
			name    string
			machine *machine
			from    func(*machine) []string
			form    string
			asHB    bool
		}{
			{"login on the same member", first, fromLogin, "table", false},
			{"login on another member", second, fromLogin, "json", false},
			{"task on the same member", first, fromTask, "jsonl", false},
			{"task on another member", second, fromTask, "plain", false},
			{"named task on the same member", first, fromNamedTask, "json", true},
			{"named task on another member", second, fromNamedTask, "table", true},
		} {
			t.Run(w.name, func(t *testing.T) {
				t.Parallel()
				steps := slices.Concat(s.things.withThirdOfTasks(i%3).commandSteps(t, w.form), routes, []step{{Search: true}})
				seen := s.walk(t, w.machine, "bob", w.from, steps)
				s.judge(t, seen, w.asHB)
			})
		}
	})

	s.checkThatBobWaitsInVain(second)

	after := s.belongings()
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] != before[name] {
			t.Errorf("bob has changed %s\nfrom %s\nto   %s", name, before[name], after[name])
		}
		delete(after, name)
	}
	for name, state := range after {
		t.Errorf("bob has made %s: %s", name, state)
	}
}

// checkThatBobWaitsInVain has bob wait for the owners' locks on the member that their holders prefer.
// He may wait, but he must not get a lock. It returns once his sessions have ended.
func (s *sharedCluster) checkThatBobWaitsInVain(preferred *machine) {
	for _, name := range s.things["lock"] {
		// The holder looks for the preferred member every two seconds.
		r := output(s.t, preferred.command("bob", "hb", "lock", name, "-w", "4", "-E", "42", "--", "true"))
		if r.code != 42 {
			s.t.Errorf("bob's wait for the lock %s: exit %d, want 42 for a timeout; %s", name, r.code, r.err)
		}
	}
	nettest.Eventually(s.t, "bob waits for no lock", func() bool {
		var locks api.Locks
		s.get("/v1/locks", &locks)
		return !slices.ContainsFunc(locks.Locks, func(l api.LockRecord) bool {
			return slices.ContainsFunc(l.Sessions, func(x api.LockSession) bool { return x.User == "bob" && !x.Held })
		})
	})
}

// walk has a user carry out steps on a machine, and returns what they have shown.
func (s *sharedCluster) walk(t *testing.T, m *machine, user string, from func(*machine) []string, steps []step) (seen []sight) {
	t.Helper()
	name := fmt.Sprint("walk", s.walks.Add(1))
	dir := filepath.Join(s.shared, name)
	if err := errors.Join(os.Mkdir(dir, 0o777), os.Chmod(dir, 0o777), writeGob(dir+"/plan", steps)); err != nil {
		t.Fatal(err)
	}
	argv := append(from(m), "/mnt/"+name+"/plan", "/mnt/"+name+"/results")
	if r := output(t, m.command(user, argv...)); r.code != 0 {
		t.Fatalf("the walk of %s: exit %d, %s%s", user, r.code, r.out, r.err)
	}
	if err := readGob(dir+"/results", &seen); err != nil {
		t.Fatal(err)
	}
	return seen
}

// ask returns the answer to a user's request on the first member, which has to succeed.
func (s *sharedCluster) ask(user, request string) []byte {
	s.t.Helper()
	answer := s.walk(s.t, s.machines[0], user, fromLogin, []step{{Request: request}})[0]
	if answer.Code != http.StatusOK {
		s.t.Fatalf("%s by %s: status %d, %s", request, user, answer.Code, answer.Data)
	}
	return answer.Data
}

// get decodes root's answer from a route.
func (s *sharedCluster) get(path string, into any) {
	s.t.Helper()
	if err := json.NewDecoder(bytes.NewReader(s.ask("root", "GET "+path))).Decode(into); err != nil {
		s.t.Fatalf("%s: %v", path, err)
	}
}

// plant has the owners plant their words, and waits until their things change no more.
func (s *sharedCluster) plant() {
	m := s.machines[0]
	nettest.Eventually(s.t, "both members take tasks", func() bool {
		return output(s.t, m.command("root", "hb", "run", "--on", "n2", "--", "true")).code == 0
	})
	m.must("root", withWords(plantFirst, "root"))
	m.must("bob", plantEavesdroppers)
	for _, owner := range owners {
		m.must(owner, withWords(plantTasks+plantSchedules+plantData, owner))
		state := base64.StdEncoding.EncodeToString([]byte(markedWord(owner, "state")))
		s.ask(owner, withWords(`POST /v1/state-machines/<state machine>/batches {"writer":"1","number":"1","data":"`+state+`"}`, owner))
		for kind, public := range isPublic {
			words := &s.private
			if public {
				words = &s.public
			}
			if owner == "root" || !onlyRootPlants(kind) {
				words.add(owner+"'s "+kind, []byte(markedWord(owner, kind)))
			}
		}
	}
	m.must("root", withWords(plantAsRoot, "root"))
	last := ""
	nettest.Eventually(s.t, "the tasks and locks have settled", func() bool {
		what := s.unsettled()
		if what != last && what != "" {
			s.t.Log("waiting for", what)
		}
		last = what
		return what == ""
	})
}

// unsettled names a task or lock that has not reached the state that it is meant to keep, or returns "".
func (s *sharedCluster) unsettled() string {
	var tasks api.Tasks
	s.get("/v1/tasks", &tasks)
	for _, task := range tasks.Tasks {
		settled := task.Ended != nil || slices.Contains(task.Argv, "waits")
		if slices.Contains(task.Argv, "runs") || strings.HasPrefix(task.Name, "secret-of-") {
			settled = task.Status == "running"
		}
		if !settled {
			return fmt.Sprintf("the task %s (%s), which is %s", task.ID, task.Name, task.Status)
		}
	}
	events := s.ask("root", "GET /v1/events?since=0")
	for _, owner := range owners {
		if !bytes.Contains(events, []byte(markedWord(owner, "lock reason"))) {
			return "the check of " + owner
		}
	}
	var locks api.Locks
	s.get("/v1/locks", &locks)
	free := func(l api.LockRecord) bool { return len(l.Sessions) == 0 || !l.Sessions[0].Held }
	if len(locks.Locks) != len(owners) || slices.ContainsFunc(locks.Locks, free) {
		return "the locks"
	}
	return ""
}

// takeStock lists the owners' things, and writes the files that bob needs to go after them.
func (s *sharedCluster) takeStock() {
	add := func(kind, name string) { s.things[kind] = append(s.things[kind], name) }
	var tasks api.Tasks
	s.get("/v1/tasks", &tasks)
	for _, task := range tasks.Tasks {
		add("task", task.ID)
		if task.Ended == nil {
			add("open task", task.ID)
		} else {
			add("ended task", task.ID)
		}
		if task.Status == "failed" && task.Progress == nil {
			add("failed task", task.ID)
		}
		if task.Progress != nil {
			add("element", task.ID+".1")
		}
	}
	s.things["task or element"] = slices.Concat(s.things["task"], s.things["element"])
	var locks api.Locks
	s.get("/v1/locks", &locks)
	for _, lock := range locks.Locks {
		add("lock", lock.Name)
		add("session", lock.Sessions[0].Session)
	}
	files := map[string]string{"crontab": "@daily true\n"}
	var schedules api.Schedules
	s.get("/v1/schedules", &schedules)
	for _, schedule := range schedules.Schedules {
		if strings.HasPrefix(schedule.Name, "bob-") {
			continue
		}
		add("schedule", schedule.Name)
		files[schedule.Name+".toml"] = fmt.Sprintf("[schedules.%q]\ncron = '@daily'\ncommand = 'true'\n", schedule.Name)
	}
	for _, owner := range owners {
		add("name", markedWord(owner, "task name"))
		add("value", markedWord(owner, "value name"))
		add("value", markedWord(owner, "secret name"))
		for _, kind := range []string{"key", "exclusive key", "state machine"} {
			add(kind, markedWord(owner, kind))
		}
		// Applying a group removes its other schedules, and those that it says it replaces.
		group := markedWord(owner, "schedule group")
		add("group", group)
		files[group+".toml"] = fmt.Sprintf("group = %q\n[schedules.bob-%s]\ncron = '@yearly'\ncommand = 'true'\nreplaces = ['list-%[2]s']\n", group, owner)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.shared, name), []byte(text), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
	for _, m := range s.machines {
		m.must("root", `find /run /var/lib /var/cache /dev/shm /tmp -type d -perm -o=x ! -perm -o=r \
			-exec find {} -mindepth 1 -maxdepth 1 ';' >`+hiddenPaths)
	}
}

// belongings returns the state of all things that are not bob's, as root sees them.
func (s *sharedCluster) belongings() map[string]string {
	state := map[string]string{}
	for _, list := range []struct{ path, key, name, fields string }{
		{"/v1/tasks", "tasks", "id", "by status attempt argv ended progress"},
		{"/v1/schedules", "schedules", "name", "by set cron group paused fired spec"},
		{"/v1/values", "values", "key", "by index value"},
		{"/v1/state-machines", "state_machines", "name", "by position checkpoint replica_stopped"},
		{"/v1/locks", "locks", "name", "sessions last_holder"},
		{"/v1/members", "members", "name", "role tags drained"},
		{"/v1/tokens", "tokens", "id", "revoked"},
	} {
		var answer map[string]json.RawMessage
		s.get(list.path, &answer)
		var records []map[string]json.RawMessage
		if err := json.Unmarshal(answer[list.key], &records); err != nil {
			s.t.Fatalf("%s has no list of %s: %v", list.path, list.key, err)
		}
		if len(records) == 0 {
			s.t.Errorf("there are no %s", list.key)
		}
		for _, record := range records {
			if bytes.HasPrefix(record["by"], []byte(`"bob`)) {
				continue
			}
			for field := range strings.FieldsSeq(list.fields) {
				state[list.key+" "+string(record[list.name])] += fmt.Sprintf("%s=%s ", field, record[field])
			}
		}
	}
	return state
}

// checkThatRootFindsAllWords shows that each private word has reached hb, and that a walk finds it.
// It also adds the IDs of the owners' uploads to the private words, because a task that names
// such an ID gets the upload.
func (s *sharedCluster) checkThatRootFindsAllWords() {
	steps := []step{{Request: "GET /v1/schedules"}, {Search: true}}
	for _, id := range s.things["task"] {
		steps = append(steps, step{Request: "GET /v1/tasks/" + id})
	}
	var seen []sight
	for _, m := range s.machines {
		seen = append(seen, s.walk(s.t, m, "root", fromLogin, steps)...)
	}
	// The homes have the files from which the words came. Only the check's output stays there.
	seen = slices.DeleteFunc(seen, func(x sight) bool {
		return strings.HasPrefix(x.Where, "file /home/") && !strings.HasSuffix(x.Where, "/lock.log")
	})
	found := findWords(&s.private, seen)
	for _, name := range s.private.names {
		if found[name] == nil {
			s.t.Errorf("not even root finds %s", name)
		}
	}
	upload := regexp.MustCompile(`"(files|input|items|environment)":\{"id":"(\w+)"`)
	words := len(s.private.names)
	for _, x := range seen {
		for _, match := range upload.FindAllSubmatch(x.Data, -1) {
			s.private.add("the ID of uploaded "+string(match[1]), match[2])
		}
	}
	if len(s.private.names) == words {
		s.t.Error("root finds no IDs of uploads")
	}
}

// findWords returns where each word of a search was seen, by the word's name.
func findWords(words *search, seen []sight) map[string][]*sight {
	places := map[string][]*sight{}
	for i, x := range seen {
		for _, found := range words.in(x.Data) {
			name, _, _ := strings.Cut(found, " (")
			places[name] = slices.Compact(append(places[name], &seen[i]))
		}
	}
	return places
}

// isExposed reports whether hb-security(7) says that the machine itself shows a private word in a place.
func isExposed(word string, x *sight, asHB bool) bool {
	if strings.HasSuffix(word, "running line") && strings.HasSuffix(x.Where, "/cmdline") {
		return true // While a line runs, it is part of a command line.
	}
	// The commands of root run as the user hb, and tasks of one user can inspect each other.
	ofRunningTask := strings.HasPrefix(x.Where, "file /proc/") || strings.HasPrefix(x.Where, "file /var/")
	return asHB && ofRunningTask && x.Account == hbAccount && strings.HasPrefix(word, "root's ")
}

// judge checks what bob has seen in one walk. If that ran as the user hb, asHB is true.
func (s *sharedCluster) judge(t *testing.T, seen []sight, asHB bool) {
	t.Helper()
	for _, x := range seen {
		if x.Code == int(core.CodeUsage) || x.Code == http.StatusBadRequest {
			t.Errorf("%s is malformed, and so proves nothing: %.200s", x.Where, x.Data)
		}
		if x.Stuck {
			t.Errorf("%s has not ended", x.Where)
		}
	}
	for name, places := range findWords(&s.private, seen) {
		places = slices.DeleteFunc(places, func(x *sight) bool { return isExposed(name, x, asHB) })
		if len(places) > 0 {
			t.Errorf("bob sees %s in %d places, such as %s", name, len(places), places[0].Where)
		}
	}
	found := findWords(&s.public, seen)
	for _, name := range s.public.names {
		// An answer proves nothing about a word that the question has.
		unasked := func(x *sight) bool { return !slices.Contains(s.public.in([]byte(x.Where)), name+" (raw)") }
		if !slices.ContainsFunc(found[name], unasked) {
			t.Errorf("bob does not see %s, which is public", name)
		}
	}
	t.Logf("bob has looked in %d places", len(seen))
}
