package daemon

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"hb/core"
	"hb/core/control"
	"hb/core/files/space"
	"hb/core/metric"
)

// figures is what the driver counts, in any goroutine, since it started.
type figures struct {
	pauses, paused atomic.Int64            // how often, and nanoseconds
	started        atomic.Pointer[float64] // the result of startTime; nil until it is known
}

// startTime returns the first Unix time that read has returned without an error. The kernel derives a
// process's start from the boot time, which moves when the clock is stepped, and an alert would take
// each move for a restart.
func (f *figures) startTime(read func() (float64, error)) (float64, error) {
	if f.started.Load() == nil {
		at, err := read()
		if err != nil {
			return 0, err
		}
		f.started.CompareAndSwap(nil, &at) // a concurrent scrape may have been first
	}
	return *f.started.Load(), nil
}

// pauseOf is how late the loop wakes up at least for that to count as a pause: of the
// process, or of its whole machine. A heartbeat of the engine comes every 130 ms.
const pauseOf = 250 * time.Millisecond

// woke is told how late the loop woke up.
func (f *figures) woke(late time.Duration) {
	if late >= pauseOf {
		f.pauses.Add(1)
		f.paused.Add(int64(late))
	}
}

// Figures are those of the process, its disk and its network.
func (d *daemon) Figures() []metric.Family {
	f := &d.figures
	in, out := d.Fetcher.Moved()
	families := []metric.Family{
		metric.Counter("hb_pauses_total", "Times that this node, or its machine, stood still for a quarter of a second or longer.", float64(f.pauses.Load())),
		metric.Counter("hb_paused_seconds_total", "How long it stood still in all.", time.Duration(f.paused.Load()).Seconds()),
		metric.Gauge("hb_overload_slack_seconds", "How much longer this node's timeouts are because it is short of processor time.", d.slack.get().Seconds()),
		metric.By("hb_queue_length", "What waits for the node's loop (it holds 3072 datagrams and 1024 other events) and for its disk.", "gauge", "queue",
			[]string{"events", "disk"}, map[string]int{"events": len(d.queue.in) + d.queue.datagrams.length(), "disk": d.writer.Queued()}),
		metric.Gauge("hb_files_bytes", "What the files of tasks take on this member's disk.", float64(d.Stored().Bytes)),
		metric.By("hb_files_bytes_total", "Bytes of the files of tasks, from and to other members.", "counter", "direction", []string{"in", "out"}, map[string]uint64{"in": uint64(in), "out": uint64(out)}),
		metric.Gauge("go_goroutines", "Goroutines of the node.", float64(runtime.NumGoroutine())),
	}
	return slices.Concat(d.network.Metrics(), d.writer.Metrics(), families, d.problems.Metrics(), d.results.Metrics(), memoryFigures(), diskFigures(d.options.Config.Node.Data), f.processFigures())
}

// memoryFigures are what the node's memory is made of, as Prometheus' own client for Go has it.
func memoryFigures() []metric.Family {
	read := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(read)
	objects, unused, stacks := float64(read[0].Value.Uint64()), float64(read[1].Value.Uint64()), float64(read[2].Value.Uint64())
	return []metric.Family{
		metric.Gauge("go_memstats_heap_alloc_bytes", "What the node's objects take, garbage among them.", objects),
		metric.Gauge("go_memstats_heap_inuse_bytes", "That, with the room between them.", objects+unused),
		metric.Gauge("go_memstats_stack_inuse_bytes", "What the stacks of its goroutines take.", stacks),
	}
}

// diskFigures are about the file system that the data directory is on.
func diskFigures(dir string) []metric.Family {
	u, err := space.Of(dir)
	if err != nil {
		return nil
	}
	return []metric.Family{
		metric.Gauge("hb_disk_free_bytes", "Free bytes of the file system that the data directory is on.", float64(min(u.Free.Bytes, u.Total.Bytes))),
		metric.Gauge("hb_disk_size_bytes", "Size of that file system.", float64(u.Total.Bytes)),
	}
}

// processFigures are those that Prometheus' own clients have, under their names.
func (f *figures) processFigures() []metric.Family {
	self, err := procfs.Self()
	if err != nil {
		return nil
	}
	var families []metric.Family
	if st, err := self.Stat(); err == nil {
		families = append(families,
			metric.Counter("process_cpu_seconds_total", "Processor time of the node, without its tasks.", st.CPUTime()),
			metric.Gauge("process_resident_memory_bytes", "Memory of the node that is in use, without its tasks.", float64(st.ResidentMemory())),
			metric.Gauge("process_virtual_memory_bytes", "Address space of the node.", float64(st.VirtualMemory())))
		if at, err := f.startTime(st.StartTime); err == nil {
			families = append(families, metric.Gauge("process_start_time_seconds", "Unix time at which the node started.", at))
		}
	}
	if n, err := self.FileDescriptorsLen(); err == nil {
		families = append(families, metric.Gauge("process_open_fds", "Files that the node has open.", float64(n)))
	}
	if l, err := self.Limits(); err == nil {
		families = append(families, metric.Gauge("process_max_fds", "Files that it may have open.", float64(l.OpenFiles)))
	}
	return families
}

// mostScrapers is how many connections may ask for metrics over HTTP at a time.
const mostScrapers = 64

// openMetrics opens what Prometheus may ask over HTTP, if that is wanted.
func (d *daemon) openMetrics() *core.Fault {
	if d.options.Config.Metrics.Listen == "" {
		return nil
	}
	at := addresses(d.options.Config.Metrics.Listen)[0]
	network := "tcp"
	if at.Addr().Is4() {
		network = "tcp4" // otherwise 0.0.0.0 includes IPv6
	}
	l, err := net.Listen(network, at.String())
	if err != nil {
		return metricsFault(at, err)
	}
	d.scraped = l
	return nil
}

func metricsFault(at netip.AddrPort, err error) *core.Fault {
	if errors.Is(err, syscall.EADDRINUSE) {
		return core.Faultf(core.CodeIO, "cannot serve metrics on port %v: it is in use", at).
			WithHint("choose another port in hb.toml: listen under [metrics]")
	}
	return core.Faultf(core.CodeIO, "cannot serve metrics on %v: %v", at, err)
}

// serveMetrics serves it until the node ends.
func (d *daemon) serveMetrics() *http.Server {
	server := &http.Server{Handler: control.NewMetrics(d), ReadHeaderTimeout: headerTime, ReadTimeout: headerTime, WriteTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
	server.SetKeepAlivesEnabled(false) // an idle connection would take the place of a scrape
	if d.scraped == nil {
		return server
	}
	l := control.Limit(server, d.scraped, mostScrapers, scraper)
	d.group.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) && d.ctx.Err() == nil {
			d.logger.line(true, fmt.Sprintf("the node no longer serves metrics: %v", err))
		}
	})
	return server
}

// scraper identifies a client by its IP address, so that one host cannot take all connections.
func scraper(conn net.Conn) control.Caller {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	return control.Caller{Right: control.Read, Who: host}
}
