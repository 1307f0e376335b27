package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core/api"
	"hb/scripts/nodes"
)

// A fleet is one member, and a second host for throwaway workers of the pool spot.
type fleet struct {
	*cluster
	member *node
	netns  string // of the second host
	dir    string // open to all; has hb in bin, the token, and tmp
}

func newFleet(t *testing.T, tokenFlags ...string) *fleet {
	l, c, _ := begin(t, 2)
	dir, err := os.MkdirTemp("", "hb-fleet-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	f := &fleet{c, c.nodes[0], l.host(1), dir}
	program, err := os.ReadFile(binary(t))
	err = errors.Join(err, os.Chmod(dir, 0o777), os.Mkdir(dir+"/bin", 0o755), os.Mkdir(dir+"/tmp", 0o777), os.Chmod(dir+"/tmp", 0o777))
	if err != nil {
		t.Fatal(err)
	}
	f.write("bin/hb", string(program))
	f.write("token", c.workerToken(tokenFlags...))
	return f
}

func (f *fleet) write(name, text string) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o755); err != nil {
		f.t.Fatal(err)
	}
}

// argv returns the words that run a command in the fleet's directory, with nothing of the test's environment.
func (f *fleet) argv(words ...string) []string {
	return append([]string{"env", "-i", "-C", f.dir, "PATH=" + f.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + f.dir, "TMPDIR=" + f.dir + "/tmp", "HB_JOIN_TOKEN=@token"}, words...)
}

// launch starts a command on the second host, and kills it when the test ends.
func (f *fleet) launch(name string, words ...string) *node {
	n := f.add(name, "")
	n.Netns, n.Instead = f.netns, f.argv(words...)
	f.start(n)
	return n
}

func (f *fleet) pool() api.Pool {
	f.t.Helper()
	var s api.Status
	if err := json.Unmarshal([]byte(f.must(f.member, "status", "--json")), &s); err != nil || len(s.Pools) != 1 {
		f.t.Fatalf("got the pools %v: %v", s.Pools, err)
	}
	return s.Pools[0]
}

// check runs a script on the member, which must exit 0 and print a text.
func (f *fleet) check(script, want string) {
	f.t.Helper()
	if r := output(f.t, f.shell(f.member, script)); r.code != 0 || !strings.Contains(r.out+r.err, want) {
		f.t.Errorf("%s: exit %d, %q, %q; want %q", script, r.code, r.out, r.err, want)
	}
}

// awaitExit waits until a process has exited with 0.
func (f *fleet) awaitExit(n *node) {
	f.t.Helper()
	select {
	case <-n.Ended():
	case <-time.After(2 * time.Minute):
		f.t.Fatalf("%s does not end", n.Name)
	}
	if err := n.Wait(); err != nil {
		f.t.Errorf("%s ends with %v", n.Name, err)
	}
}

// awaitNoTrace waits until the cluster has no worker, and the workers' directories are gone.
func (f *fleet) awaitNoTrace() {
	f.t.Helper()
	f.eventually("all workers have left and cleaned up", 2*time.Minute, func() bool {
		left, _ := os.ReadDir(f.dir + "/tmp")
		return len(left) == 0 && f.hb(f.member, "members", "--workers", "--status", "alive,dead").code == 1
	})
}

func (f *fleet) signal(n *node, s syscall.Signal) {
	f.t.Helper()
	if err := n.Cmd.Process.Signal(s); err != nil {
		f.t.Fatal(err)
	}
}

// submitTwice submits a task whose first attempt never ends by itself, and waits until that runs.
func (f *fleet) submitTwice() string {
	f.t.Helper()
	id := strings.TrimSpace(f.must(f.member, "submit", "--pool", "spot", "--", "sh", "-c", `test "$HB_ATTEMPT" != 1 || { touch "$0/began"; exec sleep 600; }`, f.dir))
	f.eventually("the task runs", time.Minute, func() bool { return os.Remove(f.dir+"/began") == nil })
	return id
}

func TestEphemeralWorkersShareAHostAndLeaveNoTrace(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "--values", "app/")
	worker := []string{"CUDA_VISIBLE_DEVICES=2,3", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "hb", "node", "--ephemeral", "--seed", "10.77.0.1"}
	for variable, want := range map[string]int{"HB_JOIN_TOKEN=": 64, "HB_JOIN_TOKEN=" + strings.TrimSpace(f.must(f.member, "token", "create")): 65} {
		argv := f.argv(append([]string{variable}, worker...)...)
		if r := output(t, nodes.Command(f.netns, argv[0], argv[1:]...)); r.code != want || !strings.Contains(r.err, "--worker POOL") {
			t.Errorf("with %.20s: exit %d, %s; want %d", variable, r.code, r.err, want)
		}
	}
	first := f.launch("first", worker...)
	id := f.submitTwice()
	second := f.launch("second", worker...)
	f.check("hb wait workers=2; hb run --pool spot --all -- id -u | grep -c ': 65534$'", "2\n")
	f.check("hb run --pool spot --need gpu=2 -- printenv CUDA_VISIBLE_DEVICES", "2,3\n")
	f.check("hb set app/url here; hb run --pool spot -- "+f.dir+"/bin/hb get app/url", "here")
	f.check("hb run --pool spot --send /etc/hosts -- sh -c 'mkdir d; touch d/f; chmod 500 d; printenv HB_JOIN_TOKEN || echo unset'", "unset")
	f.check("id=$(hb submit --pool spot --need gpu=3 -- true); hb task cancel $id", "no worker of the pool spot has 3 gpu")
	f.check("hb submit --pool spot --need gpu=3 --no-queue -- true || echo $?", "77")
	f.signal(first, syscall.SIGTERM)
	f.awaitExit(first)
	f.must(f.member, "task", "wait", "--timeout", "60s", id)
	f.signal(second, syscall.SIGINT)
	f.awaitExit(second)
	f.awaitNoTrace()
	f.check("hb check", "OK")
}

func TestAnEphemeralWorkerKeepsResultsThatTheMembersLack(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	w := f.launch("worker", "hb", "node", "--ephemeral", "--seed", "10.77.0.1", "--idle-exit", "1h")
	script := `touch "$0/began"; until test -e "$0/go"; do sleep 0.1; done; echo precious >out; touch "$0/ended"`
	f.check("hb submit --pool spot --fetch out -- sh -c '"+script+"' "+f.dir, "")
	f.eventually("the task runs", time.Minute, func() bool { return os.Remove(f.dir+"/began") == nil })
	f.kill(f.member)
	f.write("go", "")
	f.eventually("the task ends", time.Minute, func() bool { return os.Remove(f.dir+"/ended") == nil })
	f.signal(w, syscall.SIGTERM)
	f.awaitExit(w)
	_, named, _ := strings.Cut(w.Log.String(), "the files stay in ")
	named, _, _ = strings.Cut(named, ",")
	if !strings.HasPrefix(named, f.dir) {
		t.Fatalf("it names no directory:\n%s", w.Log)
	}
	f.check("grep -rh precious "+named, "precious")
	f.check("grep -rlFf "+f.dir+"/token "+f.dir+"/tmp || echo no token", "no token")
}

func TestTheAutoscalerGrowsAPoolFromZeroAndBack(t *testing.T) {
	needProgram(t, "jq", "the autoscaler of hb-workers(7)")
	t.Parallel()
	f := newFleet(t)
	f.write("bin/autoscale", recipe(t, "# autoscale"))
	f.write("bin/count-machines", "#!/bin/sh\nls machines | wc -l\n")
	f.write("bin/start-machine", `#!/bin/sh
		echo >>started; machine=$(mktemp -p machines)
		(unset HB_SOCKET; hb node --ephemeral --seed 10.77.0.1 --slots 2 --idle-exit 3s; rm "$machine") &`)
	if err := os.Mkdir(f.dir+"/machines", 0o755); err != nil {
		t.Fatal(err)
	}
	id := strings.TrimSpace(f.must(f.member, "submit", "--pool", "spot", "--array", "1-20", "--", "sh", "-c", `until test -e "$0/go"; do sleep 0.2; done`, f.dir))
	f.must(f.member, "run", "hello")
	if p := f.pool(); p.Waiting != 20 || p.Running != 0 || *p.Slots != 0 || p.OldestWaiting <= 0 {
		t.Errorf("the empty pool is %+v", p)
	}
	f.check("hb tasks --pool spot -o plain | cut -f1 | tr '\\n' .", id+".")
	f.check("hb tasks --pool spot -o plain | wc -l", "1\n")
	f.launch("autoscale", "HB_SOCKET="+f.member.Socket, "INTERVAL=0.3", "autoscale", "spot", "2", "3")
	f.eventually("three machines work", time.Minute, func() bool {
		p := f.pool()
		return p.Workers == 3 && p.Slots != nil && *p.Slots == 6 && p.Running >= 6 && p.Running+p.Waiting == 20
	})
	if got := f.metric(f.member, `hb_pool_slots{pool="spot"}`); got != "6" {
		t.Errorf("the metrics have %q slots", got)
	}
	f.write("go", "")
	f.must(f.member, "task", "wait", "--timeout", "60s", id)
	f.awaitNoTrace()
	if started, _ := os.ReadFile(f.dir + "/started"); len(started) != 3 {
		t.Errorf("%d machines were started, want 3", len(started))
	}
}

func TestASpotNoticeCostsNoTask(t *testing.T) {
	needProgram(t, "curl", "the recipe for spot machines")
	needProgram(t, "python3", "the recipe for spot machines")
	t.Parallel()
	f := newFleet(t)
	f.write("bin/spot-worker", strings.Replace(recipe(t, "# spot-worker"), "--ephemeral", "--ephemeral --slots 2", 1))
	f.launch("cloud", "python3", "-m", "http.server", "--bind", "127.0.0.1", "8080")
	spot := f.launch("spot", "SEED=10.77.0.1", "NOTICE_URL=http://127.0.0.1:8080/notice", "FINISH=10s", "spot-worker")
	t.Cleanup(func() { _ = spot.Cmd.Process.Signal(syscall.SIGTERM); _ = spot.Wait() })
	long := f.submitTwice()
	// This one ends as soon as the worker says that it is drained. It must not run again.
	script := `touch "$0/began"; until "$0/bin/hb" status | grep -q ^drained; do sleep 0.2; done`
	short := strings.TrimSpace(f.must(f.member, "submit", "--pool", "spot", "--once", "--", "sh", "-c", script, f.dir))
	f.eventually("the second task runs", time.Minute, func() bool { return os.Remove(f.dir+"/began") == nil })
	f.write("notice", "terminate")
	f.awaitExit(spot)
	f.awaitNoTrace()
	next := f.launch("next", "hb", "node", "--ephemeral", "--seed", "10.77.0.1", "--idle-exit", "2s")
	f.must(f.member, "task", "wait", "--timeout", "60s", short, long)
	f.awaitExit(next)
}

const slurmConfig = `ClusterName=test
SlurmctldHost=%[2]s(127.0.0.1)
AuthType=auth/none
CredType=cred/none
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU_Memory
SlurmdParameters=config_overrides
MailProg=/bin/true
StateSaveLocation=%[1]s/state
SlurmdSpoolDir=%[1]s/spool
SlurmctldPidFile=%[1]s/slurmctld.pid
SlurmdPidFile=%[1]s/slurmd.pid
NodeName=%[2]s NodeAddr=127.0.0.1 CPUs=2 RealMemory=1000
PartitionName=all Nodes=ALL Default=YES
`

func TestAWorkerRunsInASlurmAllocation(t *testing.T) {
	for _, program := range []string{"slurmctld", "slurmd", "sbatch"} {
		needProgram(t, program, "the recipe for Slurm")
	}
	t.Parallel()
	f := newFleet(t)
	host, err := exec.Command("hostname", "-s").Output()
	if err != nil {
		t.Fatal(err)
	}
	f.write("slurm.conf", fmt.Sprintf(slurmConfig, f.dir, strings.TrimSpace(string(host))))
	f.write("cgroup.conf", "CgroupPlugin=cgroup/v1\n") // it uses none, but would look for them
	conf := "SLURM_CONF=" + f.dir + "/slurm.conf"
	slurm := func(script string) result {
		argv := f.argv(conf, "sh", "-ec", script)
		return output(t, nodes.Command(f.netns, argv[0], argv[1:]...))
	}
	f.launch("slurmctld", conf, "slurmctld", "-D")
	f.launch("slurmd", conf, "slurmd", "-D")
	f.eventually("Slurm is ready", time.Minute, func() bool { return slurm("sinfo -h -o %T").out == "idle\n" })
	t.Cleanup(func() {
		slurm("scancel --partition all; for i in $(seq 60); do test -n \"$(squeue -h)\" || break; sleep 0.5; done")
	})
	// The line is scaled down to a machine with room for two jobs.
	line := strings.NewReplacer("1-4", "1-2", "per-task=2", "per-task=1", "4G", "300M", "web1", "10.77.0.1").Replace(recipe(t, "sbatch"))
	if r := slurm(line); r.code != 0 {
		t.Fatalf("%s: exit %d, %s", line, r.code, r.err)
	}
	f.eventually("each job offers one slot", 2*time.Minute, func() bool {
		p := f.pool()
		return p.Workers == 2 && p.Slots != nil && *p.Slots == 2
	})
	f.check("hb run --pool spot --need mem=300M,cpus=1 -- echo fits", "fits")
	f.check("hb submit --pool spot --no-queue --need mem=301M -- true || echo $?", "77")
	id := f.submitTwice()
	slurm("scancel --batch --signal=TERM --partition all")
	f.awaitNoTrace()
	slurm(strings.Replace(line, "5m", "2s", 1))
	f.must(f.member, "task", "wait", "--timeout", "2m", id)
	f.awaitNoTrace()
}

func TestAnEphemeralWorkerKeepsWhatItCannotHandOverOrReport(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	w := f.launch("worker", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "hb", "node", "--ephemeral", "--seed", "10.77.0.1")
	f.check(`id=$(hb submit --pool spot --fetch out -- sh -c 'mkdir out; touch out/a out/b; chmod 200 out/b'); hb task wait $id; hb task show $id`, "cannot read out/b")
	f.check(`hb submit --pool spot --once -- sh -c 'touch "$0/began"; until test -e "$0/go"; do sleep 0.1; done; echo answer 42' `+f.dir, "")
	f.eventually("the task runs", time.Minute, func() bool { return os.Remove(f.dir+"/began") == nil })
	f.kill(f.member)
	f.write("go", "")
	sockets, _ := filepath.Glob(f.dir + "/tmp/*/hb.sock") // the pattern is valid
	f.eventually("the task ends", time.Minute, func() bool {
		var s api.Status
		r := output(t, exec.Command(binary(t), "status", "--json", "--socket", sockets[0]))
		return json.Unmarshal([]byte(r.out), &s) == nil && s.Tasks.Assigned == 0
	})
	f.signal(w, syscall.SIGTERM)
	f.awaitExit(w)
	if !strings.Contains(w.Log.String(), "the members lack the results of 2 attempts") {
		t.Errorf("it does not name both results:\n%s", w.Log)
	}
	f.check("grep -rl 'answer 42' "+f.dir+"/tmp/*/spool", "spool")
}

func TestFilesThatAWorkerMayNotReadDoNotKeepItUp(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	// Element 2 leaves a file that cannot be read, and element 3 a directory. Element 1 closes
	// only the directory that hb has made for it.
	script := `mkdir -p out/run; echo $HB_ARRAY_INDEX >out/run/model; ln -s run out/best; touch out/b
		case $HB_ARRAY_INDEX in 1) chmod 0 .;; 2) chmod 200 out/b;; 3) chmod 0 out;; esac`
	list := strings.TrimSpace(f.must(f.member, "submit", "--pool", "spot", "--array", "1-3", "--fetch", "out/b", "--fetch", "out/", "--", "sh", "-c", script))
	// This task keeps the worker busy until the test has seen it with the results.
	f.must(f.member, "submit", "--pool", "spot", "--", "sh", "-c", `until test -e "$0/go"; do sleep 0.1; done`, f.dir)
	w := f.launch("worker", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
		"hb", "node", "--ephemeral", "--seed", "10.77.0.1", "--name", "w1", "--slots", "2", "--idle-exit", "20s")
	f.must(f.member, "task", "wait", "--timeout", "2m", list)
	f.check("hb task show "+list, "1 of 3 handed over; 2 only on w1\n")
	f.check("hb task show "+list+".3", "cannot read out")
	f.write("go", "")
	f.awaitExit(w)
	if !strings.Contains(w.Log.String(), "the members lack the results of 2 attempts") {
		t.Errorf("it does not name the results:\n%s", w.Log)
	}
	f.check("find "+f.dir+"/tmp -name b -perm 200", "out/b")

	f.eventually("the worker has left", 2*time.Minute, func() bool {
		return strings.Contains(f.must(f.member, "task", "show", list), "1 of 3 handed over; 2 lost\n")
	})
	f.check("hb fetch "+list+".2 out/best/model --to -", "2\n")
	f.check("hb fetch "+list+".1 out/best --to got; cat $(find got -name model)", "1\n")
	if r := f.hb(f.member, "task", "delete", list); r.code != 0 || r.err != "" {
		t.Errorf("hb task delete: exit %d: %s", r.code, r.err)
	}
}
