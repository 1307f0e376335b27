package tidy

// floors lists the packages of each floor, by their directories below core. Imports
// point down. A package that is not listed is on the floor of the directory above it.
// Floors 1 and 2 are pure state machines; commands and scripts are above all floors.
func floors() [][]string {
	return [][]string{
		0: {"core", "bundle", "delta", "fetch", "items", "machinekit", "metric", "linux/platform", "wire", "text", "files", "links/quorum"},
		1: {"membership", "links", "consensus", "tasks", "locks", "trust", "files/copies"},
		2: {"node"},
		3: {
			"api", "client", "control", "config", "enroll", "files/blobs", "files/spares", "files/transfer", "locks/lease", "trust/pki",
			"tasks/confine", "tasks/runnerd", "tasks/runnerlink", "tasks/spool", "tasks/stored", "tasks/synced", "tasks/workdir",
			"consensus/store", "consensus/history", "consensus/recovery", "trust/machine", "daemon/retention", "linux", "problems",
		},
		4: {"daemon", "sim"},
	}
}

// A sideways import is one between two packages of a floor.
type sideways struct {
	from, to string // each a list of packages, separated by spaces
	why      string
}

// allowedSideways lists the sideways imports that product code may have. From floor 2
// on, a package may also import those below its own directory.
func allowedSideways() []sideways {
	const (
		detect    = "membership/detect"
		member    = "membership/member"
		detectors = detect + "/central " + detect + "/ring " + detect + "/alltoall " + detect + "/gossip"
		tables    = "consensus/ledger/directory consensus/ledger/authority consensus/ledger/locktable consensus/ledger/valuetable"
		base      = "node/cluster node/requests node/commit"
		parts     = "node/keys node/admission node/probe node/values node/replicas node/locks node/tasks node/work node/workers node/turns node/paths node/presence node/fitness node/warnings node/lifecycle node/status"
		subjects  = "commands/tasks commands/host commands/cluster commands/maintain commands/inspect commands/values commands/locks commands/demo"
		services  = "daemon/access daemon/accounts daemon/disk daemon/executor daemon/handover daemon/identity daemon/inputs daemon/policy daemon/results daemon/transport daemon/workerlink"
		placing   = "tasks/dispatch/gate tasks/dispatch/grants tasks/dispatch/place tasks/dispatch/queue"
		taskFacts = "tasks/dispatch/task tasks/dispatch/fleet"
		output    = "commands/console commands/render"
	)
	return []sideways{
		{"text/cron bundle delta files/replace links/quorum machinekit/overload machinekit/ticket wire", "core", "they use its IDs and faults"},
		{"fetch files/replace", "files/planted", "they write where other users may, too"},
		{"bundle fetch fetch/journal files/planted files/replace bundle/sparse", "linux/platform", "they build for other systems, too"},
		{"bundle fetch files/replace", "bundle/sparse", "they read no holes"},
		{"bundle text/hostlist", "text/glob", "they select by patterns"},
		{"fetch", "text/shellwords", "its hints have words to paste"},
		{"fetch", "core bundle items fetch/journal files/replace text/glob", "it writes what bundles bring, for each line"},

		{detect + " membership/spread", member, "evidence and news are about rows of the table"},
		{detect + "/relay " + detect + "/detecttest", detect + " " + member, "they serve detectors of every kind"},
		{detect + "/swim " + detect + "/heartbeat", detect + " " + detect + "/relay " + member, "they fulfil the contract on the table"},
		{detectors, detect + " " + detect + "/heartbeat", "they are schemes for the heartbeat machine"},
		{detect + "/kinds", detect + " " + detect + "/swim " + detectors, "it lists them"},
		{"membership", member + " " + detect + " membership/spread", "it composes them, so that experiments can run it without a node"},
		{"consensus/ledger", "consensus/fsm consensus/incident consensus/jobstate " + tables, "these are parts of its state"},
		{"consensus/ledger " + tables, "consensus/ledger/subject", "it has what they pass to each other"},
		{"consensus/ledger/authority", "consensus/ledger/valuetable", "a token lists keys of values"},
		{"consensus/replog", "consensus/placement", "it carries out the moves of votes"},
		{"tasks/dispatch", placing + " " + taskFacts, "it connects them"},
		{placing, taskFacts, "they share these facts, and know nothing of each other"},
		{"tasks/dispatch " + taskFacts + " tasks/dispatch/queue tasks/dispatch/place", "tasks/estimate tasks/exclude", "they hold what it learns from results"},
		{"tasks/dispatch/fleet", "tasks/dispatch/task", "it counts what tasks claim"},
		{placing + " " + taskFacts, "consensus/ledger consensus/ledger/authority consensus/ledger/directory", "they read the ledger"},
		{"tasks/lineage", "consensus/ledger", "it reads the records of tasks"},
		{"tasks/runner", "consensus/ledger", "it asks what the record of a task will hold"},
		{"tasks/dispatch tasks/timetable tasks/rolling locks/lock consensus/events", "consensus/ledger consensus/ledger/directory consensus/ledger/locktable", "they read the ledger"},

		{"node/requests", "node/cluster", "a question goes to the leader"},
		{"node/commit", "node/cluster node/requests", "it answers the clients whose commands fail"},
		{"node/part", base, "it puts the base packages together"},
		{"node/part/parttest", base + " node/part", "it provides them to tests"},
		{parts, base + " node/part", "a part sees the base packages, and no other part"},

		{"node/worker", "node node/cluster node/requests node/admission node/lifecycle node/status node/tasks node/values node/warnings node/work", "it has the events, requests and runner of a member"},
		{"tasks/runnerd", "linux/proc linux/proc/program", "it finds commands, and ends what they have started"},
		{"tasks/runnerd", "files/spares", "it deletes them before it stops a task that fills the disk"},
		{"tasks/runnerd", "tasks/spool tasks/stored tasks/workdir", "its attempts write there"},
		{"tasks/runnerd", "tasks/runnerlink tasks/confine", "it shares them with the daemon"},
		{"tasks/runnerlink tasks/confine", "linux/proc", "they look at the processes of attempts"},
		{"tasks/runnerd tasks/stored", "tasks/synced", "they write or count its marks"},
		{"tasks/synced", "tasks/workdir", "it syncs those directories"},
		{"tasks/stored", "tasks/spool tasks/workdir", "results consist of both"},
		{"tasks/runnerd", "api", "it recognizes the scripts that clients submit"},
		{"problems", "api", "it judges those types, which nodes of all versions send"},
		{"problems/gather", "problems api client", "it asks a node for the facts"},
		{"problems/monitor", "problems problems/gather api config tasks/workdir", "it judges a running node, and watches its configuration and its disks"},
		{"control", "problems problems/gather", "it serves the list"},
		{"daemon/retention", "consensus/history", "it deletes records, and asks whose an output is"},
		{"consensus/recovery", "consensus/store consensus/history", "it works on the data directories of stopped nodes"},
		{"consensus/recovery", "files/blobs", "a backup has the files of tasks"},
		{"files/blobs", "files/transfer", "it asks other members for pieces"},
		{"enroll", "trust/pki consensus/store config", "it stores credentials, under a name that hb.toml would take"},
		{"trust/machine", "trust/pki", "its record lies beside the keys"},
		{"locks/lease", "api", "it sends and receives those types"},
		{"client", "api locks/lease config/paths", "it uses those types, holds locks and finds the socket"},
		{"client/clienttest", "client", "it returns one for each node"},
		{"control", "api client", "it serves those types, and keeps aliases for older importers"},
		{"daemon/accounts daemon/executor daemon/handover daemon/inputs daemon/results", "daemon/taskfiles", "it has the files of tasks, and calls other members"},
		{services + " daemon/service/servicetest", "daemon/service", "a service sees the base package, and no other service"},
		{"daemon/executor", "daemon/policy", "it runs only what that allows"},

		{subjects, output + " commands/call", "every command has a call, and prints"},
		{"commands/maintain", "commands/host commands/locks", "it names the tokens and locks that a member leaves behind"},
		{"commands/cluster", "commands/locks", "hb leader run holds a lock"},
		{"commands/inspect", "commands/host commands/cmdline", "it takes the flags of a node"},
		{"commands/call commands/maintain commands/host commands/inspect commands/cluster/web", "commands/doctor commands/doctor/judge commands/doctor/probe", "they examine this machine or its network"},
		{"commands/call", output + " commands/cmdline", "it prints, and corrects command lines"},
		{"commands/call commands/cluster commands/cluster/top", "commands/console/live", "they show live views"},
		{"commands/console commands/cmdline commands/inspect/check commands/cluster/web", "commands/render", "they print tables or quote command lines"},
		{"commands/console/live commands/demo/simulate commands/cluster/top commands/tasks/follow", output, "they print"},
		{"commands/locks/holdd", "commands/console", "it asks for the terminal"},
		{"commands/tasks/taskopt", output + " commands/call commands/tasks/follow", "it reads flags, also those of waiting"},
		{"commands/tasks/schedule", output + " commands/cmdline commands/tasks/follow commands/tasks/taskopt", "its files have the flags of tasks"},
		{"commands/cluster/web", "commands/tasks/schedule commands/tasks/taskopt", "it shows the problems and options of a schedule as hb schedule show does"},
		{"commands/doctor/probe", output + " commands/doctor", "it samples members as hb doctor does"},
		{"commands/entry", "commands", "it starts them on Linux"},
		{"commands/guide", "man commands/render", "it has the pages, and fills their paragraphs"},
		{"commands/apptest", "commands/fakenode", "it starts one for a test"},
	}
}
