package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/metric"
	"hb/netutil/nettest"
)

// scraped is what Prometheus would get from a real node with credentials, which
// has done a little of everything.
func scraped(t *testing.T) string {
	t.Helper()
	address := nettest.ReserveAddress(t)
	o := options(t, "metered")
	lettingIn(t, &o)
	o.Config.Node.Bind = []string{"127.0.0.1:0"}
	o.Config.Metrics.Listen = address
	r := launch(t, o)
	defer r.end()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := r.client.Wait(ctx, []string{"leader"}); err != nil {
		t.Fatal(err)
	}
	if _, err := r.client.Append(ctx, []byte("a note")); err != nil {
		t.Fatal(err)
	}
	pool := api.NewToken{ID: "0123456789", Hash: strings.Repeat("ab", 32), TTL: 3600, Worker: &api.WorkerRights{Pool: "spot"}}
	if _, err := r.client.AddToken(ctx, pool); err != nil { // only a pool has the figures of pools
		t.Fatal(err)
	}
	for range 2 * mostScrapers { // another host must not crowd the scraper out
		conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 71, 18, 2)}}).Dial("tcp", o.Config.Metrics.Listen)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	for n := range mostScrapers { // nor must clients that keep their connections after a scrape
		keeper := &http.Client{Transport: &http.Transport{}}
		defer keeper.CloseIdleConnections()
		resp, err := keeper.Get("http://" + o.Config.Metrics.Listen + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("scrape %d: got %s and the error %v, want 200", n, resp.Status, err)
		}
	}
	resp, err := http.Get("http://" + o.Config.Metrics.Listen + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != metric.ContentType {
		t.Fatalf("%s %v, %v", resp.Status, resp.Header, err)
	}
	for _, path := range []string{"/", "/v1/members", "/v1/tasks"} { // nobody asked who is calling
		if resp, err := http.Get("http://" + o.Config.Metrics.Listen + path); err != nil || resp.StatusCode != http.StatusNotFound {
			t.Errorf("%s is answered, too: %v, %v", path, resp, err)
		}
	}
	return string(text)
}

// figure finds a sample in Prometheus' text.
func figure(text, sample string) string {
	for line := range strings.Lines(text) {
		if value, is := strings.CutPrefix(line, sample+" "); is {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func TestPrometheusGetsWhatItsAlertsNeed(t *testing.T) {
	text := scraped(t)
	for sample, want := range map[string]string{
		"hb_is_leader": "1", "hb_cluster_has_leader": "1", `hb_members{status="alive"}`: "1", `hb_members{status="dead"}`: "0",
		`hb_health{state="healthy"}`: "1", `hb_tasks_ended_total{status="failed"}`: "0", "hb_datagram_keys": "1",
	} {
		if got := figure(text, sample); got != want {
			t.Errorf("%s is %q, want %q", sample, got, want)
		}
	}
	for _, sample := range []string{"hb_log_commit_index", "hb_log_sync_seconds_count", "process_cpu_seconds_total", "process_resident_memory_bytes", "process_open_fds", "go_memstats_heap_alloc_bytes", "go_memstats_heap_inuse_bytes", "go_memstats_stack_inuse_bytes", "hb_certificate_expiry_timestamp_seconds", "hb_disk_free_bytes"} {
		if got := figure(text, sample); got == "" || got == "0" {
			t.Errorf("%s is %q", sample, got)
		}
	}
	names := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (\S+) (counter|gauge|histogram)$`).FindAllStringSubmatch(text, -1) {
		names[m[1]] = true
		if m[2] == "counter" != strings.HasSuffix(m[1], "_total") {
			t.Errorf("%s is a %s", m[1], m[2])
		}
		for _, suffix := range []string{"_bucket", "_sum", "_count"} {
			names[m[1]+suffix] = m[2] == "histogram"
		}
	}
	for _, e := range monitored(t) {
		for _, name := range regexp.MustCompile(`\b(hb|process|go)_[a-z_]+\b`).FindAllString(e, -1) {
			if !names[name] {
				t.Errorf("%s is watched, and there is no such figure: %s", name, e)
			}
		}
	}
	promtool(t, text, "check", "metrics")
}

// monitored is every expression of the dashboard and of the alerts.
func monitored(t *testing.T) (expressions []string) {
	t.Helper()
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(monitoring, name))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, m := range regexp.MustCompile(`(?m)^ *expr: (.*)$`).FindAllSubmatch(read("alerts.yml"), -1) {
		expressions = append(expressions, string(m[1]))
	}
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(read("dashboard.json"), &board); err != nil {
		t.Fatal(err)
	}
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			expressions = append(expressions, target.Expr)
		}
	}
	if len(expressions) < 40 {
		t.Fatalf("only %d expressions are found", len(expressions))
	}
	return expressions
}

// monitoring is where the alerts and the dashboard are.
const monitoring = "../../scripts/monitoring"

// promtool has Prometheus' own tool judge, where it is installed.
func promtool(t *testing.T, input string, args ...string) {
	t.Helper()
	path, err := exec.LookPath("promtool")
	if err != nil {
		t.Logf("advice: promtool %s was not run: install Debian's package prometheus", strings.Join(args, " "))
		return
	}
	cmd := exec.Command(path, args...)
	cmd.Dir, cmd.Stdin = monitoring, strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "hb_") && args[1] == "metrics" {
		t.Errorf("promtool %v: %v\n%s", args, err, out)
	}
}

func TestPrometheusTakesTheAlertsAndTheDashboard(t *testing.T) {
	promtool(t, "", "check", "rules", "alerts.yml")
	promtool(t, "", "test", "rules", "alerts_test.yml")
	var rules strings.Builder
	rules.WriteString("groups:\n- name: dashboard\n  rules:\n")
	for _, e := range monitored(t) {
		quoted, err := json.Marshal(strings.ReplaceAll(e, "$__rate_interval", "5m"))
		if err != nil {
			t.Fatal(err)
		}
		rules.WriteString("  - {record: 'a:b', expr: " + string(quoted) + "}\n")
	}
	file := filepath.Join(t.TempDir(), "dashboard.yml")
	if err := os.WriteFile(file, []byte(rules.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "", "check", "rules", file)
}

func TestAPauseIsCountedAndASmallDelayIsNot(t *testing.T) {
	f := new(figures)
	for _, late := range []time.Duration{-time.Hour, 0, pauseOf - 1, pauseOf, 2 * time.Second} {
		f.woke(late)
	}
	if got, want := f.paused.Load(), int64(pauseOf+2*time.Second); f.pauses.Load() != 2 || got != want {
		t.Errorf("%d pauses of %v, want 2 of %v", f.pauses.Load(), time.Duration(got), time.Duration(want))
	}
}

func TestAStepOfTheClockDoesNotMoveTheStartTime(t *testing.T) {
	var f figures
	if at, err := f.startTime(func() (float64, error) { return 0, os.ErrNotExist }); err == nil {
		t.Fatalf("got %v after a failed read, want an error", at)
	}
	for _, read := range []float64{1000, 1060, 940} {
		if at, err := f.startTime(func() (float64, error) { return read, nil }); at != 1000 || err != nil {
			t.Errorf("the kernel says %v: got %v, %v; want 1000", read, at, err)
		}
	}
}
