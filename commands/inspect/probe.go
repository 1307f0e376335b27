package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/doctor/probe"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/text/hostlist"
	"hb/netutil"
)

// ProbeCommand returns the command hb probe.
func ProbeCommand() *cli.Command {
	return &cli.Command{
		Name:      "probe",
		Usage:     "test the network between nodes, like ping",
		ArgsUsage: "[TARGET...]",
		Description: `Tests the connection to each TARGET in three ways: over UDP, over TCP, and
indirectly through a few other members. By default it tests all other members. A
target is a member's name or ID, or a pattern like 'web*'. It can also be the
HOST[:PORT] of any node; the default port is 7117. The UDP test normally sends
20 small packets and a few large ones.

    UDP, TCP    the round-trip time; for TCP it may include the time to connect
    LOSS        how many UDP round trips failed
    OUT, BACK   how many packets were lost on the way there, and on the way back
    LARGE       the largest test packet that arrived (1280 or 1500 bytes), or
                "lost"; two values if the way there and the way back differ.
                hb needs 1280 bytes
    VIA         the round-trip time through other members

hb can measure OUT, BACK and LARGE only if the target is a member.
With --count, hb prints a summary at the end, even if you press Ctrl-C.
The exit code is 0 if all targets answered over both UDP and TCP, else 1. If
there are more than 50 targets, a terminal shows only the targets that have a
problem. With -o plain the columns are TARGET, UDP, TCP and VIA; the JSON has
all figures.

hb probe reports only on the direct link, apart from VIA, and says in which
direction packets are lost. This assumes that a round trip takes less than 1.5
seconds. It does not measure one-way delays. All 20 packets may arrive on a link
that loses less than 10 %, so send more with --count.

TESTING ALL LINKS

--mesh makes all members, or the members that you name, probe each other at the
same time. In the resulting table, each row is a sender and each column a
receiver. If both directions work, the cell shows the round-trip time. Otherwise
it shows one of three words. "lost" means that the sender's packets do not
arrive. "arrive" means that they do, but that no answer came back. "unknown"
means that neither member could tell. The cell also reports the loss of large
packets, and any packet loss of 5% or more.

Problems are listed below the table, and the exit code is 1 if there are any.
Dead members are listed, but not tested. With --count, the table covers all
rounds together. It is followed by a summary for each direction of each link.

With more than 16 members, hb prints a line for each member instead of the
table. On a terminal, hb prints these lines only for the members that lose
packets. In a cluster of more than 128 members, hb tests only a sample, unless
you name the members. It picks the voters and the members with problems, and
adds others at random.

The mesh tests only UDP. It lists a broken TCP link only if the nodes have
already noticed the fault. To test all TCP links of a member, run hb probe on
that member.

WHAT HB NOTICES BY ITSELF

A broken link between two voters is reported on every member within 12 seconds.
Other faults can go unnoticed without a probe. By itself, hb reports:

    a broken link to the leader, in a cluster of up to 32 members
    any other broken link, only while the link is in use
    the loss of large packets, only after hb has sent such a packet
    blocked UDP, only on links to the leader

To find out whether a member receives UDP at all, run hb check on that member.

FINDING NODES

--lan searches the local network for nodes, by UDP broadcast and multicast. It
also finds nodes of other clusters, and nodes that have no cluster. A node does
not answer if it listens only on loopback, or if its hb.toml has beacons =
false. The exit code is 1 if none answers.

Examples:

    hb probe --count 3
    hb probe --mesh`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "count", Aliases: []string{"c"}, Value: 1, Usage: "probe `N` times, and print a summary (default: 1)"},
			&cli.BoolFlag{Name: "mesh", Usage: "make all members ping each other"},
			&cli.BoolFlag{Name: "lan", Usage: "find all nodes on the local network; needs no node here"},
			&cli.StringSliceFlag{Name: "interface", Usage: "with --lan: use only the network interface `IF`; may be repeated"},
			&cli.DurationFlag{Name: "for", Value: probe.CensusTime, Usage: "with --lan: wait `DURATION` for answers (default: 1.5s)"},
			&cli.DurationFlag{Name: "interval", Aliases: []string{"i"}, Value: time.Second, Usage: "wait `DURATION` between two probes (default: 1s)"},
		},
		Action: call.PlainAction(-1, runProbe),
	}
}

func runProbe(c *call.Call) error {
	if err := checkProbe(c); err != nil {
		return err
	}
	if c.Bool("lan") {
		return runProbeLAN(c)
	}
	o := probe.Options{
		ShowNames: len(c.Words) == 0 || slices.ContainsFunc(c.Words, isSelection),
		Count:     c.Int("count"), Summary: c.IsSet("count"), Interval: c.Duration("interval"),
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	if o.Timeout, err = c.Timeout(call.RequestTimeout); err != nil {
		return err
	}
	if c.Bool("mesh") {
		var dead []string
		if o.Targets, dead, err = meshMembers(ctx, c, cl); err != nil {
			return err
		}
		return probe.Mesh(c.Context.Context, c.Console(), cl, o, dead)
	}
	if o.Targets, err = probeTargets(ctx, c, cl); err != nil {
		return err
	}
	err = probe.Links(c.Context.Context, c.Console(), cl, o)
	if errors.Is(err, client.ErrTimeout) {
		return cmp.Or(lookupTimeout(c.Context.Context, cl, o.Targets), err)
	}
	return err
}

// lookupTimeout returns the error for a probe that has timed out, if the node itself answers and had to look
// up the name of a host. Otherwise it returns nil.
func lookupTimeout(ctx context.Context, cl *client.Client, targets []string) error {
	var hosts []string
	for _, target := range targets {
		host, _, err := net.SplitHostPort(target)
		if _, notIP := netip.ParseAddr(host); err == nil && notIP != nil {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := cl.Status(ctx); err != nil {
		return nil
	}
	return core.Faultf(core.CodeTimeout, "looking up and probing %s took too long; the node answers, but its name server may not", hostlist.Some(hosts)).
		WithHint("an IP address, or a member's name without a port, needs no name server")
}

// runProbeLAN finds the nodes on the local network. It needs no node here.
func runProbeLAN(c *call.Call) error {
	if c.Duration("for") < time.Millisecond {
		return call.Usagef("--for %v: must be at least 1ms", c.Duration("for"))
	}
	conf, err := lanConfig(c)
	if err != nil {
		return err
	}
	nodes, err := probe.Census(conf, c.Duration("for"))
	if err != nil {
		return err
	}
	if cl, err := c.Client(); err == nil {
		probe.NameOwnCluster(c.Context.Context, cl, nodes)
	}
	return probe.PrintLAN(c.Console(), nodes)
}

// checkProbe refuses flags that mean nothing together.
func checkProbe(c *call.Call) error {
	mesh, lan := c.Bool("mesh"), c.Bool("lan")
	switch {
	case mesh && lan:
		return call.Usagef("--mesh and --lan: only one of the two is possible")
	case lan && (c.IsSet("count") || c.IsSet("interval")):
		return call.Usagef("--count and --interval are not for --lan")
	case c.Int("count") < 1 || c.Duration("interval") < 0:
		return call.Usagef("-c %d -i %v: the number must be at least 1, and the interval must not be negative", c.Int("count"), core.FormatDuration(c.Duration("interval")))
	case !lan && (c.IsSet("interface") || c.IsSet("for")):
		return call.Usagef("--interface and --for need --lan")
	case lan && len(c.Words) > 0:
		return call.Usagef("--lan takes no target: %q", c.Words[0])
	}
	return nil
}

// probeTargets returns the named members, or else the IDs of all others that have not left.
func probeTargets(ctx context.Context, c *call.Call, cl *client.Client) ([]string, error) {
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	if len(c.Words) > 0 {
		return namedTargets(c, cl, list, func(word string) string { return withDefaultPort(ctx, word) })
	}
	var ids []string
	for _, m := range list.Members {
		if !m.Self && m.Status != "left" {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}

// namedTargets returns the targets that the arguments name, in order. It passes each word that is not a
// member through complete.
func namedTargets(c *call.Call, cl *client.Client, list *api.Members, complete func(word string) string) (targets []string, _ error) {
	present := slices.DeleteFunc(slices.Clone(list.Members), func(m api.Member) bool { return m.Status == "left" })
	var words []string // of all selections
	single := func(word string) ([]string, error) {
		switch {
		case call.HasMember(list, word):
			return []string{word}, nil
		case slices.Contains(words, "!"+word):
			return nil, core.Faultf(core.CodeUnheard, "no member is named %.80q", word).WithHint("hb members lists them")
		case call.HasMember(&api.Members{Members: list.Workers}, word):
			return nil, call.Usagef("%s is a worker, and has no port to probe", word).WithHint("run hb doctor there")
		}
		return []string{complete(word)}, nil
	}
	selects := slices.ContainsFunc(c.Words, isSelection)
	isSingle := func(word string) bool { return !selects || strings.Contains(word, ":") && !isSelection(word) }
	// The selections are resolved together, in the place of the first, so that each exclusion covers all.
	selections := slices.DeleteFunc(slices.Clone(c.Words), isSingle)
	if err := c.CheckExclusions(cl, strings.Join(selections, ",")); err != nil {
		return nil, err
	}
	words, err := call.ExpandArguments(selections)
	if err != nil {
		return nil, err
	}
	for _, word := range c.Words {
		var some []string
		if isSingle(word) {
			some, err = single(word)
		} else if words != nil {
			some, err = call.SelectMachines(words, present, single)
			words = nil
		}
		if err != nil {
			return nil, err
		}
		targets = append(targets, some...)
	}
	if len(targets) == 0 {
		return nil, core.Faultf(core.CodeUnheard, "the arguments leave out all the members that they select")
	}
	return targets, nil
}

// isSelection reports whether a word is more than one name, ID or address like [::1]:7117.
func isSelection(word string) bool {
	_, isIP := hostlist.ParseAddress(word)
	_, _, notAddress := net.SplitHostPort(word)
	return !isIP && notAddress != nil && (hostlist.IsList(word) || word == "@leader")
}

// lookupTime limits the search for a host, whose name may be only a mistyped member's.
const lookupTime = 3 * time.Second

// withDefaultPort adds the default port to an IP address or the name of a host. It returns other
// words unchanged.
func withDefaultPort(ctx context.Context, word string) string {
	if _, isIP := hostlist.ParseAddress(word); isIP {
		return net.JoinHostPort(config.SplitHost(word))
	}
	if strings.Contains(word, ":") {
		return word
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if _, err := netutil.FindHost(ctx, word); err != nil {
		return word
	}
	return fmt.Sprintf("%s:%d", word, config.Port)
}

// lanConfig returns the configuration, if there is one, with the flags applied.
func lanConfig(c *call.Call) (*config.Config, error) {
	conf := config.New()
	if path, explicit := c.ConfigPath(); path != "" {
		loaded, findings := config.Load(path)
		if explicit && len(findings) > 0 {
			return nil, call.ConfigFault(path, findings[0])
		}
		if len(findings) == 0 {
			conf = loaded
		}
	}
	if c.IsSet("interface") {
		conf.Node.Interface = c.StringSlice("interface")
	}
	return conf, nil
}

// meshMembers selects the members of a mesh: those named, all (an empty list), or a sample if there
// are too many. Dead members are reported but not probed.
func meshMembers(ctx context.Context, c *call.Call, cl *client.Client) (ids, dead []string, err error) {
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	if len(c.Words) > 0 {
		ids, err = namedTargets(c, cl, list, func(word string) string { return word })
		return ids, nil, err
	}
	for _, m := range list.Members {
		if m.Status == "dead" {
			dead = append(dead, m.Name)
		}
	}
	ids = probe.Sample(list.Members)
	if len(ids) > 0 && !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: %d of %d members take part\nhint: hb probe --mesh NAME... chooses others\n", len(ids), len(list.Members))
	}
	return ids, dead, nil
}
