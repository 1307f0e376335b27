package demo

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hb/commands/call"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// demo holds the state of hb demo: its directory, its nodes, and the node that commands use.
type demo struct {
	*call.Call
	ctx     context.Context
	binary  string
	dir     string
	nodes   []*demoNode
	asked   *demoNode
	client  *client.Client
	ids     []string // of the tasks that must survive
	steps   int
	submits time.Duration // how long the last series of submits took
	input   *bufio.Reader
}

// demoNode is one child process.
type demoNode struct {
	name, socket, log string
	cmd               *exec.Cmd
	ended             chan struct{} // closed when the process has exited
}

// marker is a variable in the environment of every process of a demo, tasks
// included, by which leftovers are found.
const marker = "HB_DEMO="

func newDemo(ctx context.Context, c *call.Call) (*demo, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot find this program's own file: %v", err)
	}
	dir, err := os.MkdirTemp("", "hb-demo-")
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "cannot make a temporary directory: %v", err)
	}
	return &demo{Call: c, ctx: ctx, binary: binary, dir: dir, input: bufio.NewReader(c.App.Reader)}, nil
}

func (d *demo) say(format string, args ...any) { fmt.Fprintf(d.Stdout, format+"\n", args...) }

// step prints the heading of the next step.
func (d *demo) step(format string, args ...any) {
	d.steps++
	d.say("\n%d. %s\n", d.steps, fmt.Sprintf(format, args...))
}

// pause gives a user at a terminal time to read.
func (d *demo) pause() {
	if d.Bool("yes") || d.Quiet || !d.IsTerminal() || d.ctx.Err() != nil {
		return
	}
	fmt.Fprint(d.Stderr, "\nPress Enter to go on ")
	read := make(chan struct{})
	go func() {
		d.input.ReadString('\n')
		close(read)
	}()
	select {
	case <-read:
	case <-d.ctx.Done():
	}
}

// environment returns hb's environment without the variables that select another node.
func (d *demo) environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(kv string) bool {
		return strings.HasPrefix(kv, "HB_") || strings.HasPrefix(kv, "TMPDIR=")
	})
	env = append(env, "TMPDIR="+d.dir, marker+d.dir)
	if d.asked != nil {
		env = append(env, "HB_SOCKET="+d.asked.socket)
	}
	return env
}

// startNode runs `hb node --dev` and waits until it is usable.
func (d *demo) startNode(name string, flags ...string) error {
	args := append([]string{"node", "--dev", "--name", name}, flags...)
	d.say("$ hb %s &", shellwords.Join(args...))
	n := &demoNode{name: name, log: filepath.Join(d.dir, name+".log"), ended: make(chan struct{})}
	log, err := os.Create(n.log)
	if err != nil {
		return core.Faultf(core.CodeIO, "%v", err)
	}
	defer log.Close()
	n.cmd = exec.Command(d.binary, args...)
	n.cmd.Args[0] = "hb"
	n.cmd.Env, n.cmd.Stderr = d.environment(), log
	// ^C is for the demo, which ends its nodes itself.
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := n.cmd.StdoutPipe()
	if err != nil {
		return core.Faultf(core.CodeInternal, "%v", err)
	}
	if err := n.cmd.Start(); err != nil {
		return core.Faultf(core.CodeIO, "cannot start a node: %v", err)
	}
	d.nodes = append(d.nodes, n)
	said := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(out).ReadString('\n')
		said <- line
		n.cmd.Wait()
		close(n.ended)
	}()
	select {
	case line := <-said:
		socket, is := strings.CutPrefix(strings.TrimSpace(line), "export HB_SOCKET=")
		if !is {
			return demoFault("node %s did not start", name)
		}
		n.socket = strings.Trim(socket, "'")
		return nil
	case <-time.After(stepTimeout):
		return demoFault("node %s is not usable after %v", name, stepTimeout)
	case <-d.ctx.Done():
		return d.ctx.Err()
	}
}

// use points HB_SOCKET at a node.
func (d *demo) use(name string) {
	for _, n := range d.nodes {
		if n.name == name {
			d.asked, d.client = n, client.New(n.socket)
			d.say("$ export HB_SOCKET=%s", shellwords.Quote(n.socket))
		}
	}
}

// hb runs one command as typed. Its output and its messages become part of the story. It prints
// no tips, because d.stdout is never a terminal itself.
func (d *demo) hb(args ...string) error {
	d.say("$ hb %s", shellwords.Join(args...))
	cmd := d.command(args...)
	cmd.Stdout, cmd.Stderr = d.App.Writer, d.Stdout
	if d.Quiet {
		cmd.Stdout = nil
	}
	if err := cmd.Run(); err != nil {
		return demoFault("hb %s: %v", shellwords.Join(args...), err)
	}
	return nil
}

// command returns an hb command with a timeout.
func (d *demo) command(args ...string) *exec.Cmd {
	args = append([]string{"--timeout", stepTimeout.String()}, args...)
	cmd := exec.CommandContext(d.ctx, d.binary, args...)
	cmd.Args[0] = "hb"
	cmd.Env = d.environment()
	return cmd
}

// submit submits a command several times, and returns the IDs.
func (d *demo) submit(times int, words ...string) ([]string, error) {
	d.say("$ for i in $(seq %d); do hb submit -- %s; done", times, shellwords.Join(words...))
	began := time.Now()
	var ids []string
	for range times {
		args := append([]string{"submit", "--env", marker + d.dir, "--"}, words...)
		cmd := d.command(args...)
		var said bytes.Buffer
		cmd.Stdout, cmd.Stderr = &said, d.Stdout
		if err := cmd.Run(); err != nil {
			return nil, demoFault("hb submit: %v", err)
		}
		ids = append(ids, strings.TrimSpace(said.String()))
	}
	d.submits = time.Since(began)
	d.say("%s\n... and %d more", ids[0], times-1)
	return ids, nil
}

// taskSeconds returns how long a task must run to outlast a dozen more submissions, at the measured
// rate.
func (d *demo) taskSeconds() int { return 2 + int(3*d.submits/2/time.Second) }

// waitFor waits until the tasks have ended.
func (d *demo) waitFor(ids []string) error {
	ctx, cancel := context.WithTimeout(d.ctx, stepTimeout)
	defer cancel()
	for _, id := range ids {
		if _, err := d.client.WaitTask(ctx, id); err != nil {
			return demoFault("task %s did not end: %v", id, err)
		}
	}
	return nil
}

// rows finds tasks in the list; each must be in it once.
func (d *demo) rows(ids []string) ([]api.TaskRow, error) {
	list, err := d.client.Tasks(d.ctx)
	if err != nil {
		return nil, err
	}
	rows := slices.DeleteFunc(list.Tasks, func(r api.TaskRow) bool { return !slices.Contains(ids, r.ID) })
	if len(rows) != len(ids) {
		return nil, demoFault("%d of %d tasks are in the list", len(rows), len(ids))
	}
	return rows, nil
}

// kill kills a node as a power cut would, and switches to another.
func (d *demo) kill(name string) error {
	i := slices.IndexFunc(d.nodes, func(n *demoNode) bool { return n.name == name })
	if i < 0 {
		return demoFault("the leader %q is none of ours", name)
	}
	n := d.nodes[i]
	d.say("$ kill -9 %d", n.cmd.Process.Pid)
	if err := n.cmd.Process.Kill(); err != nil {
		return core.Faultf(core.CodeIO, "cannot kill %s: %v", name, err)
	}
	<-n.ended
	if d.asked == n {
		d.use(d.nodes[(i+1)%len(d.nodes)].name)
	}
	return nil
}

// showLogs prints the logs of the nodes after a failure.
func (d *demo) showLogs() {
	for _, n := range d.nodes {
		b, err := os.ReadFile(n.log)
		if err != nil || len(b) == 0 {
			continue
		}
		lines := strings.Split(strings.TrimSpace(string(b)), "\n")
		fmt.Fprintf(d.Stderr, "--- the last log lines of node %s:\n", n.name)
		for _, line := range lines[max(0, len(lines)-10):] {
			fmt.Fprintln(d.Stderr, line)
		}
	}
}

// printKeepHelp prints how to use and stop the nodes that keep running.
func (d *demo) printKeepHelp() {
	d.say("\nThe nodes are still running:")
	var pids []string
	for _, n := range d.nodes {
		select {
		case <-n.ended:
		default:
			d.say("export HB_SOCKET=%s   # %s", shellwords.Quote(n.socket), n.name)
			pids = append(pids, strconv.Itoa(n.cmd.Process.Pid))
		}
	}
	d.say("To end them: kill %s; rm -r %s", strings.Join(pids, " "), shellwords.Quote(d.dir))
}

// cleanUp stops all processes of the demo and removes its files. It reports what it could not
// remove.
func (d *demo) cleanUp() error {
	for _, n := range d.nodes {
		n.cmd.Process.Signal(syscall.SIGTERM)
	}
	patience := time.After(5 * time.Second)
	for _, n := range d.nodes {
		select {
		case <-n.ended:
		case <-patience:
			n.cmd.Process.Kill()
			<-n.ended
		}
	}
	d.killLeftovers()
	if err := os.RemoveAll(d.dir); err != nil {
		return core.Faultf(core.CodeIO, "cannot remove %s: %v", d.dir, err)
	}
	return nil
}

// killLeftovers ends the tasks that outlived the node that was killed: they
// lead process groups of their own, and carry our mark.
func (d *demo) killLeftovers() {
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		return
	}
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err != nil || !slices.Contains(strings.Split(string(env), "\x00"), marker+d.dir) {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err != nil || pid == os.Getpid() {
			continue
		}
		if group, err := syscall.Getpgid(pid); err == nil && group != syscall.Getpgrp() {
			syscall.Kill(-group, syscall.SIGKILL)
		}
	}
}
