package cluster

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// asWalker is the argument that makes the test program carry out the walk in a file. The results
// go to a second file.
const asWalker = "be-a-walker"

// A step is a command or a request that a user tries, or a search of the machine.
type step struct {
	Args    []string // of hb
	Request string   // METHOD PATH [BODY]
	Search  bool
	// Waits says that the request may never end, so that the walker gives it up soon.
	Waits bool
	// Until, if it is set, ends a stream after the first line that contains it.
	Until string
}

// A sight is what a step has shown.
type sight struct {
	Where string
	Code  int // the exit code or HTTP status
	Data  []byte
	// Stuck says that the step has not ended in time, although it should.
	Stuck bool
	// Account is the user ID that owns a file, or the process that has the file open.
	Account uint32
}

// beWalker carries out the steps in the file plan, and writes what they show to the file results.
func beWalker(plan, results string) error {
	var steps []step
	if err := readGob(plan, &steps); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "walk") // Commands like hb fetch write here.
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	seen := make([][]sight, len(steps))
	var running sync.WaitGroup
	turns := make(chan struct{}, 8)
	for i, s := range steps {
		if s.Search { // It has to find what the commands before it have written.
			running.Wait()
			seen[i] = searchMachine()
			continue
		}
		turns <- struct{}{}
		running.Go(func() {
			seen[i] = []sight{s.take(dir)}
			<-turns
		})
	}
	running.Wait()
	return writeGob(results, slices.Concat(seen...))
}

// take runs a step's command in a directory, or sends its request.
func (s step) take(dir string) sight {
	limit := time.Minute
	if s.Waits {
		limit = 300 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	var seen sight
	if s.Request != "" {
		seen = request(ctx, s.Request, s.Until)
	} else {
		seen = runHB(ctx, dir, s.Args)
	}
	seen.Stuck = !s.Waits && ctx.Err() != nil
	return seen
}

// runHB runs hb in a directory.
func runHB(ctx context.Context, dir string, args []string) sight {
	cmd := exec.CommandContext(ctx, "/mnt/hb", args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "VISUAL=cat")
	cmd.WaitDelay = time.Second
	out, _ := cmd.CombinedOutput() // The exit code tells of a failure.
	return sight{Where: "hb " + strings.Join(args, " "), Code: cmd.ProcessState.ExitCode(), Data: unzipped(out)}
}

// unzipped returns data, followed by the content of a gzip stream that begins in it.
func unzipped(data []byte) []byte {
	start := bytes.Index(data, []byte("\x1f\x8b\x08"))
	if start < 0 {
		return data
	}
	r, err := gzip.NewReader(bytes.NewReader(data[start:]))
	if err != nil {
		return data
	}
	content, _ := io.ReadAll(r) // Other output may follow the stream.
	return append(data, content...)
}

// request sends "METHOD PATH [BODY]" to the machine's node. The argument until is as in a step.
func request(ctx context.Context, line, until string) sight {
	words := append(strings.SplitN(line, " ", 3), "")
	r, err := http.NewRequestWithContext(ctx, words[0], "http://hb"+words[1], strings.NewReader(words[2]))
	if err != nil {
		return sight{Where: line, Code: http.StatusBadRequest, Data: []byte(err.Error())}
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", "/run/hb/hb.sock") }
	resp, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return sight{Where: line, Code: -1, Data: []byte(err.Error())}
	}
	defer resp.Body.Close()
	var body []byte
	lines := bufio.NewReader(resp.Body)
	for {
		next, err := lines.ReadBytes('\n')
		body = append(body, next...)
		if err != nil || until != "" && bytes.Contains(next, []byte(until)) {
			break
		}
	}
	return sight{Where: line, Code: resp.StatusCode, Data: fmt.Append(body, resp.Header)}
}

// searchMachine returns the names and contents of all files and processes that the user can read.
func searchMachine() (seen []sight) {
	roots := []string{"/etc", "/run", "/home", "/var/lib", "/var/cache", "/var/tmp", "/dev/shm", "/tmp"}
	for _, pattern := range []string{"/proc/[0-9]*/cmdline", "/proc/[0-9]*/environ", "/proc/[0-9]*/fd/*"} {
		paths, _ := filepath.Glob(pattern)
		roots = append(roots, paths...)
	}
	visit := func(path string, _ fs.DirEntry, _ error) error {
		entry, err := os.Lstat(path)
		if err != nil {
			return nil
		}
		s := sight{Where: "file " + path, Data: []byte(path + "\n"), Account: entry.Sys().(*syscall.Stat_t).Uid}
		s.Data = append(s.Data, contentOf(path)...)
		seen = append(seen, s)
		return nil
	}
	hidden, _ := os.ReadFile(hiddenPaths)
	for _, root := range append(roots, strings.Fields(string(hidden))...) {
		_ = filepath.WalkDir(root, visit) // visit skips what the user may not read
	}
	return seen
}

// contentOf returns the start of a regular file, or nil if the user cannot read it.
func contentOf(path string) []byte {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	// Another walker's descriptors lead to what that walker has found, which is judged there.
	name, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", f.Fd()))
	if name != path && (strings.HasPrefix(name, "/mnt/walk") || strings.HasPrefix(name, "/proc/")) {
		return nil
	}
	content, _ := io.ReadAll(io.LimitReader(f, 4<<20)) // A process may end meanwhile.
	return content
}

// hiddenPaths is a file that lists what is in the directories that a user can enter but not list.
// A user could guess these names, so they must not be what protects the files.
const hiddenPaths = "/run/hidden-paths"

func readGob(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return gob.NewDecoder(bytes.NewReader(data)).Decode(into)
}

func writeGob(path string, value any) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(value); err != nil {
		return err
	}
	return os.WriteFile(path, data.Bytes(), 0o644)
}
