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
	list, failed, err := i.fillForPage(ctx, b.ended)
	if err != nil {
		return nil, err
	}
	web := exec.CommandContext(ctx, b.hb, "web", "--no-browser", "--socket", i.socket())
	browser, root, err := enterPage(web)
	if web.Process != nil {
		defer func() { _, _ = web.Process.Kill(), web.Wait() }()
	}
	if err != nil {
		return nil, err
	}
	rows, err := listRows(browser, root, list)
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
func listRows(browser *http.Client, root, list string) ([]row, error) {
	const goal = 200 * time.Millisecond
	data := []string{"task?id=" + list}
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
		{"hb web: a list of 100,000 lines, first load", fmt.Sprintf("%d ms", first.Milliseconds()), "≤ 0.2 s", first <= goal},
		{"hb web: that list for five readers, slowest of 15", fmt.Sprintf("%d ms", later.Milliseconds()), "≤ 0.2 s", later <= goal},
	}, errors.Join(errs[:]...)
}

// fillForPage makes the schedules and tasks. The only success of the schedule job-0 lies before all
// other tasks, and its failed run after them.
func (i *instance) fillForPage(ctx context.Context, ended int) (list, failed string, err error) {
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
	var newest api.Tasks
	err = errors.Join(err, i.each(ctx, 100_000, "--", "true"), i.ask(ctx, "GET", "/v1/tasks?newest=true&limit=1", nil, &newest))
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
	return newest.Tasks[0].ID, failed, err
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
