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
		{"socket", "Who may use hb's commands and its local API on this machine. Root and the user who runs the node have every right. On a --dev node, only the user who started the node may use the socket. Its network port also talks only to that user's processes, so do not forward that port."},
		{"cluster", "The cluster that this node belongs to."},
		{"discover", "How members find each other when no addresses are configured."},
		{"detector", "How members notice that another member has failed."},
		{"log", "The replicated log, which holds the cluster's members, tasks, schedules, locks and values."},
		{"metrics", "Metrics for Prometheus. The local socket always serves them at /metrics. The packages install alerts and a dashboard in /usr/share/hb/monitoring."},
		{"output", "How long hb keeps the results of tasks: their records, their --each lines, their output and their files. hb deletes output and files early if results take more than a tenth of the disk, but only until a fifth of the disk is free. Records never take more than a tenth. hb also deletes them early if the disk is nearly full, with less than 15 % and less than 12 GiB free. The results of the largest job go first; hb-design(7) has the rules."},
		{"copy", "Where the command \"hb copy\" may write on this machine. If allow_exec is true, administrators on any member may write anywhere on this machine, whatever this section says."},
		{tasksSection, "The named tasks of this machine. Each has a section of its own, [tasks.NAME]."},
	}
}

// keys is the table. Order is the order of every output.
func keys() []key { return slices.Concat(nodeKeys(), addressKeys(), socketKeys(), clusterKeys()) }

func nodeKeys() []key {
	return []key{
		{"node", "name", text, `""`,
			`letters, digits, "." "_" "-", at most 63, like "web1"`, maybe(checkName),
			"Name of this node, unique in its cluster. If empty, the node takes the machine's short host name when it joins, and keeps that name.",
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
			"Labels of this machine. For example, a task with --where disk=big runs only on a machine with that tag.",
			func(c *Config) any { return &c.Node.Tags }},
		{"node", "has", amounts, `{}`,
			`an amount for each resource (for mem, a size in quotes), like {gpu = 2, licence = 3}`, checkAmount,
			"The resources that tasks can reserve on this machine, with their amounts. For example, with {gpu = 2}, two tasks with --need gpu=1 can run here at once. You need not list \"mem\" and \"cpus\": hb measures them, taking cgroup limits into account. To leave memory or processors for other programs, list smaller amounts, such as {mem = \"60G\", cpus = 7.5}.",
			func(c *Config) any { return &c.Node.Has }},
		{"node", "slots", number, `0`,
			"a whole number from 0 to 10000, like 4", inRange(0, 10000),
			"How many tasks may run here at once. 0 means one task for each processor. A number above 1,024 counts as 1,024.",
			func(c *Config) any { return &c.Node.Slots }},
		{"node", "allow_exec", flag, `false`,
			"true or false", nil,
			"If true, this machine runs any command that is submitted. If false, it runs only the tasks defined below, under [tasks.NAME]. A --dev node runs any command.",
			func(c *Config) any { return &c.Node.AllowExec }},
		{"node", "allow_setuid", flag, `false`,
			"true or false", nil,
			"If true, programs such as sudo, sendmail and ping get their usual privileges (setuid, setgid or file capabilities) in all tasks on this machine, as they do under cron. If false, tasks run with no_new_privs, so these programs get no more rights than the task has. That also affects \"mail\", which calls sendmail. To allow the privileges in only one named task, set allow_setuid under [tasks.NAME] instead.",
			func(c *Config) any { return &c.Node.AllowSetuid }},
		{"node", "max_grace", period, `"10m"`,
			`from "5s" to "1d", like "10m"`, between(5*time.Second, 24*time.Hour),
			"Upper limit on --grace, the time between SIGTERM and SIGKILL. The limit keeps a cancelled command from holding its slot for too long. It does not apply to named tasks, which have their own key \"grace\". When the node itself stops, tasks get at most 30 seconds. When the lease of a task with --exclusive or --at-most expires, the task is killed at once, because another task may be about to take its place.",
			func(c *Config) any { return &c.Node.MaxGrace }},
		{"node", "run_as", text, `""`,
			`"submitter" or "shared"`, maybe(oneOf(RunAsShared, RunAsSubmitter)),
			"Which user a submitted command runs as, if allow_exec is true. The default is \"submitter\" on a member whose node runs as root, and \"shared\" on workers and on all other nodes. With \"submitter\", a command that alice submits runs as this machine's user alice, and the node must run as root. If alice has no account on this machine, hb does not send her commands here. A system account (user ID below 1000) counts only if it is in the group of this machine's socket. Root's commands run as the user " + TaskUser + ". With \"shared\", all commands run as the user " + TaskUser + ", or as the node's user if that is not root. Tasks that share a user can read each other's files and secrets.",
			func(c *Config) any { return &c.Node.RunAs }},
		{"node", "run_once", flag, `false`,
			"true or false", nil,
			"If true, hb never runs a task a second time on its own. If a member fails while it runs a task, the task ends as unknown, as with hb submit --once. Setting this key on one member turns it on for the whole cluster. To let a task run again anyway, submit it with --rerun or --retries. For a named task, you can also set \"idempotent\" to true.",
			func(c *Config) any { return &c.Node.RunOnce }},
		{"node", "reboot", list, `[]`,
			`a program and its arguments, like ["systemctl", "reboot"]`, checkWord,
			"Command that reboots this machine during a rolling reboot (hb run --all --drain --reboot). An administrator can start such a reboot from any member. The command runs as the same user as the node. If empty, hb does not reboot this machine.",
			func(c *Config) any { return &c.Node.Reboot }},
	}
}

func addressKeys() []key {
	return []key{
		{"node", "bind", list, fmt.Sprintf(`["0.0.0.0:%d"]`, Port),
			`IP:PORT, like "0.0.0.0:7117", "[::]:7117" or, with --dev, "127.0.0.1:7117"`, checkBind,
			"Addresses and ports to listen on, by UDP and TCP. With port 0, the node takes any free port. With \"[::]:7117\", it listens on both IPv6 and IPv4. A wildcard such as 0.0.0.0:7117 already covers 10.0.0.1:7117, so listing both adds nothing.",
			func(c *Config) any { return &c.Node.Bind }},
		{"node", "advertise", list, `[]`,
			`IP, IP:PORT or a go-sockaddr template, like "10.0.0.1" or "{{ GetPrivateIP }}"`, checkAdvertise,
			"Address at which other members reach this node, for example behind NAT. If empty, the node advertises the address in \"bind\". If \"bind\" is a wildcard such as 0.0.0.0, the node chooses one of the machine's addresses; hb-design(7) says how. Instead of a fixed address, you can give a template in the syntax of the go-sockaddr library. The node evaluates the template at each start, and whenever the machine's addresses change.",
			func(c *Config) any { return &c.Node.Advertise }},
		{"node", "interface", list, `[]`,
			`names of network interfaces or a go-sockaddr template, like "eth0"`, checkInterface,
			"Network interfaces that the node chooses its address from. The node also sends its beacons on these interfaces. Beacons are the broadcasts with which nodes find each other. If empty, the node uses all interfaces that are up.",
			func(c *Config) any { return &c.Node.Interface }},
	}
}

func socketKeys() []key {
	const who = `users, groups as "@NAME", "*" for the socket's group, like ["alice", "@ops"]`
	return []key{
		{"socket", "group", text, `"hb"`,
			`the name or number of a group, like "hb"`, maybe(checkAccount),
			"Group that owns the socket and its directory. Users outside this group cannot open the socket, whatever the lists below say. If this key is empty, only root and the user who runs the node can open the socket. The same is true if you keep the default, but the machine has no group hb.",
			func(c *Config) any { return &c.Socket.Group }},
		{"socket", "read", list, `["*"]`, who, checkWho,
			"Who may see members, tasks, events and the log.",
			func(c *Config) any { return &c.Socket.Read }},
		{"socket", "output", list, `[]`, who, checkWho,
			"Who may see the output and standard input of other users' tasks. With [\"*\"], every user may. Whoever you list here must also be allowed by the key \"read\". Administrators, a task's submitter and the user that the task runs as can see its output even if this key does not list them. Only they can get the task's files. A task with --user is an exception: only administrators can see its output, input and files. A user sees no more output by running \"hb logs\" inside a task than by typing it. Even if alice's task runs as the user hb, it sees only the output that alice herself may see.",
			func(c *Config) any { return &c.Socket.Output }},
		{"socket", "submit", list, `["*"]`, who, checkWho,
			"The submitters. Besides reading, they may submit, cancel and schedule tasks. They may also set values and secrets, take locks, and write notes to the log. A task has the rights of the user that it runs as. Named tasks and root's commands run as the user \"hb\", who by default may do none of this. To change that, add \"hb\" to this list. You must list that user by name: \"*\" or a group is not enough.",
			func(c *Config) any { return &c.Socket.Submit }},
		{"socket", "admin", list, `[]`, who, checkWho,
			"The administrators. They may do all that submitters may. They may also drain and remove members, move the leadership and votes, save snapshots, and create join tokens. With a token, an administrator can add their own machine to the cluster, and so get every secret.",
			func(c *Config) any { return &c.Socket.Admin }},
		{"socket", "owners_only", flag, `true`, "true or false", nil,
			"If true, only its owner and administrators may change a task, schedule, value or secret. The --env and --script of a task or schedule are then hidden from other users. A task's owner is its submitter. A schedule, value or secret belongs to the user who last set it. The key also keeps users apart in two ways. First, each user has their own names for --key and for groups of schedules, so alice and bob can choose the same name without affecting each other. Second, events of bob's jobs, such as a failure, do not trigger alice's schedules. For groups and events, all administrators count as one user, and their alerts hear of the jobs of all users. If false, none of this holds, and every submitter may change everything. Give this key the same value on all members.",
			func(c *Config) any { return &c.Socket.OwnersOnly }},
	}
}

func clusterKeys() []key {
	return []key{
		{"cluster", "name", text, `"hb"`,
			`letters, digits, "." "_" "-", at most 63, like "lab"`, checkName,
			"Name of the cluster, for people to read. hb uses this key only when this node creates the cluster. The name need not be unique, because hb tells clusters apart by a random ID.",
			func(c *Config) any { return &c.Cluster.Name }},
		{"cluster", "seeds", list, `[]`,
			`HOST:PORT, like "10.0.0.1:7117" or "db1.example:7117", or exec:PROGRAM`, checkSeed,
			"Members to contact first. If you give a DNS name, the node looks it up at each attempt to connect, and uses all its addresses. A program can also supply the members, for example from a cloud's list of machines: write \"exec:/usr/local/bin/peers ARGUMENTS\". The program must print one member on each line. The program runs each time the node tries to connect, as the same user as the node. If this key is empty, the node finds members by broadcast; see [discover].",
			func(c *Config) any { return &c.Cluster.Seeds }},
		{"cluster", "proxy", text, `""`,
			`a URL without a password, like "http://proxy.example:3128", or "none"`, maybe(checkProxy),
			"HTTP proxy that a worker uses when it cannot connect to a member directly. Members ignore this key. If empty, the worker uses the variable HTTPS_PROXY. If that variable is not set, the worker uses the proxy through which it joined the cluster. With \"none\", it uses no proxy at all. If the proxy needs a password, include the password in HTTPS_PROXY when you run \"hb join\". That command stores the password for the worker.",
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
			"Multicast group for beacons, the same on all members. If empty, beacons are sent only by broadcast.",
			func(c *Config) any { return &c.Discover.Multicast }},
		{"detector", "kind", text, quote(kinds.Default),
			`"swim", "central", "ring", "ring-bi", "all-to-all" or "gossip"`,
			oneOf(kinds.Names()...),
			"Failure detector, the same on all members. Keep \"swim\": it notices a crash soonest, and its load on each member does not grow with the cluster. The others are textbook schemes, for comparison. In four of them, each member sends heartbeats: to the leader (\"central\"), to one neighbour (\"ring\"), to both neighbours (\"ring-bi\"), or to all members (\"all-to-all\"). With \"central\", nobody watches the leader. With \"gossip\", each member tells three others what it knows about all members.",
			func(c *Config) any { return &c.Detector.Kind }},
		{"detector", "spread", text, `"piggyback"`,
			`"piggyback", "unicast" or "multicast"`, oneOf("piggyback", "unicast", "multicast"),
			"How this node tells the others that a member has failed or joined. With \"piggyback\", it adds the news to packets that it sends anyway, and every member passes the news on. With \"unicast\", it sends the news once to each other member. With \"multicast\", it sends a single packet to the whole local network. If that packet is lost, members miss the news. \"multicast\" needs beacons (see [discover]); if they are off, the node uses \"unicast\" instead. Members may have different values for this key.",
			func(c *Config) any { return &c.Detector.Spread }},
		{"detector", "period", period, `"1s"`,
			`a duration from 50ms to 1m, like "1s"`, between(50*time.Millisecond, time.Minute),
			"How often each member checks that another is alive. Use the same value on all members. A crash is noticed after a few periods.",
			func(c *Config) any { return &c.Detector.Period }},
		{"log", "voters", number, `3`,
			"1, 3, 5 or 7", oneOf("1", "3", "5", "7"),
			"The number of voters that the cluster aims for. It has fewer voters until enough members have joined. hb uses this key only when this node creates the cluster. To change the number later, type \"hb voters set 5\", for example. More than half of the voters must be up, so a cluster can lose one of 3 voters, or two of 5.",
			func(c *Config) any { return &c.Log.Voters }},
		{"metrics", "listen", text, `""`,
			`IP:PORT, like "127.0.0.1:7119" or "0.0.0.0:7119", or "" for nowhere`, maybe(checkListen),
			"Address at which the node serves /metrics, and nothing else, by plain HTTP. Anybody who can connect can read it: see hb-security(7). If empty, the metrics are available only on the local socket.",
			func(c *Config) any { return &c.Metrics.Listen }},
		{"output", "keep", period, `"14d"`,
			`from "1h" to "3650d", like "14d"`, between(time.Hour, 3650*24*time.Hour),
			"How long hb keeps the results of a task that ran on this machine, counted from the end of the task. A task's --keep overrides this key. Changing the key does not affect tasks that have already ended. If a task ran on several members that set this key differently, the longest time applies.",
			func(c *Config) any { return &c.Output.Keep }},
		{"copy", "into", list, `[]`,
			`absolute paths of directories, like ["/srv/www"]`, checkPath,
			"Directories that every submitter may copy files into, including their subdirectories. The node usually writes these files as root, and gives them any owner that the submitter asks for. So never list a directory that holds root's programs or configuration.",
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
