package inspect

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cluster"
	"hb/commands/doctor/probe"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/netutil"
)

// ProbeCommand returns the command hb probe.
func ProbeCommand() *cli.Command {
	return &cli.Command{
		Name:      "probe",
		Usage:     "test the network between nodes, like ping",
		ArgsUsage: "[TARGET...]",
		Description: `Probes each TARGET (default: all other members) over UDP, over TCP and through a
few other members. A target is the name or ID of a member, a pattern for names
like 'web*', or HOST[:PORT] of any node; the default port is 7117. Each probe
sends 20 small UDP packets and a few large ones on the direct link. It sends
fewer packets if there are very many targets.

    UDP, TCP    the round-trip time; for TCP it may include the time to connect
    LOSS        how many UDP round trips failed
    OUT, BACK   how many packets were lost on the way there, and on the way back
    LARGE       the largest test packet that arrived (1280 or 1500 bytes), or
                "lost"; two values if the way there and the way back differ.
                hb needs 1280 bytes
    VIA         the round-trip time through other members

hb can measure OUT, BACK and LARGE only if the target is a member with hb 0.3 or
later. With --count the table ends with a summary, also after Ctrl-C. The exit
code is 0 if all targets answered over both UDP and TCP, else 1. If there are
more than 50 targets, a terminal shows only the targets that have a problem.
With -o plain the columns are TARGET, UDP, TCP and VIA; the JSON has all
figures.

TESTING ALL LINKS

--mesh makes all members, or the members that you name, probe each other at the
same time. Each cell of the table is about the packets from the row's member to
the column's member. It shows the round-trip time if both directions work. It
shows "arrive" if only this direction works, "lost" if this direction does not
work, and "unknown" if neither member could tell. A cell also shows packet loss
of 5% or more, and the loss of large packets.

Problems are listed below the table, and the exit code is 1 if there are any.
Dead members are listed, but not tested. With --count, the table combines all
rounds, and hb then prints a summary for each direction of each link.

With more than 16 members, hb prints a line for each member instead of the
table. A terminal then shows only the members that lose packets. If the cluster
has more than 128 members and you name none, only a sample takes part. The
sample consists of the members with a problem, the voters, and a different
selection of the other members each time.

The mesh tests only UDP. It lists a broken TCP link only if hb has already
noticed the problem. To test all TCP links of a member, run hb probe on that
member.

FINDING NODES

--lan finds every node on the local network that answers a UDP broadcast or
multicast, whichever cluster it belongs to, and even if it belongs to none.
A node does not answer if it listens only on loopback, or if its hb.toml has
beacons = false. The exit code is 1 if none answers.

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
		ShowNames: len(c.Words) == 0 || slices.ContainsFunc(c.Words, cluster.IsPattern),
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
	return probe.Links(c.Context.Context, c.Console(), cl, o)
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
		words := slices.Clone(c.Words)
		for i, word := range words {
			if !call.HasMember(list, word) && call.HasMember(&api.Members{Members: list.Workers}, word) {
				return nil, call.Usagef("%s is a worker, and has no port to probe", word).WithHint("run hb doctor there")
			} else if !call.HasMember(list, word) {
				words[i] = withDefaultPort(ctx, word)
			}
		}
		return cluster.ExpandPatterns(ctx, cl, words)
	}
	var ids []string
	for _, m := range list.Members {
		if !m.Self && m.Status != "left" {
			ids = append(ids, m.ID)
		}
	}
	return ids, nil
}

// lookupTime limits the search for a host, whose name may be only a mistyped member's.
const lookupTime = 3 * time.Second

// withDefaultPort adds the default port to an IP address or the name of a host. It returns other
// words unchanged.
func withDefaultPort(ctx context.Context, word string) string {
	if addr, err := netip.ParseAddr(strings.Trim(word, "[]")); err == nil {
		return netip.AddrPortFrom(addr, config.Port).String()
	}
	if cluster.IsPattern(word) || strings.Contains(word, ":") {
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
			return nil, core.Faultf(core.CodeConfig, "%v", findings[0]).WithHint("hb config check lists all errors in the file")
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
	if len(c.Words) > 0 {
		ids, err = cluster.ExpandPatterns(ctx, cl, c.Words)
		return ids, nil, err
	}
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range list.Members {
		if m.Status == "dead" {
			dead = append(dead, m.Name)
		}
	}
	ids = probe.Sample(list.Members)
	if len(ids) > 0 && !c.Quiet {
		fmt.Fprintf(c.Stderr, "hb: %d of %d members take part; hb probe --mesh NAME... chooses others\n", len(ids), len(list.Members))
	}
	return ids, dead, nil
}
