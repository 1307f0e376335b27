package config

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"hb/core/membership/detect/kinds"
)

// What defaults are made of, for who needs a part of one.
const (
	// Port is a node's, UDP and TCP; BeaconPort is that of all beacons.
	Port, BeaconPort = 7117, 7118
	// BeaconGroup is of the range of multicast groups that each site gives out for
	// itself (RFC 2365), so that no router carries it outside.
	BeaconGroup = "239.192.71.18"
)

// kind is the TOML type of a key's value.
type kind int

const (
	text    kind = iota // "words"                 string
	list                // ["a", "b"]              []string
	number              // 3                       int
	period              // "1s"                    time.Duration
	flag                // true                    bool
	labels              // {disk = "big"}          map[string]string
	amounts             // {gpu = 2, mem = "16G"}  Amounts
)

// key is one row of the table from which everything in this package is made.
type key struct {
	// section and name as they stand in the file.
	section, name string
	kind          kind
	// fallback is the default, written as in the file.
	fallback string
	// want says what would be right, in words and by example.
	want string
	// check says what is wrong with one value (of a list or of labels: with
	// one element, K=V), in the form a command line would have it; empty when
	// nothing is.
	check func(value string) string
	// doc is for the default file and the manual page.
	doc string
	// field points to the key's place in a Config; its type follows from kind.
	field func(*Config) any
}

// path is the key as findings and Set name it.
func (k key) path() string { return k.section + "." + k.name }

// section is a heading of the file.
type section struct{ name, doc string }

func sections() []section {
	return []section{
		{"node", "This machine."},
		{"socket", "Who may use the local API, and with it the hb commands. Root and the user who runs the node have every right. A --dev node serves only the user who started it."},
		{"cluster", "The cluster that this node belongs to."},
		{"discover", "How members find each other when no addresses are configured."},
		{"detector", "How members notice that another member has failed."},
		{"log", "The replicated log: the cluster's record of its members, tasks, schedules, locks and shared values, on which a majority of the voters agrees."},
		{"metrics", "Metrics for Prometheus. The local socket always serves them at /metrics. The packages install alerts and a dashboard in /usr/share/hb/monitoring."},
		{"output", "How long the results of tasks are kept: their records and lines, what they print, and their files. Together they take at most a tenth of the disk, and leave 15 % of it free, or 12 GiB if that is less. Beyond that the job that takes the most gives way first; hb-design(7) has the rules."},
		{"copy", "Where hb copy may write on this machine. With allow_exec = true, administrators of any member may write anywhere on it."},
		{tasksSection, "Tasks that can be run on this machine by name. Each has a section of its own, [tasks.NAME]."},
	}
}

// keys is the table. Order is the order of every output.
func keys() []key { return slices.Concat(nodeKeys(), addressKeys(), socketKeys(), clusterKeys()) }

func nodeKeys() []key {
	return []key{
		{"node", "name", text, `""`,
			`letters, digits, "." "_" "-", at most 63, like "web1"`, maybe(checkName),
			"Name of this node, unique in its cluster. If empty: the host name, up to its first dot, that the machine had when it joined.",
			func(c *Config) any { return &c.Node.Name }},
		{"node", "data", text, `""`,
			`an absolute path, like "/var/lib/hb"`, maybe(checkPath),
			"Directory for the node's identity, its copy of the log, and the output of tasks. If empty: /var/lib/hb for root, $XDG_STATE_HOME/hb for other users.",
			func(c *Config) any { return &c.Node.Data }},
		{"node", "socket", text, `""`,
			`an absolute path of at most 107 bytes, like "/run/hb/hb.sock"`, maybe(checkSocket),
			"Unix socket of the local API. If empty: /run/hb/hb.sock for root, $XDG_RUNTIME_DIR/hb/hb.sock for other users.",
			func(c *Config) any { return &c.Node.Socket }},
		{"node", "tags", labels, `{}`,
			`words in quotes, like {disk = "big", zone = "a"}`, checkTag,
			"Labels of this machine, by which a task can choose where it runs: hb submit --where disk=big.",
			func(c *Config) any { return &c.Node.Tags }},
		{"node", "has", amounts, `{}`,
			`a number for each name, text for mem, like {gpu = 2, licence = 3}`, checkAmount,
			"What tasks can reserve on this machine, and how much of it there is: with {gpu = 2}, two tasks submitted with --need gpu=1 can run here at once. mem and cpus need no entry: hb takes those of the machine, or as much as its control group allows. An entry such as {mem = \"60G\", cpus = 7.5} counts instead, and keeps the rest for other programs.",
			func(c *Config) any { return &c.Node.Has }},
		{"node", "slots", number, `0`,
			"a whole number from 0 to 10000, like 4", inRange(0, 10000),
			"How many tasks may run here at once. 0: one for each processor. The leader uses at most 1,024 of them.",
			func(c *Config) any { return &c.Node.Slots }},
		{"node", "allow_exec", flag, `false`,
			"true or false", nil,
			"If true, this machine runs any command that is submitted. If false, it runs only the tasks defined below, under [tasks.NAME]. A --dev node runs any command.",
			func(c *Config) any { return &c.Node.AllowExec }},
		{"node", "allow_setuid", flag, `false`,
			"true or false", nil,
			"If true, all tasks on this machine may run programs that take their rights from their file (setuid, setgid, capabilities), as under cron: sendmail and with it mail, sudo, and on some systems ping. If false, tasks run with no_new_privs, and such programs get no more rights than the task has.",
			func(c *Config) any { return &c.Node.AllowSetuid }},
		{"node", "max_grace", period, `"10m"`,
			`from "5s" to "1d", like "10m"`, between(5*time.Second, 24*time.Hour),
			"The longest --grace that a command gets here. A task keeps its slot for that long after it was cancelled. A stop of the node cuts the grace to 30 seconds, and a lost lease ends it.",
			func(c *Config) any { return &c.Node.MaxGrace }},
		{"node", "run_as", text, quote(RunAsShared),
			`"shared" or "submitter"`, oneOf(RunAsShared, RunAsSubmitter),
			"Whom the commands that allow_exec permits run as. shared: all as the user " + TaskUser + ", so that they can read the files and secrets of each other and of named tasks without a user. submitter: each as the user of this machine who has the submitter's name; root must run the node. Commands of root and of accounts with an ID below 1000 still run as " + TaskUser + ". This machine gets no commands of a user that it does not have.",
			func(c *Config) any { return &c.Node.RunAs }},
		{"node", "run_once", flag, `false`,
			"true or false", nil,
			"If true, hb never runs a task a second time on its own: when the member that ran it is lost, the task ends as unknown, as with hb submit --once. One member with run_once = true is enough for the whole cluster. Exceptions are tasks submitted with --rerun or --retries, and tasks defined below as idempotent.",
			func(c *Config) any { return &c.Node.RunOnce }},
		{"node", "reboot", list, `[]`,
			`a program and its arguments, like ["systemctl", "reboot"]`, checkWord,
			"Command that reboots this machine when an administrator of any member types hb run --all --drain --reboot. It runs as the user who runs the node. If empty, hb does not reboot this machine.",
			func(c *Config) any { return &c.Node.Reboot }},
	}
}

func addressKeys() []key {
	return []key{
		{"node", "bind", list, fmt.Sprintf(`["0.0.0.0:%d"]`, Port),
			`IP:PORT, like "0.0.0.0:7117" or "[::]:7117"`, checkBind,
			"Addresses and ports to listen on, by UDP and TCP. Port 0: any free port. \"[::]:7117\" takes IPv6 and IPv4. Of two addresses that overlap, the node listens on the wider one.",
			func(c *Config) any { return &c.Node.Bind }},
		{"node", "advertise", list, `[]`,
			`IP, IP:PORT or a go-sockaddr template, like "10.0.0.1" or "{{ GetPrivateIP }}"`, checkAdvertise,
			"Address at which other members reach this node, where that differs from bind. A go-sockaddr template is evaluated at each start, and when the machine's addresses change. If empty: the address in bind, or if that is 0.0.0.0 or [::], one that the node chooses and keeps checking; see hb-design(7).",
			func(c *Config) any { return &c.Node.Advertise }},
		{"node", "interface", list, `[]`,
			`names of network interfaces or a go-sockaddr template, like "eth0"`, checkInterface,
			"Network interfaces on which the node sends beacons, and from which it chooses its address. If empty: all that are up.",
			func(c *Config) any { return &c.Node.Interface }},
	}
}

func socketKeys() []key {
	const who = `users, groups as "@NAME", "*" for the socket's group, like ["alice", "@ops"]`
	return []key{
		{"socket", "group", text, `"hb"`,
			`the name or number of a group, like "hb"`, maybe(checkAccount),
			"Group that owns the socket and its directory. The kernel keeps out everybody else, whatever the lists below say. If this is empty, or is hb and that group does not exist, only root and the user who runs the node get in.",
			func(c *Config) any { return &c.Socket.Group }},
		{"socket", "read", list, `["*"]`, who, checkWho,
			"Who may see members, tasks, events and the log.",
			func(c *Config) any { return &c.Socket.Read }},
		{"socket", "output", list, `["*"]`, who, checkWho,
			"Which of these users may also read what other users' tasks print. The same goes for their standard input. The user who submitted a task, on any machine, and the user it runs as always may; a task that runs as the shared user hb counts as its own submitter. The files that were sent with a task and those that it leaves are open only to these two and to administrators, whatever this key says.",
			func(c *Config) any { return &c.Socket.Output }},
		{"socket", "submit", list, `["*"]`, who, checkWho,
			"Who may also submit, cancel and schedule tasks, set values and secrets, take locks, and write notes to the log.",
			func(c *Config) any { return &c.Socket.Submit }},
		{"socket", "admin", list, `[]`, who, checkWho,
			"Administrators: who may also drain and remove members, move the leadership and votes, save snapshots, and create join tokens. A token makes any machine a member, so an administrator can get every secret.",
			func(c *Config) any { return &c.Socket.Admin }},
		{"socket", "owners_only", flag, `false`, "true or false", nil,
			"If true, only its owner or an administrator may change a task, schedule, value or secret, or see the --env and --script of a task or schedule. The owner is whoever submitted it or last set it. Keys of tasks, groups of schedules and the events succeeded, failed, failing, overdue and recovered, also with the name *, then do not cross owners; administrators count as one owner. If false, everybody who may submit may change all of these. Set it alike on all members.",
			func(c *Config) any { return &c.Socket.OwnersOnly }},
	}
}

func clusterKeys() []key {
	return []key{
		{"cluster", "name", text, `"hb"`,
			`letters, digits, "." "_" "-", at most 63, like "lab"`, checkName,
			"Name of the cluster, for people to read. It counts only when this node founds the cluster. hb tells clusters apart by a random ID.",
			func(c *Config) any { return &c.Cluster.Name }},
		{"cluster", "seeds", list, `[]`,
			`HOST:PORT, like "10.0.0.1:7117" or "db1.example:7117", or exec:PROGRAM`, checkSeed,
			"Members to contact first. A DNS name stands for all its addresses and is looked up again at each try. \"exec:/usr/local/bin/peers ARGUMENTS\" runs that program at each try, as the user who runs the node: it prints one member a line, for example from a cloud's own list of machines. If empty: the members that beacons find.",
			func(c *Config) any { return &c.Cluster.Seeds }},
		{"cluster", "proxy", text, `""`,
			`a URL without a password, like "http://proxy.example:3128", or "none"`, maybe(checkProxy),
			"HTTP proxy that a worker uses when it cannot connect to a member directly. Members ignore it. If empty: the proxy in HTTPS_PROXY, or else the one with which hb join ran. hb join stores a password from HTTPS_PROXY with the credentials. none: no proxy at all.",
			func(c *Config) any { return &c.Cluster.Proxy }},
		{"discover", "beacons", flag, `true`,
			"true or false", nil,
			"If true, the node looks for members by UDP broadcast and multicast, and answers those who do.",
			func(c *Config) any { return &c.Discover.Beacons }},
		{"discover", "port", number, strconv.Itoa(BeaconPort),
			"a port from 1 to 65535, like 7118", inRange(1, 65535),
			"UDP port for beacons, the same on all members.",
			func(c *Config) any { return &c.Discover.Port }},
		{"discover", "multicast", text, quote(BeaconGroup),
			`an IPv4 multicast address, like "239.192.71.18", or "" for none`, maybe(checkMulticast),
			"Multicast group to which beacons go besides broadcast, the same on all members. If empty: broadcast only.",
			func(c *Config) any { return &c.Discover.Multicast }},
		{"detector", "kind", text, quote(kinds.Default),
			`"swim", "central", "ring", "ring-bi", "all-to-all" or "gossip"`,
			oneOf(kinds.Names()...),
			"Failure detector, the same on all members. swim is the best for every cluster: its load on each member does not grow with the cluster, and its delay is bounded. The others are the textbook schemes, for comparison: central (every member sends heartbeats to the leader, and nobody watches the leader), ring and ring-bi (to one neighbour, or to both), all-to-all (to every member), gossip (each member tells three others what it knows of all).",
			func(c *Config) any { return &c.Detector.Kind }},
		{"detector", "spread", text, `"piggyback"`,
			`"piggyback", "unicast" or "multicast"`, oneOf("piggyback", "unicast", "multicast"),
			"How this node spreads news about members. piggyback: on packets that it sends anyway, and every member passes the news on. unicast: once to each of the others. multicast: in one beacon to the whole local network, best effort; without beacons this is unicast. Members may differ in it.",
			func(c *Config) any { return &c.Detector.Spread }},
		{"detector", "period", period, `"1s"`,
			`a duration from 50ms to 1m, like "1s"`, between(50*time.Millisecond, time.Minute),
			"Time between two probes that a member sends, the same on all members. A crash is noticed after a few periods.",
			func(c *Config) any { return &c.Detector.Period }},
		{"log", "voters", number, `3`,
			"1, 3, 5 or 7", oneOf("1", "3", "5", "7"),
			"How many members vote in a cluster that this node founds, once it has that many members. More than half of the voters must be up: of 3 one may be lost, of 5 two. Later, hb voters set changes the number.",
			func(c *Config) any { return &c.Log.Voters }},
		{"metrics", "listen", text, `""`,
			`IP:PORT, like "127.0.0.1:7119" or "0.0.0.0:7119", or "" for nowhere`, maybe(checkListen),
			"Address at which the node serves /metrics, and nothing else, by plain HTTP. Anybody who can connect can read it: see hb-security(7). If empty: only the local socket serves it.",
			func(c *Config) any { return &c.Metrics.Listen }},
		{"output", "keep", period, `"14d"`,
			`from "1h" to "3650d", like "14d"`, between(time.Hour, 3650*24*time.Hour),
			"How long a task that ran on this machine is kept after its end, unless it has --keep. The value at the task's end counts. Of a task that ran on several members, the longest counts.",
			func(c *Config) any { return &c.Output.Keep }},
		{"copy", "into", list, `[]`,
			`absolute paths of directories, like ["/srv/www"]`, checkPath,
			"Directories in which, and below which, everybody who may submit tasks can write files with hb copy. The user who runs the node writes them, usually root, with any owner that the submitter names: list no directory from which root takes programs or configuration.",
			func(c *Config) any { return &c.Copy.Into }},
	}
}

// keysOf are the rows of a section.
func keysOf(section string) (rows []key) {
	for _, k := range keys() {
		if k.section == section {
			rows = append(rows, k)
		}
	}
	return rows
}

// find gives the row of a key.
func find(section, name string) (key, bool) {
	for _, k := range keys() {
		if k.section == section && k.name == name {
			return k, true
		}
	}
	return key{}, false
}
