package commands

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/commands/apptest"
	"hb/core/api"
	"hb/core/client"
	"hb/netutil/nettest"
)

// BenchmarkRunAmongSchedules measures the processor time that one run of a schedule costs a real leader.
// Among 1,000 schedules it should cost at most twice as much as among 100.
func BenchmarkRunAmongSchedules(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			pid, cl := startLeader(b)
			for i := range n {
				line := fmt.Sprintf("%d 3 29 2 *", i%60) // rare times take the longest to find
				sc := api.NewSchedule{Name: fmt.Sprint("job", i), Cron: line, Zone: "Europe/Berlin", Spec: api.Spec{Argv: []string{"true"}}}
				if _, err := cl.AddSchedule(b.Context(), sc); err != nil {
					b.Fatal(err)
				}
			}
			before := processorTime(b, pid)
			for i := 0; b.Loop(); i++ {
				run, err := cl.RunSchedule(b.Context(), fmt.Sprint("job", i%n))
				if err != nil {
					b.Fatal(err)
				}
				if _, err := cl.WaitTask(b.Context(), run.Task); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric((processorTime(b, pid)-before).Seconds()*1000/float64(b.N), "cpu-ms/run")
		})
	}
}

// startLeader starts a cluster of one node.
func startLeader(b *testing.B) (pid int, cl *client.Client) {
	node := exec.Command(apptest.Program(), "node", "--dev", "--data", filepath.Join(b.TempDir(), "a"), "--bind", nettest.ReserveAddress(b))
	node.Args[0] = "hb"
	out, err := node.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := node.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = node.Process.Signal(syscall.SIGTERM) // Wait reports a node that has died
		if err := node.Wait(); err != nil {
			b.Error(err)
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		b.Fatal(err)
	}
	return node.Process.Pid, client.New(strings.TrimPrefix(strings.TrimSpace(line), "export HB_SOCKET="))
}

// processorTime returns the time that a process has used so far, in user and in kernel mode.
func processorTime(b *testing.B, pid int) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	const tick = 10 * time.Millisecond
	var user, kernel time.Duration
	if _, err := fmt.Sscan(strings.Join(strings.Fields(string(stat))[13:15], " "), &user, &kernel); err != nil {
		b.Fatal(err)
	}
	return (user + kernel) * tick
}
