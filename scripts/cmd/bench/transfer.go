package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

const (
	// The tree that is sent twice has treeFiles files of treeFileSize bytes: 50 MB.
	treeFiles    = 1000
	treeFileSize = 50_000
	sentSize     = 256 << 20
	outputSize   = 1_000_000_000
	// The tree that goes there and back has manyFiles files of up to manyFilesMax bytes.
	manyFiles    = 20_000
	manyFilesMax = 8 << 10
)

// costs are what one tool takes for the three transfers.
type costs struct {
	again  uint64        // bytes on the wire to send the tree again, with one small file changed
	send   time.Duration // CPU of all processes to send sentSize bytes
	output time.Duration // CPU of the client for outputSize bytes of output
}

// transfer measures sending files and reading output, beside rsync, ssh and the hb of --beside.
// With --part small it measures only smallFiles.
func (b *bench) transfer(ctx context.Context) ([]row, error) {
	dir, err := os.MkdirTemp(b.dir, "transfer")
	if err != nil {
		return nil, err
	}
	if b.parts != nil && b.parts.String() == "small" {
		return b.smallFiles(ctx, dir)
	}
	if err := writeTransferFiles(dir); err != nil {
		return nil, err
	}
	peer, err := b.sshCosts(ctx, dir)
	if peer == nil {
		return []row{{"transfers beside rsync and ssh", "not measured: not installed, or not root", "", true}}, err
	}
	own, err := b.hbCosts(ctx, b.hb, dir)
	if err != nil {
		return nil, err
	}
	var old costs
	if b.beside() != "" {
		if old, err = b.hbCosts(ctx, b.beside(), dir); err != nil {
			return nil, err
		}
	}
	var rows []row
	add := func(name, peerName, goal string, met bool, text func(costs) string) {
		rows = append(rows, row{name, text(own), goal, met}, row{"  " + peerName, text(*peer), "", true})
		if b.beside() != "" {
			rows = append(rows, row{"  " + filepath.Base(b.beside()), text(old), "", true})
		}
	}
	add("50 MB again with one small file changed, on the wire to two members", "rsync, to one", "≤ 1 MiB", own.again <= 1<<20,
		func(c costs) string { return fmt.Sprintf("%d kB", c.again/1000) })
	add("CPU to send 256 MiB to one member, durable on both", "ssh cat, synced", "", true,
		func(c costs) string {
			return fmt.Sprintf("%.2f s (%.2f times)", c.send.Seconds(), c.send.Seconds()/peer.send.Seconds())
		})
	add("client CPU for 1 GB of output", "ssh", "≤ ssh", own.output <= peer.output,
		func(c costs) string { return fmt.Sprintf("%.2f s", c.output.Seconds()) })
	small, err := b.smallFiles(ctx, dir)
	return append(rows, small...), err
}

// smallFiles measures a tree of small files on its way to a new directory on another machine, and
// back to a new one here. Both tools encrypt. hb syncs what it fetches; rsync does with --fsync.
func (b *bench) smallFiles(ctx context.Context, dir string) ([]row, error) {
	random := rand.NewChaCha8([32]byte{1})
	for i := range manyFiles {
		name, contents := fmt.Sprintf("%s/many/%d/%d", dir, i/100, i), make([]byte, 1+random.Uint64()%manyFilesMax)
		_, _ = random.Read(contents) // never fails
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, contents, 0o644)); err != nil {
			return nil, err
		}
	}
	m, err := b.sshMachines(1, "rsync")
	if m == nil {
		return []row{{"small files beside rsync", "not measured: not installed, or not root", "", true}}, err
	}
	defer m.end()
	rsync := func(flags string) func(string) (time.Duration, error) {
		return func(back string) (time.Duration, error) {
			return m.time(ctx, fmt.Sprintf(`cd %q && export RSYNC_RSH="ssh -F $DIR/config" &&
				rsync -a many/ "$ONE:$DIR/%s" && rsync %s "$ONE:$DIR/%[2]s/" %[2]s`, dir, back, flags))
		}
	}
	hb := func(program string) func(string) (time.Duration, error) {
		return func(back string) (time.Duration, error) {
			return b.timeInPair(ctx, program, dir, `"$HB" run --on n2 --send many --fetch many:`+back+` -- true`)
		}
	}
	names := []string{"20,000 files of up to 8 KiB, there and back", "  rsync -a over ssh", "  with --fsync on the way back", "  " + filepath.Base(b.beside())}
	tools := []func(string) (time.Duration, error){hb(b.hb), rsync("-a"), rsync("-a --fsync")}
	if b.beside() != "" {
		tools = append(tools, hb(b.beside()))
	}
	rows, took := make([]row, len(tools)), make([]time.Duration, len(tools))
	for i, tool := range tools {
		back := fmt.Sprint("back", i)
		if took[i], err = tool(back); err == nil {
			_, err = script{}.run(ctx, dir, "diff -rq many "+back)
		}
		if err != nil {
			return nil, err
		}
		rows[i] = row{names[i], fmt.Sprintf("%.2f s", took[i].Seconds()), "", true}
	}
	rows[0].goal, rows[0].met = "≤ rsync -a", took[0] <= took[1]
	return rows, nil
}

// timeInPair times a shell command in dir, on the first of two new members that use TLS. Their
// files stay until the benchmark ends: after many deletions, ext4 is slow to create files.
func (b *bench) timeInPair(ctx context.Context, hb, dir, command string) (time.Duration, error) {
	nodes, _, err := (&bench{hb: hb, dir: b.dir}).sealed(ctx, 2)
	if err != nil {
		return 0, err
	}
	for _, i := range nodes {
		defer func() { _ = i.kill() }()
		err = errors.Join(err, b.restartForCommands(i))
	}
	if err != nil {
		return 0, err
	}
	s := script{env: []string{"HB=" + hb, "HB_SOCKET=" + nodes[0].socket()}}
	if _, err := s.run(ctx, dir, `timeout 30 "$HB" wait ready leader members=2 && "$HB" run --on n2 -- true && sync`); err != nil {
		return 0, err
	}
	from := time.Now()
	_, err = s.run(ctx, dir, command)
	return time.Since(from), err
}

// restartForCommands restarts a member so that it runs any command, and needs no user hb for that.
func (b *bench) restartForCommands(i *instance) error {
	err := errors.Join(i.kill(), allowCommands(i.config))
	if os.Getuid() == 0 {
		i.user = nobody
		chown := exec.Command("chown", "-R", fmt.Sprint(nobody, ":", nobody), filepath.Dir(i.dir))
		err = errors.Join(err, os.Chmod(b.dir, 0o711), chown.Run())
	}
	return errors.Join(err, i.start())
}

// writeSynced copies size bytes from r to a new file, and syncs it.
func writeSynced(path string, r io.Reader, size int64) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyN(file, r, size)
	return errors.Join(err, file.Sync(), file.Close())
}

func writeTransferFiles(dir string) error {
	random := rand.NewChaCha8([32]byte{})
	write := func(name string, size int64) error { return writeSynced(filepath.Join(dir, name), random, size) }
	err := errors.Join(os.Mkdir(filepath.Join(dir, "tree"), 0o755), write("big", sentSize))
	for i := 0; i < treeFiles && err == nil; i++ {
		err = write(fmt.Sprint("tree/", i), treeFileSize)
	}
	return err
}

// script is the shell commands by which a tool does the three transfers.
type script struct {
	env                []string
	tree, send, output string
	// serverCPU returns the CPU that the other side has used so far.
	serverCPU func() (time.Duration, error)
}

// run runs a command in dir and returns its CPU time.
func (s script) run(ctx context.Context, dir, command string) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), s.env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w: %s", command, err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

func (s script) resend(ctx context.Context, dir string) (uint64, error) {
	_, err := s.run(ctx, dir, "echo one >tree/0.conf; "+s.tree)
	before, counted := loopbackBytes()
	if err := errors.Join(err, counted); err != nil {
		return 0, err
	}
	_, err = s.run(ctx, dir, "seq 1000 >tree/0.conf; "+s.tree)
	after, counted := loopbackBytes()
	return after - before, errors.Join(err, counted)
}

func (s script) cpu(ctx context.Context, dir string, c *costs) error {
	before, err := s.serverCPU()
	if err != nil {
		return err
	}
	if c.send, err = s.run(ctx, dir, s.send); err != nil {
		return err
	}
	after, err := s.serverCPU()
	if c.send += after - before; err != nil {
		return err
	}
	c.output, err = s.run(ctx, dir, fmt.Sprintf("%s head -c %d /dev/zero >/dev/null", s.output, outputSize))
	return err
}

func loopbackBytes() (uint64, error) {
	self, err := procfs.Self()
	if err != nil {
		return 0, err
	}
	devices, err := self.NetDev()
	return devices["lo"].TxBytes, err
}

// sshCosts returns nil if rsync or ssh cannot be run here.
func (b *bench) sshCosts(ctx context.Context, dir string) (*costs, error) {
	m, err := b.sshMachines(1, "rsync")
	if m == nil {
		return nil, err
	}
	defer m.end()
	if _, err := m.time(ctx, "true"); err != nil {
		return nil, err
	}
	ssh, pid := "ssh -F "+m.path("config"), m.servers[0].Process.Pid
	s := script{
		tree:   fmt.Sprintf("rsync -a -e '%s' tree %s:%s", ssh, sshAddress(0), m.dir),
		send:   fmt.Sprintf("%s %s 'cat >%s; sync %[3]s' <big", ssh, sshAddress(0), m.path("big")),
		output: ssh + " " + sshAddress(0),
		serverCPU: func() (time.Duration, error) {
			err := await(ctx, 10*time.Millisecond, "sshd to reap its sessions", func() bool {
				children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
				return err != nil || len(children) == 0
			})
			server, found := procfs.NewProc(pid)
			if err := errors.Join(err, found); err != nil {
				return 0, err
			}
			stat, err := server.Stat()
			return time.Duration(stat.CUTime+stat.CSTime) * 10 * time.Millisecond, err
		},
	}
	var c costs
	if c.again, err = s.resend(ctx, dir); err == nil {
		err = s.cpu(ctx, dir, &c)
	}
	if err != nil {
		return nil, err
	}
	return &c, nil
}

// hbCosts sends the tree in a cluster of three, and the rest in one of two.
func (b *bench) hbCosts(ctx context.Context, hb, dir string) (c costs, err error) {
	for _, size := range []int{3, 2} {
		nodes, end, err := b.clusterOf(size, func(i *instance) { i.hb = hb })
		if err != nil {
			return c, err
		}
		s := script{
			env:  []string{"HB=" + hb, "HB_SOCKET=" + nodes[0].socket()},
			tree: `"$HB" run --all --send tree -- true`, send: `"$HB" run --on n2 --send big -- true`, output: `"$HB" run --on n2 --no-truncate --`,
			serverCPU: func() (sum time.Duration, _ error) {
				for _, i := range nodes {
					cpu, _ := usage(i.process.Process.Pid)
					sum += cpu
				}
				return sum, nil
			},
		}
		err = nodes[0].await(ctx, 10*time.Millisecond, "see all members", func() bool { return nodes[0].sees(ctx, size) })
		if err == nil {
			_, err = s.run(ctx, dir, fmt.Sprintf(`"$HB" wait ready leader members=%d && "$HB" run --on n%[1]d -- true`, size))
		}
		if err == nil && size == 3 {
			c.again, err = s.resend(ctx, dir)
		} else if err == nil {
			err = s.cpu(ctx, dir, &c)
		}
		if end(); err != nil {
			return c, err
		}
	}
	return c, nil
}

// sealed starts n nodes as people do: the first founds, the others join by its
// token.
func (b *bench) sealed(ctx context.Context, n int) ([]*instance, func(), error) {
	token := ""
	var failed error
	nodes, end, err := b.clusterOf(n, func(i *instance) {
		i.config = filepath.Join(i.dir, "hb.toml")
		words := []string{"init"}
		if i.seed != "" {
			words = []string{"join", token, i.seed}
		}
		words = append(words, "--no-start", "--name", i.name, "--bind", i.addr, "--data", i.data(), "--config", i.config, "--socket", i.socket())
		var out []byte
		var said error
		err := await(ctx, 100*time.Millisecond, i.name+" to be let in", func() bool { // once the first is there
			out, said = exec.CommandContext(ctx, b.hb, words...).Output()
			return said == nil
		})
		if err != nil && failed == nil {
			failed = fmt.Errorf("hb %s of %s: %w: %w", words[0], i.name, err, said)
		}
		if token == "" {
			token = strings.TrimSpace(string(out))
		}
	})
	if err == nil && failed != nil {
		end()
		err = failed
	}
	return nodes, end, err
}
