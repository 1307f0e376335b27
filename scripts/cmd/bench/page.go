package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/core/api"
)

// pageGoal is how long hb web may take for the data of one page.
const pageGoal = time.Second

// page measures the pages of hb web on a node with 1,000 schedules, a list of 100,000 lines, and as
// many ended tasks as --ended says.
func (b *bench) page(ctx context.Context) ([]row, error) {
	nodes, end, err := b.started(ctx, b.hb, 1)
	if end != nil {
		defer end()
	}
	if err != nil {
		return nil, err
	}
	i := nodes[0]
	web := exec.CommandContext(ctx, b.hb, "web", "--no-browser", "--socket", i.socket())
	browser, root, err := enterPage(web)
	if web.Process != nil {
		defer func() { _, _ = web.Process.Kill(), web.Wait() }()
	}
	if err != nil {
		return nil, err
	}
	var rows []row
	measure := func(name, query string) error {
		more, err := listRows(browser, root, name, query)
		rows = append(rows, more...)
		return err
	}
	list, failed, err := i.fillForPage(ctx, b.ended, func(list string) error { return measure("a running list", list) })
	if err != nil {
		return nil, err
	}
	err = errors.Join(measure("an ended list", list), measure("a search in a list", list+"&find=9999"))
	if err != nil {
		return nil, err
	}
	for _, p := range []struct{ name, data string }{
		{"the front page", "look work story load lists tasks?limit=400"},
		{"a filter that matches nothing", "tasks?limit=400&find=nothing"},
		{"the failed tasks", "tasks?limit=50&status=failed&status=timed-out&status=unknown"},
		{"a schedule", "schedule?name=job-0"},
		{"a failed run and what has changed", "task?id=" + failed},
		{"one of its lines", "task?id=" + list + ".5000"},
		{"a member", "tasks?limit=20&node=" + i.name},
	} {
		took, err := slowestLoad(browser, root, strings.Fields(p.data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.name, err)
		}
		rows = append(rows, row{"hb web: " + p.name + ", slowest of 3", fmt.Sprintf("%d ms", took.Milliseconds()), "≤ 1 s", took <= pageGoal})
	}
	return rows, nil
}

// listRows measures the page of a long list: its first load, and then five readers at once.
func listRows(browser *http.Client, root, name, query string) ([]row, error) {
	const goal = 200 * time.Millisecond
	data := []string{"task?id=" + query}
	first, err := slowestLoad(browser, root, data)
	if err != nil {
		return nil, err
	}
	var took [5]time.Duration
	var errs [5]error
	var readers sync.WaitGroup
	for n := range took {
		readers.Go(func() { took[n], errs[n] = slowestLoad(browser, root, data) })
	}
	readers.Wait()
	later := slices.Max(took[:])
	return []row{
		{"hb web: " + name + " of 100,000 lines, slowest of the first 3", fmt.Sprintf("%d ms", first.Milliseconds()), "≤ 0.2 s", first <= goal},
		{"hb web: " + name + " for five readers, slowest of 15", fmt.Sprintf("%d ms", later.Milliseconds()), "≤ 0.2 s", later <= goal},
	}, errors.Join(errs[:]...)
}

// fillForPage makes the schedules and tasks. The only success of the schedule job-0 lies before all
// other tasks, and its failed run after them. It passes running to runList.
func (i *instance) fillForPage(ctx context.Context, ended int, running func(list string) error) (list, failed string, err error) {
	schedule := func(n int, program string) api.NewSchedule {
		return api.NewSchedule{Name: fmt.Sprint("job-", n), Cron: "30 2 1 1 *", Replace: true, Spec: api.Spec{Argv: []string{program}}}
	}
	run := func(name string) (string, error) {
		var made api.Submitted
		err := i.ask(ctx, "POST", "/v1/schedules/"+name+"/run", nil, &made)
		return made.Task, errors.Join(err, i.discard(ctx, "/v1/tasks/"+made.Task+"/wait"))
	}
	var batch api.ScheduleBatch
	for n := range 1000 {
		batch.Set = append(batch.Set, schedule(n, "true"))
	}
	err = i.ask(ctx, "POST", "/v1/schedules/apply", batch, new(api.ScheduleBatchResult))
	for n := 0; n < len(batch.Set) && err == nil; n++ {
		_, err = run(batch.Set[n].Name)
	}
	if err == nil {
		list, err = i.runList(ctx, running)
	}
	for left := ended; left > 0 && err == nil; left -= 10_000 {
		err = i.endMany(ctx, min(left, 10_000))
	}
	if err != nil {
		return "", "", err
	}
	err = i.ask(ctx, "POST", "/v1/schedules", schedule(0, "false"), new(api.Schedule))
	if err != nil {
		return "", "", err
	}
	failed, err = run("job-0")
	return list, failed, err
}

// runList runs a list of 100,000 lines, of which the last does not succeed. It calls running while
// only that line is left.
func (i *instance) runList(ctx context.Context, running func(list string) error) (string, error) {
	const lines = 100_000
	var input strings.Builder
	for n := range lines - 1 {
		fmt.Fprintf(&input, "0.0000000%d\n", n)
	}
	submit := exec.CommandContext(ctx, i.hb, "submit", "--socket", i.socket(), "--each", "-", "--", "sleep", "{}")
	submit.Stdin = strings.NewReader(input.String() + "3600\n")
	out, err := submit.Output()
	if err != nil {
		return "", err
	}
	list := strings.TrimSpace(string(out))
	path := "/v1/tasks/" + list
	err = i.discard(ctx, fmt.Sprint(path, "/ended?after=", lines-2))
	if err != nil {
		return "", err
	}
	return list, errors.Join(running(list), i.ask(ctx, "POST", fmt.Sprint(path, ".", lines, "/cancel"), nil, new(api.Task)), i.discard(ctx, path+"/wait"))
}

// enterPage starts hb web, and returns a client that has used its link, and the URL of the page.
func enterPage(web *exec.Cmd) (*http.Client, string, error) {
	out, err := web.StdoutPipe()
	if err == nil {
		err = web.Start()
	}
	if err != nil {
		return nil, "", err
	}
	link, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return nil, "", err
	}
	root, secret, _ := strings.Cut(strings.TrimSpace(link), "#enter=")
	jar, _ := cookiejar.New(nil) // it never fails
	browser := &http.Client{Jar: jar}
	resp, err := browser.Post(root+"enter", "text/plain", strings.NewReader(secret))
	if err != nil {
		return nil, "", err
	}
	return browser, root, resp.Body.Close()
}

// slowestLoad returns the longest of three times that the data of a page takes, one after another.
func slowestLoad(browser *http.Client, root string, data []string) (slowest time.Duration, err error) {
	for range 3 {
		began := time.Now()
		for _, path := range data {
			resp, err := browser.Get(root + "data/" + path)
			if err != nil {
				return 0, err
			}
			body, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != http.StatusOK {
				return 0, errors.Join(err, fmt.Errorf("%s: %s: %.200s", path, resp.Status, body))
			}
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest, nil
}
