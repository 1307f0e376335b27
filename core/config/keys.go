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
		{"socket", "Who may use the local API, and with it the hb commands. Root and the user who runs the node have every right. The socket of a --dev node serves only the user who started the node. Other users of the machine can still control a --dev node, because they can join its cluster through its network port."},
		{"cluster", "The cluster that this node belongs to."},
		{"discover", "How members find each other when no addresses are configured."},
		{"detector", "How members notice that another member has failed."},
		{"log", "The replicated log: the cluster's record of its members, tasks, schedules, locks and shared values, on which a majority of the voters agrees."},
		{"metrics", "Metrics for Prometheus. The local socket always serves them at /metrics. The packages install alerts and a dashboard in /usr/share/hb/monitoring."},
		{"output", "How long hb keeps the results of tasks: their records, their --each lines, their output and their files. Together the results may take a tenth of the disk. They must also leave 15 % of the disk free; on a large disk, 12 GiB is enough. If the results take too much room, hb deletes results early, beginning with the job that takes the most room; hb-design(7) has the rules."},
		{"copy", "Where hb copy may write on this machine. If allow_exec is true, administrators of any member may write anywhere on this machine."},
		{tasksSection, "The named tasks of this machine. Each has a section of its own, [tasks.NAME]."},
	}
}

// keys is the table. Order is the order of every output.
func keys() []key { return slices.Concat(nodeKeys(), addressKeys(), socketKeys(), clusterKeys()) }

func nodeKeys() []key {
	return []key{
		{"node", "name", text, `""`,
			`letters, digits, "." "_" "-", at most 63, like "web1"`, maybe(checkName),
			"Name of this node, unique in its cluster. If empty, the node uses the host name that the machine had when it joined, up to the first dot.",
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
			`an amount for each resource (for mem, a size in quotes), like {gpu = 2, licence = 3}`, checkAmount,
			"The resources that tasks can reserve on this machine, with their amounts. For example, with {gpu = 2}, two tasks with --need gpu=1 can run here at once. You need not list \"mem\" and \"cpus\": hb uses the memory and processors of the machine, or as much as its control group allows. To keep some for other programs, list smaller amounts, such as {mem = \"60G\", cpus = 7.5}.",
			func(c *Config) any { return &c.Node.Has }},
		{"node", "slots", number, `0`,
			"a whole number from 0 to 10000, like 4", inRange(0, 10000),
			"How many tasks may run here at once. 0 means one task for each processor. The leader uses at most 1,024 slots of a machine.",
			func(c *Config) any { return &c.Node.Slots }},
		{"node", "allow_exec", flag, `false`,
			"true or false", nil,
			"If true, this machine runs any command that is submitted. If false, it runs only the tasks defined below, under [tasks.NAME]. A --dev node runs any command.",
			func(c *Config) any { return &c.Node.AllowExec }},
		{"node", "allow_setuid", flag, `false`,
			"true or false", nil,
			"If true, all tasks on this machine may run setuid and setgid programs, and programs with file capabilities, as cron jobs may. Examples are sudo, sendmail (which mail uses), and on some systems ping. If false, tasks run with no_new_privs, and such programs get no more rights than the task has.",
			func(c *Config) any { return &c.Node.AllowSetuid }},
		{"node", "max_grace", period, `"10m"`,
			`from "5s" to "1d", like "10m"`, between(5*time.Second, 24*time.Hour),
			"The longest grace period (--grace) that a command gets on this machine. The grace period is the time between SIGTERM and SIGKILL. A cancelled task can keep its slot for that long. When the node stops, the grace period lasts at most 30 seconds. A task with --exclusive or --at-most that loses its lease is killed at once.",
			func(c *Config) any { return &c.Node.MaxGrace }},
		{"node", "run_as", text, quote(RunAsShared),
			`"shared" or "submitter"`, oneOf(RunAsShared, RunAsSubmitter),
			"Which user a submitted command runs as, if allow_exec is true. With \"shared\", all commands run as the user " + TaskUser + ". So do named tasks without the key \"user\", and all of these can read each other's files and secrets. With \"submitter\", each command runs as the local user who has the submitter's name. This needs a node that runs as root. Commands of root and of accounts with an ID below 1000 still run as " + TaskUser + ". If the submitter has no account on this machine, the machine does not get the command.",
			func(c *Config) any { return &c.Node.RunAs }},
		{"node", "run_once", flag, `false`,
			"true or false", nil,
			"If true, hb never runs a task a second time on its own. If a member fails while it runs a task, the task ends as unknown, as with hb submit --once. If one member has run_once = true, the setting applies to the whole cluster. The key does not apply to tasks with --rerun or --retries, or to named tasks that explicitly set idempotent to true.",
			func(c *Config) any { return &c.Node.RunOnce }},
		{"node", "reboot", list, `[]`,
			`a program and its arguments, like ["systemctl", "reboot"]`, checkWord,
			"Command that reboots this machine during a rolling reboot (hb run --all --drain --reboot), which an administrator of any member can start. It runs as the user who runs the node. If empty, hb does not reboot this machine.",
			func(c *Config) any { return &c.Node.Reboot }},
	}
}

func addressKeys() []key {
	return []key{
		{"node", "bind", list, fmt.Sprintf(`["0.0.0.0:%d"]`, Port),
			`IP:PORT, like "0.0.0.0:7117" or "[::]:7117"`, checkBind,
			"Addresses and ports to listen on, by UDP and TCP. With port 0, the node takes any free port. \"[::]:7117\" takes IPv6 and IPv4. If you list both a wildcard and a specific address, such as 0.0.0.0:7117 and 10.0.0.1:7117, the node listens only on the wildcard, which covers both.",
			func(c *Config) any { return &c.Node.Bind }},
		{"node", "advertise", list, `[]`,
			`IP, IP:PORT or a go-sockaddr template, like "10.0.0.1" or "{{ GetPrivateIP }}"`, checkAdvertise,
			"Address at which other members reach this node, if that differs from the key \"bind\". You can also give a template of the go-sockaddr library, which the node evaluates at each start and whenever the machine's addresses change. If empty, the node advertises the address in \"bind\". If the node binds to 0.0.0.0 or [::], it chooses one of the machine's addresses, and keeps checking that the members can reach it there; see hb-design(7).",
			func(c *Config) any { return &c.Node.Advertise }},
		{"node", "interface", list, `[]`,
			`names of network interfaces or a go-sockaddr template, like "eth0"`, checkInterface,
			"Network interfaces from which the node chooses its address, and on which it sends beacons (the broadcasts by which nodes find each other). If empty, the node uses all interfaces that are up.",
			func(c *Config) any { return &c.Node.Interface }},
	}
}

func socketKeys() []key {
	const who = `users, groups as "@NAME", "*" for the socket's group, like ["alice", "@ops"]`
	return []key{
		{"socket", "group", text, `"hb"`,
			`the name or number of a group, like "hb"`, maybe(checkAccount),
			"Group that owns the socket and its directory. Users outside this group cannot open the socket, whatever the lists below say. If this key is empty, only root and the user who runs the node can open the socket. The same holds if the key is \"hb\" and that group does not exist.",
			func(c *Config) any { return &c.Socket.Group }},
		{"socket", "read", list, `["*"]`, who, checkWho,
			"Who may see members, tasks, events and the log.",
			func(c *Config) any { return &c.Socket.Read }},
		{"socket", "output", list, `["*"]`, who, checkWho,
			"Which readers may also read the output and the standard input of other users' tasks. Two users can always read them: the task's submitter, and the user that the task runs as. But if the task has --user, only administrators can. Tasks that run as the user hb have only their submitter's rights here: a task of alice's can read only what alice may read. This key does not cover a task's files. They are open only to the same two users and to administrators.",
			func(c *Config) any { return &c.Socket.Output }},
		{"socket", "submit", list, `["*"]`, who, checkWho,
			"Who may also submit, cancel and schedule tasks, set values and secrets, take locks, and write notes to the log. Tasks run as the user hb by default. To let tasks do these things, list their user by name. It is not enough to list \"*\" or a group.",
			func(c *Config) any { return &c.Socket.Submit }},
		{"socket", "admin", list, `[]`, who, checkWho,
			"The administrators. They may also drain and remove members, move the leadership and votes, save snapshots, and create join tokens. With a token, an administrator can make any machine a member, and so can get every secret.",
			func(c *Config) any { return &c.Socket.Admin }},
		{"socket", "owners_only", flag, `false`, "true or false", nil,
			"If false, everybody who may submit may change every task, schedule, value and secret. If true, only the owner or an administrator may change them, or see the --env and --script of a task or schedule. The owner is the user who submitted the task, or who last set the schedule, value or secret. If true, the key has two more effects. Different users can use the same --key, or the same group name in hb schedule apply, without a conflict. And a schedule that waits for events of jobs (succeeded, failed, failing, overdue, recovered) reacts only to its owner's jobs. For these two effects, all administrators count as one user. Give this key the same value on all members.",
			func(c *Config) any { return &c.Socket.OwnersOnly }},
	}
}

func clusterKeys() []key {
	return []key{
		{"cluster", "name", text, `"hb"`,
			`letters, digits, "." "_" "-", at most 63, like "lab"`, checkName,
			"Name of the cluster, for people to read. hb uses this key only when this node creates the cluster. hb tells clusters apart by a random ID.",
			func(c *Config) any { return &c.Cluster.Name }},
		{"cluster", "seeds", list, `[]`,
			`HOST:PORT, like "10.0.0.1:7117" or "db1.example:7117", or exec:PROGRAM`, checkSeed,
			"Members to contact first. If you give a DNS name, the node looks it up at each attempt to connect, and uses all its addresses. An entry like \"exec:/usr/local/bin/peers ARGUMENTS\" runs that program at each attempt to connect, as the user who runs the node. The program must print one member on each line, for example from a cloud's list of machines. If empty, the node contacts the members that it finds by beacons.",
			func(c *Config) any { return &c.Cluster.Seeds }},
		{"cluster", "proxy", text, `""`,
			`a URL without a password, like "http://proxy.example:3128", or "none"`, maybe(checkProxy),
			"HTTP proxy that a worker uses when it cannot connect to a member directly. Members ignore this key. If empty, the worker uses the proxy in HTTPS_PROXY, or else the proxy that hb join used. If HTTPS_PROXY has a password, hb join stores that password with the credentials. With \"none\", the worker uses no proxy at all.",
			func(c *Config) any { return &c.Cluster.Proxy }},
		{"discover", "beacons", flag, `true`,
			"true or false", nil,
			"If true, the node looks for members by sending beacons, which are UDP broadcasts and multicasts. It also answers the beacons of other nodes.",
			func(c *Config) any { return &c.Discover.Beacons }},
		{"discover", "port", number, strconv.Itoa(BeaconPort),
			"a port from 1 to 65535, like 7118", inRange(1, 65535),
			"UDP port for beacons, the same on all members.",
			func(c *Config) any { return &c.Discover.Port }},
		{"discover", "multicast", text, quote(BeaconGroup),
			`an IPv4 multicast address, like "239.192.71.18", or "" for none`, maybe(checkMulticast),
			"Multicast group for beacons, the same on all members. Beacons are also sent by broadcast, even if this key is empty.",
			func(c *Config) any { return &c.Discover.Multicast }},
		{"detector", "kind", text, quote(kinds.Default),
			`"swim", "central", "ring", "ring-bi", "all-to-all" or "gossip"`,
			oneOf(kinds.Names()...),
			"Failure detector, the same on all members. \"swim\" is the best for every cluster: its load on each member does not grow with the cluster, and its delay is bounded. The others are textbook schemes, for comparison. With \"central\", every member sends heartbeats to the leader, and nobody watches the leader. With \"ring\", each member sends heartbeats to one neighbour, with \"ring-bi\" to both neighbours, and with \"all-to-all\" to every member. With \"gossip\", each member tells three others what it knows about all members.",
			func(c *Config) any { return &c.Detector.Kind }},
		{"detector", "spread", text, `"piggyback"`,
			`"piggyback", "unicast" or "multicast"`, oneOf("piggyback", "unicast", "multicast"),
			"How this node spreads news about members. With \"piggyback\", it adds the news to packets that it sends anyway, and every member passes the news on. With \"unicast\", it sends the news once to each other member. With \"multicast\", it sends the news in a single packet to the whole local network, so members miss the news if that packet is lost. Multicast needs beacons; if they are off, the node uses unicast. Members may have different values for this key.",
			func(c *Config) any { return &c.Detector.Spread }},
		{"detector", "period", period, `"1s"`,
			`a duration from 50ms to 1m, like "1s"`, between(50*time.Millisecond, time.Minute),
			"Time between two probes that a member sends, the same on all members. A crash is noticed after a few periods.",
			func(c *Config) any { return &c.Detector.Period }},
		{"log", "voters", number, `3`,
			"1, 3, 5 or 7", oneOf("1", "3", "5", "7"),
			"The number of voters that the cluster aims for. It has fewer voters until enough members have joined. hb uses this key only when this node creates the cluster; afterwards, hb voters set changes the number. More than half of the voters must be up, so a cluster can lose one of 3 voters, or two of 5.",
			func(c *Config) any { return &c.Log.Voters }},
		{"metrics", "listen", text, `""`,
			`IP:PORT, like "127.0.0.1:7119" or "0.0.0.0:7119", or "" for nowhere`, maybe(checkListen),
			"Address at which the node serves /metrics, and nothing else, by plain HTTP. Anybody who can connect can read it: see hb-security(7). If empty, the metrics are available only on the local socket.",
			func(c *Config) any { return &c.Metrics.Listen }},
		{"output", "keep", period, `"14d"`,
			`from "1h" to "3650d", like "14d"`, between(time.Hour, 3650*24*time.Hour),
			"How long hb keeps the results of a task that ran on this machine, counted from the end of the task. A task's --keep overrides this key. hb uses the value that this key has when the task ends. If a task ran on several members that set this key differently, the longest time applies.",
			func(c *Config) any { return &c.Output.Keep }},
		{"copy", "into", list, `[]`,
			`absolute paths of directories, like ["/srv/www"]`, checkPath,
			"Directories into which everybody who may submit tasks can write files with hb copy. That includes their subdirectories. The files are written by the user who runs the node, usually root, and get any owner that the submitter names. So do not list a directory that holds programs or configuration files that root uses.",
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
