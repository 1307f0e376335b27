package systemd

import (
	"flag"
	"slices"
	"testing"
	"time"
)

var runIncidents = flag.Bool("incidents", false, "cause incidents, and check what hb says of them")

// An incident happens to web3, a voter of a fresh cluster that web1 leads. Its strings are lines
// of shell for web3.
type incident struct {
	name    string
	members int    // 3 by default; a fourth has no vote
	before  string // runs before web3 joins
	cause   string
	off     []string      // machines that lose power after the cause
	after   time.Duration // hb's threshold for the problem
	reached string        // succeeds on web1 once a threshold is reached that is not a time

	// sound is what web1 and web4 must show, and affected what web3 must.
	sound, affected symptom
	// alone says that a member hears no majority of the voters. Only then may hb mention hb recover.
	alone bool

	// repair is what only a person can do. paste has the beginnings of the printed remedies to run
	// after it, separated by "|".
	repair, paste string
}

// A symptom is the one problem that a machine must show. The zero value means none.
type symptom struct {
	code string // of the problem, or noNode or doctorOnly
	says string // a regular expression that every view matches
	why  string // one that the problem's cause matches
}

const (
	noNode     = "no node"     // the node does not run
	doctorOnly = "doctor only" // it takes a look at the machine
)

const (
	firewall  = "nft 'add table ip t; add chain ip t i { type filter hook input priority 0; }'; nft add rule ip t i iifname eth0 "
	nodePID   = "$(systemctl show -p MainPID --value hb)"
	breakToml = "echo '[node' >>/etc/hb/hb.toml; "
	fixToml   = "sed -i '$d' /etc/hb/hb.toml"
	ownDisk   = "mkdir -p /var/lib/hb; mount -t tmpfs -o size=8g,mode=711 tmpfs /var/lib/hb"
	growDisk  = "rm -f /var/lib/hb/fill; mount -o remount,size=8g /var/lib/hb"
	// background runs a command until stopBackground.
	background     = "systemd-run -q -u incident -p DefaultDependencies=no "
	stopBackground = "systemctl stop incident"
)

// onAll returns an incident that looks the same from every member.
func (in incident) onAll(code, says, why string) incident {
	in.sound, in.affected = symptom{code, says, why}, symptom{code, says, why}
	return in
}

func machineIncidents() []incident {
	dead, shutDown := symptom{"member-dead", "dead: web3", ""}, symptom{"member-dead", "dead: web3", "shut down"}
	return []incident{
		{name: "one-off", off: []string{"web3"}, sound: dead, paste: "systemctl start"},
		{name: "two-off", alone: true, members: 4, off: []string{"web2", "web3"}, sound: symptom{"no-quorum", "no leader", ""}, paste: "systemctl start"},
		{name: "poweroff", cause: "systemctl poweroff; sleep 60", off: []string{"web3"}, sound: shutDown, paste: "systemctl start"},
		{
			name: "node-stopped", cause: "systemctl stop hb",
			sound: shutDown, affected: symptom{noNode, "systemctl start hb", ""}, paste: "systemctl start",
		},
		{
			name: "stalled", cause: background + `sh -c "while kill -STOP ` + nodePID + `; do sleep 2; kill -CONT ` + nodePID + `; sleep 0.5; done"`,
			reached: readJournal + " | grep 'web3 is unsteady'",
			sound:   symptom{"member-down", "web3 runs, but gets no tasks", "stalls"}, affected: symptom{"node-starved", "web3 is short of processor time", ""},
			repair: stopBackground + "; kill -CONT " + nodePID,
		},
		{
			name: "old-data-directory",
			cause: `systemctl stop hb; cp -a /var/lib/hb /var/lib/old; systemctl start hb; hb wait ready; hb set k v
				systemctl stop hb; rm -r /var/lib/hb; mv /var/lib/old /var/lib/hb; systemctl start hb || true`,
			sound: dead, affected: symptom{noNode, "data directory of web3 is outdated", ""}, paste: "hb recover --rejoin|systemctl start",
		},
		{
			name: "disk-full", before: ownDisk, cause: "mount -o remount,size=200m /var/lib/hb; ! cat /dev/zero >/var/lib/hb/fill",
			sound: symptom{"member-unfit", "web3 takes no new tasks", "disk"}, affected: symptom{"disk-full", `\b\d MiB left`, ""},
			repair: growDisk,
		},
		{
			name: "disk-nearly-full", before: ownDisk, cause: "mount -o remount,size=900m /var/lib/hb",
			affected: symptom{"disk-full", "MiB left", ""}, repair: growDisk,
		},
		{
			name: "disk-slow",
			cause: background + "strace -f -o /dev/null -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_exit=700000 -p " + nodePID + `
				systemd-run -q -p DefaultDependencies=no sh -c 'while sleep 1; do hb set k v; done'`,
			affected: symptom{"disk-slow", "disk of web3 is slow", ""}, repair: stopBackground,
		},
	}
}

func networkIncidents() []incident {
	return []incident{
		{
			name: "udp-dropped", cause: firewall + "meta l4proto udp drop", paste: "nft ",
			sound: symptom{"member-cut", "no UDP (passes between|passed to) web3", "firewall"}, affected: symptom{"isolated", "hears none", "no UDP arrives"},
		},
		{
			name: "tcp-dropped", cause: firewall + "meta l4proto tcp drop", paste: "nft ",
			sound: symptom{"member-cut", "no TCP passes between web3", "firewall"}, affected: symptom{"no-quorum", "web3 has no TCP connection", "firewall"},
		},
		{
			name: "stateful-reject", cause: firewall + "ct state established,related accept; sleep 3; " + firewall + "reject",
			affected: symptom{doctorOnly, "firewall", ""}, paste: "nft ",
		},
		incident{name: "one-link-cut", cause: firewall + "ip saddr 10.0.0.2 drop", paste: "nft "}.onAll("link-broken", "link between web2 and web3", ""),
		{
			name: "interface-down", alone: true, cause: "ip link set eth0 down",
			sound: symptom{"member-dead", "dead: web3", ""}, affected: symptom{"isolated", "hears none", "cut off"}, paste: "ip link set",
		},
	}
}

func configIncidents() []incident {
	return []incident{
		{name: "bad-toml-reload", cause: breakToml + "! systemctl reload hb", affected: symptom{"config", `has a fault|hb.toml:\d`, `hb.toml:\d`}, repair: fixToml},
		{
			name: "bad-toml-restart", cause: breakToml + "! systemctl restart hb",
			sound: symptom{"member-dead", "dead: web3", ""}, affected: symptom{noNode, `hb.toml:\d`, ""}, repair: fixToml, paste: "systemctl start",
		},
		{
			name: "tag-awaits-reload", cause: `sed -i '/^.node.$/a tags = {role = "db"}' /etc/hb/hb.toml`,
			affected: symptom{"config-reload", "reload: node.tags", ""}, paste: "hb config reload",
		},
		{
			name: "key-awaits-restart", cause: `sed -i '/^.node.$/a interface = ["eth0"]' /etc/hb/hb.toml; systemctl reload hb`,
			affected: symptom{"config-restart", "restart: node.interface", ""}, paste: "systemctl restart",
		},
		{
			name: "user-missing", cause: `printf '[tasks.report]\ncommand = ["true"]\nuser = "reports"\n' >>/etc/hb/hb.toml; systemctl reload hb`,
			affected: symptom{"tasks-user", "reports", ""}, paste: "useradd",
		},
	}
}

func jobIncidents() []incident {
	return []incident{
		incident{name: "task-never-starts", cause: "hb tag role=db; hb drain; hb submit --name report --where role=db -- true", after: time.Minute, paste: "hb resume"}.
			onAll("task-unplaced", "report .*cannot start", "drained"),
		incident{name: "key-held", cause: "hb submit --exclusive db -- sleep 999; hb submit --exclusive db -- true", after: time.Minute, paste: "hb task cancel"}.
			onAll("key-wait", "waits for the key db", ""),
		incident{name: "schedule-overdue", cause: "hb schedule add backup @yearly --overdue-after 1m -- true", after: time.Minute, paste: "hb schedule run"}.
			onAll("schedule-overdue", "backup is overdue", ""),
		incident{name: "schedule-fails", cause: "hb schedule add backup @yearly --on web3 -- test -e /srv/tape; hb schedule run backup", repair: "touch /srv/tape", paste: "hb schedule run"}.
			onAll("schedule-failed", "backup has failed", "exit 1"),
		incident{name: "rolling-run-stopped", cause: "! hb run --on web3 --drain -- false", paste: "hb resume"}.
			onAll("run-stopped", "stopped at web3", ""),
	}
}

// Every view shows the cause of an incident within 30 s of its threshold, and the remedy ends it.
func TestIncidents(t *testing.T) {
	if !*runIncidents {
		t.Skip("SKIPPED: scripts/soak incidents runs it; incidents are NOT tested in this run")
	}
	for _, in := range slices.Concat(jobIncidents(), machineIncidents(), networkIncidents(), configIncidents()) {
		t.Run(in.name, func(t *testing.T) {
			t.Parallel()
			in.play(t)
		})
	}
	t.Run("healthy-batch", testHealthyBatch)
}
