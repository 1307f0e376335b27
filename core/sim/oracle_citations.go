package sim

// An excuse is a reason for which the manual allows some harm. The zero value is none.
type excuse int

const (
	noExcuse excuse = iota

	// A machine is put down.
	announcedStop
	onlyVoterCutOff
	silent
	refusesConnections
	unsteady
	slowRelay
	workerSilent

	// A task is lost.
	machineOff
	diedBeforeRecord
	drainedWhileDown
	machineDown
	startUnreported
	backlogTooLong

	// A lease ends.
	holderOff
	holderCutOff
	viaBroken
	leaderChanged
	diskDuringElection
	slowLink
	poorNetwork
	severalFaultsInLease

	// A request fails.
	noMajority
	failover
	catchingUp
	failedInReturn
	hungReader
	slowMajority
	longRoundTrip
	poorConditions
	linkBroke
	doubtAboutLeader
	noteLost
	severalFailures

	excuseCount
)

// A citation names an excuse, and the words of the manual that allow it. A test finds each on its page.
type citation struct{ name, page, words string }

func (e excuse) citation() citation {
	const guarantees, limits = "hb-guarantees.7", "hb-limits.7"
	return [excuseCount]citation{
		announcedStop:      {"it has announced its stop", "hb-concepts.7", "the member has shut down"},
		onlyVoterCutOff:    {"the only voter was cut off", guarantees, "If it is cut off, it therefore puts all other machines down"},
		silent:             {"it was silent", limits, "a silent member counts as dead | after 3.5 periods at the earliest"},
		refusesConnections: {"its node was killed", limits, "a member whose machine refuses the connection counts as dead | at once"},
		unsteady:           {"it was unsteady", limits, "have suspected it 4 times in all within 20 periods"},
		slowRelay:          {"its relay was too slow", limits, "the round trip between two members, directly or through a relay | 600ms"},
		workerSilent:       {"the worker was silent", limits, "a silent worker is put down, and loses its tasks (--down-after) | after 10s by default"},

		machineOff:       {"its machine lost power or was stopped", guarantees, "If a member fails while it runs a task, the task runs again elsewhere."},
		diedBeforeRecord: {"its node crashed as it started", guarantees, "If the node crashes in that moment, the task runs again."},
		drainedWhileDown: {"its machine was drained while it was down", limits, "You have drained the machine, and the drain has finished"},
		machineDown:      {"its machine was down", limits, "a task runs again elsewhere because its machine has failed | once the machine is put down"},
		startUnreported:  {"its start was not reported", limits, "so the leader takes the task anyway | after 10s"},
		backlogTooLong:   {"it waited too long in the leader's queue", limits, "that the leader has yet to send over a slow link | up to 2m"},

		holderOff:            {"its machine was off", "hb-lock.1", "If the machine is cut off or the node dies, hb ends CMD"},
		holderCutOff:         {"its machine was cut off", guarantees, "A holder on the machine that has the fault can lose its lock."},
		viaBroken:            {"the connection of --via broke", "hb-lock.1", "If that connection breaks, you lose the lock when the lease runs out."},
		leaderChanged:        {"its node stopped leading", "hb-leader.1", "If the node stops leading while CMD runs, hb ends CMD"},
		diskDuringElection:   {"a disk was slow in an election", guarantees, "the election must then wait for a few syncs, and leases may expire meanwhile"},
		slowLink:             {"its link to the leader was slow", guarantees, "a holder on a slow link has less time to renew its lease"},
		poorNetwork:          {"a fault struck a lossy network", guarantees, "This assumes a local network, a lease of at least 2.5 seconds"},
		severalFaultsInLease: {"several faults fell into its lease", guarantees, "Each further fault at the same time needs about 2.5 seconds more."},

		noMajority:       {"its member had no majority", guarantees, "hb does not work without a majority."},
		failover:         {"its member had just come back", guarantees, "it takes writes again, once it is back | 1.5 s"},
		catchingUp:       {"its member was catching up", limits, "once it has read its data and fetched the entries that it has missed"},
		failedInReturn:   {"another failed while its member was coming back", limits, "if a member fails while another is still coming back | when that other member takes writes again"},
		hungReader:       {"its member's own disk hung", limits, "a confirmed read on a member whose own disk hangs | can fail"},
		slowMajority:     {"the disks of a majority were slow", limits, "a write waits for slow disks of the voters, if the leader does not change | 20s"},
		longRoundTrip:    {"its link to the leader was too slow", guarantees, "This assumes that a round trip takes at most 600 ms"},
		poorConditions:   {"a fault struck a slow or lossy cluster", guarantees, "They also assume a local network without packet loss"},
		linkBroke:        {"its link to the leader had just broken", limits, "a link counts as broken | after TCP has failed for 2s"},
		doubtAboutLeader: {"its leader half worked", guarantees, "No doubt about a member lasts longer than 15 seconds"},
		noteLost:         {"a note was on its way during a fault", "hb-log.1", "hb never sends a note twice"},
		severalFailures:  {"several faults fell into its time", guarantees, "Several failures together take longer"},
	}[e]
}
