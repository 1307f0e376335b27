package systemd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

var (
	pairReboots = flag.Int("reboots", 0, "reboot the machines of the database pairs `N` times")
	pairFaults  = flag.Int("faults", 0, "give the database pairs `N` faults")
)

// mayLose is for how long before a failure commits may be lost. hb-jobs(7) allows five seconds
// more, for a slow check.
const mayLose = 10 * time.Second

// A database is one of the pairs of hb-jobs(7).
type database struct {
	name    string // of its lock and its unit
	program string // that shows that it is installed
	address string
	// prepare is what the page asks for in prose, on both machines; second follows
	// on the one that starts later.
	prepare, second string
	crash           string   // kills the server
	slowDisk        string   // makes the server's next checkpoint or snapshot take 15 seconds
	client          []string // with the host to follow
	// What the client is asked. insert answers 1, and role "role master" on a primary.
	create, insert, role, rows string
}

func databases(page string) []database {
	return []database{{
		name: "db", program: "/usr/lib/postgresql/15/bin/postgres", address: "10.0.0.9",
		prepare: `systemctl disable --now postgresql
			printf 'host %s postgres 10.0.0.0/24 trust\n' all replication >>/etc/postgresql/15/main/pg_hba.conf`,
		second: "su postgres -c '" + regexp.MustCompile(`(?m)^cd .*pg_basebackup.*$`).FindString(page) + "'",
		crash:  "kill -9 $(head -1 /var/lib/postgresql/15/main/postmaster.pid)",
		slowDisk: `p=$(pgrep -f '[p]ostgres:.*checkpointer') && kill -STOP $p
			(sleep 15; kill -CONT $p) >/dev/null 2>&1 &`,
		client: []string{"/usr/lib/postgresql/15/bin/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "postgres", "-h"},
		create: "CREATE TABLE IF NOT EXISTS t (n int); SELECT 1;",
		insert: "WITH i AS (INSERT INTO t VALUES (%d) RETURNING 1) SELECT * FROM i;",
		role:   "SELECT CASE WHEN pg_is_in_recovery() THEN 'role slave' ELSE 'role master' END;",
		rows:   "SELECT 'rows ' || string_agg(n::text, ' ') FROM t;",
	}, {
		name: "cache", program: "/usr/bin/redis-server", address: "10.0.0.8",
		prepare: `systemctl disable --now redis-server
			runuser -u redis -- redis-server --dir /var/lib/redis --daemonize yes
			until redis-cli sadd earlier 1; do sleep 0.1; done
			` + regexp.MustCompile(`redis-cli config set [a-z ]+`).FindString(page) + `
			until redis-cli info | grep aof_rewrite_in_progress:0; do sleep 0.1; done
			redis-cli shutdown`,
		crash:    "kill -9 $(redis-cli --no-auth-warning -a PASSWORD info | sed -n 's/^process_id:\\([0-9]*\\).*/\\1/p')",
		slowDisk: "redis-cli --no-auth-warning -a PASSWORD config set rdb-key-save-delay 5000000", // for each of three keys
		client:   []string{"redis-cli", "--no-auth-warning", "-a", "PASSWORD", "-h"},
		create:   `EVAL "redis.call('sadd', 'created', 1); return redis.call('scard', 'earlier')" 0`,
		insert:   "SADD t %d",
		role:     `EVAL "return 'role ' .. string.match(redis.call('info', 'replication'), 'role:(%a+)')" 0`,
		rows:     `EVAL "return 'rows ' .. table.concat(redis.call('smembers', 't'), ' ')" 0`,
	}}
}

// pairs is two machines with both databases, a witness, and clients.
type pairs struct {
	*testing.T
	lan      lan
	machines [3]*machine
	all      []database
	loads    map[string]*dbLoad

	mu   sync.Mutex
	pids [3]int // for the clients, which run beside the test
}

// The pairs of hb-jobs(7), set up as printed, keep what the page promises.
func TestDatabasePairsKeepTheirCommits(t *testing.T) {
	if *pairReboots+*pairFaults == 0 {
		t.Skip("SKIPPED: the database pairs take long, so they are NOT tested in this run; scripts/soak databases does")
	}
	p := newPairs(t)
	defer p.logJournals()              // a cleanup would run after the machines have been switched off
	for _, m := range p.machines[:2] { // a reload reaches primary and standby, and restarts neither
		const server = "head -1 /var/lib/postgresql/15/main/postmaster.pid"
		before := m.sh(server)
		for _, size := range []string{"5MB", "6MB", "7MB"} {
			m.sh("echo work_mem = " + size + " >>/etc/postgresql/15/main/postgresql.conf; systemctl reload db")
			m.until("runuser -u postgres -- psql -XAtc 'SHOW work_mem' | grep -x " + size)
		}
		m.want(server, before)
	}
	for i := range *pairReboots {
		p.rebootAll()
		p.check(fmt.Sprintf("rolling reboot %d", i+1), time.Time{})
	}
	luck := rand.New(rand.NewPCG(3, 1))
	for i := range *pairFaults {
		db := p.all[luck.IntN(len(p.all))]
		fault := pairFaultKinds[i%len(pairFaultKinds)]
		primary := p.primary(db)
		failed := fault.strike(p, db, primary, 1-primary)
		p.check(fmt.Sprintf("fault %d, %s (%s on web%d)", i+1, fault.name, db.name, primary+1), failed)
	}
	for _, db := range p.all {
		load := p.loads[db.name]
		load.mu.Lock()
		t.Logf("%s: %d rows are kept; two primaries were seen %d times", db.name, len(load.acked), len(load.doubled))
		if len(load.doubled) > 0 {
			t.Errorf("%s had two primaries at %v", db.name, load.doubled)
		}
		load.mu.Unlock()
	}
}

// pairFaultKinds strike and repair. Each returns when the primary failed, or the zero time if
// nothing may be lost.
var pairFaultKinds = []struct {
	name   string
	strike func(p *pairs, db database, primary, standby int) time.Time
}{
	{"the primary loses power", func(p *pairs, db database, primary, _ int) time.Time {
		failed := p.off(primary)
		p.awaitCommit(db)
		p.on(primary)
		return failed
	}},
	{"the primary's cable is out", func(p *pairs, db database, primary, _ int) time.Time {
		failed := time.Now()
		p.cable(primary, "down")
		p.awaitCommit(db)
		p.cable(primary, "up")
		return failed
	}},
	{"the database crashes", func(p *pairs, db database, primary, _ int) time.Time {
		failed := time.Now()
		p.machines[primary].sh(db.crash)
		return failed
	}},
	{"the standby is behind, and starts first", func(p *pairs, db database, primary, standby int) time.Time {
		failed := p.off(standby)
		p.machines[primary].until("! hb check --lock " + db.name)
		<-time.After(mayLose + 2*time.Second) // so much that losing it would break the promise
		p.awaitCommit(db)
		p.off(primary)
		p.on(standby)
		p.machines[standby].until("hb check | grep 'CRITICAL.*" + db.name + "'")
		<-time.After(5 * time.Second) // two leases, in which the standby must not take over
		if answer := p.askOnce(db, db.role); answer != "" {
			p.Errorf("%s: the standby that is behind answers: %s", db.name, answer)
		}
		p.on(primary)
		return failed // for the other database, whose primary may have been there
	}},
	{"all lose power, and the standby starts first", func(p *pairs, db database, primary, standby int) time.Time {
		failed := p.off(primary)
		p.off(standby)
		p.off(2)
		p.on(standby)
		p.on(2)
		p.awaitCommit(db)
		p.on(primary)
		return failed
	}},
	{"an administrator moves the lock", func(p *pairs, db database, primary, standby int) time.Time {
		p.machines[primary].sh(fmt.Sprintf("hb lock %s --move web%d", db.name, standby+1))
		return time.Time{}
	}},
	{"the lock is moved from a primary that is slow to stop", func(p *pairs, db database, primary, standby int) time.Time {
		p.machines[primary].sh(db.slowDisk)
		p.machines[primary].sh(fmt.Sprintf("hb lock %s --move web%d", db.name, standby+1))
		return time.Time{}
	}},
}

// printedFile matches a file, or the end of one, that a page prints behind its path.
var printedFile = regexp.MustCompile("\\*(/(?:etc|usr)/[^*]+)\\*[^`*]*```(text|bash)\n([^`]*)```")

func newPairs(t *testing.T) *pairs {
	page, err := os.ReadFile("../../man/hb-jobs.7.md")
	if err != nil {
		t.Fatal(err)
	}
	p := &pairs{T: t, all: databases(string(page)), loads: map[string]*dbLoad{}}
	for _, db := range p.all {
		if _, err := os.Stat(db.program); err != nil {
			t.Fatalf("install Debian's postgresql-15 and redis-server: %v", err)
		}
	}
	p.lan = newLAN(t)
	p.lan.ip("-n", p.lan.name, "addr", "add", "10.0.0.254/24", "dev", "br0")
	packages := t.TempDir()
	makePackages(t, packages)
	for i := range p.machines {
		p.machines[i] = switchOn(t, func(root string) {
			if err := os.CopyFS(root+packagesAt, os.DirFS(packages)); err != nil {
				t.Fatal(err)
			}
		})
		p.connect(i)
		p.machines[i].sh(`dpkg -i ` + packagesAt + `/2.deb && systemctl add-wants hb-test.target hb && mkdir -p /etc/hb
			printf '[node]\nreboot = ["systemctl", "reboot"]\n' >/etc/hb/hb.toml`)
	}
	token := p.machines[0].sh("hb init 2>/dev/null")
	for _, m := range p.machines[1:] {
		m.sh("hb join " + token)
	}
	p.machines[0].sh("hb wait members=3 voters=3 leader --timeout 60s")
	for _, m := range p.machines[:2] {
		m.layUnits(string(page))
		for _, file := range printedFile.FindAllStringSubmatch(string(page), -1) {
			m.sh("cat >>" + file[1] + " <<'END'\n" + file[3] + "END")
			if file[2] == "bash" {
				m.sh("chmod 755 " + file[1])
			}
		}
	}
	defer p.logJournals()
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	t.Cleanup(func() { cancel(); clients.Wait() })
	for _, db := range p.all {
		start := "\nsystemctl enable --now " + db.name + " && systemctl add-wants hb-test.target " + db.name
		p.machines[0].sh(db.prepare + start)
		p.await(db.name+" takes a write", func() bool { return p.askOnce(db, db.create) == "1" })
		p.machines[1].sh(db.prepare + "\n" + db.second + start)
		load := &dbLoad{acked: map[int]time.Time{}}
		p.loads[db.name] = load
		clients.Go(func() { load.write(ctx, p.client(db), db.insert) })
		clients.Go(func() { load.watch(ctx, p.localClient(db, 0), p.localClient(db, 1), db.role) })
	}
	p.check("set-up", time.Time{})
	return p
}

func (p *pairs) logJournals() {
	for i, m := range p.machines[:2] {
		if p.Failed() {
			journal, err := m.try("journalctl", "--no-pager", "-n", "100", "-u", "db", "-u", "cache")
			p.Logf("web%d (%v):\n%s", i+1, err, journal)
		}
	}
}

// client connects to a database's shared address from outside the machines.
func (p *pairs) client(db database) *dbClient {
	argv := slices.Concat([]string{"nsenter", "--net=/run/netns/" + p.lan.name}, db.client, []string{db.address})
	return &dbClient{argv: func() []string { return argv }}
}

// localClient connects to the database on one machine, even if its cable is out.
func (p *pairs) localClient(db database, i int) *dbClient {
	return &dbClient{argv: func() []string {
		p.mu.Lock()
		defer p.mu.Unlock()
		return slices.Concat([]string{"nsenter", "-n", "-t", strconv.Itoa(p.pids[i])}, db.client, []string{fmt.Sprint("10.0.0.", i+1)})
	}}
}

func (p *pairs) askOnce(db database, line string) string {
	c := p.client(db)
	defer c.close()
	return c.ask(line, 5*time.Second)
}

func (p *pairs) await(what string, holds func() bool) {
	p.Helper()
	if !nettest.Within(3*time.Minute, holds) {
		p.Fatalf("never: %s", what)
	}
}

// awaitCommit waits until a database commits a row that was sent from now on.
func (p *pairs) awaitCommit(db database) {
	p.Helper()
	after := time.Now().Add(500 * time.Millisecond)
	p.await(db.name+" commits", func() bool { return p.loads[db.name].lastCommit().After(after) })
}

// primary returns the index of the machine that holds a database's lock.
func (p *pairs) primary(db database) int {
	if _, err := p.machines[0].try("sh", "-c", "ip -o addr | grep -F "+db.address+"/"); err != nil {
		return 1
	}
	return 0
}

func (p *pairs) connect(i int) {
	p.machines[i].up()
	name := fmt.Sprint("web", i+1)
	// A client may keep the network of the machine's last boot alive.
	_ = exec.Command("ip", "-n", p.lan.name, "link", "del", name).Run()
	p.lan.plug(name, p.machines[i])
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pids[i] = p.machines[i].pid
}

func (p *pairs) cable(i int, state string) {
	p.lan.ip("-n", p.lan.name, "link", "set", fmt.Sprint("web", i+1), state)
}

// off cuts a machine's power, and returns when it did.
func (p *pairs) off(i int) time.Time {
	at := time.Now()
	p.cable(i, "down")
	if err := syscall.Kill(p.machines[i].pid, syscall.SIGKILL); err != nil {
		p.Fatal(err)
	}
	<-p.machines[i].over
	return at
}

func (p *pairs) on(i int) {
	p.machines[i].power()
	p.connect(i)
}

// rebootAll types the line of hb-jobs(7), and switches on each machine that has shut down.
func (p *pairs) rebootAll() {
	said := p.machines[2].sh("hb run --all --drain --reboot >/tmp/out 2>&1 & until grep -o 'task [0-9a-v]*' /tmp/out; do sleep 0.1; done")
	for range p.machines {
		p.await("the next machine reboots", func() bool {
			for i, m := range p.machines {
				select {
				case <-m.over:
					p.on(i)
					return true
				default:
				}
			}
			return false
		})
	}
	p.machines[2].until("hb task wait --timeout 50s " + regexp.MustCompile(`[0-9a-v]{26}`).FindString(said))
}

// check waits until both pairs are whole, and compares their rows with those that were committed.
// Rows of the last moments before failed may be missing.
func (p *pairs) check(what string, failed time.Time) {
	p.Helper()
	report := what + ":"
	for _, db := range p.all {
		p.awaitCommit(db)
		p.await(db.name+" has a ready standby after "+what, func() bool {
			_, err := p.machines[2].try("hb", "check", "--lock", db.name)
			return err == nil
		})
		var rows string
		var read time.Time
		p.await(db.name+" lists its rows", func() (ok bool) {
			read = time.Now()
			rows, ok = strings.CutPrefix(p.askOnce(db, db.rows), "rows ")
			return ok
		})
		have := map[int]bool{}
		for word := range strings.FieldsSeq(rows) {
			row, err := strconv.Atoi(word)
			if err != nil {
				p.Fatal(err)
			}
			have[row] = true
		}
		lost := p.loads[db.name].lost(have, read)
		report += fmt.Sprintf(" %s lost %d;", db.name, len(lost))
		if slices.ContainsFunc(lost, func(at time.Time) bool { return failed.IsZero() || at.Sub(failed).Abs() > mayLose }) {
			first, last := slices.MinFunc(lost, time.Time.Compare), slices.MaxFunc(lost, time.Time.Compare)
			p.Errorf("%s: %s lost %d rows of %v to %v; the failure was at %v", what, db.name, len(lost), first, last, failed)
		}
	}
	p.Log(strings.TrimSuffix(report, ";"))
}
