package commands

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/probe"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
	"hb/netutil"
)

func probeCommand() *cli.Command {
	return &cli.Command{
		Name:      "probe",
		Usage:     "test the network between nodes, like ping",
		ArgsUsage: "[TARGET...]",
		Description: `Probes each TARGET, or every other member, over UDP, over TCP and through a few
other members. A target is the name or ID of a member, a pattern for names like
'web*', or HOST[:PORT] of any node; the default port is 7117. One probe sends 20
UDP packets on the direct link, fewer if there are very many targets, and a few
large ones.

    UDP, TCP    the round-trip time; that of TCP may include connecting
    LOSS        how many UDP round trips failed
    OUT, BACK   how many packets were lost on the way there, and on the way back
    LARGE       the largest packet that passed, of 1280 and 1500 bytes, or
                "lost"; OUT/BACK if they differ. hb needs 1280
    VIA         the round-trip time through other members

OUT, BACK and LARGE need a member that runs hb 0.3 or later. With --count the
table ends with a summary, also after Ctrl-C. The exit code is 0 if all targets
answered over both UDP and TCP, else 1. On a terminal, a list of more than 50
targets shows only those with a problem. With -o plain the columns are TARGET,
UDP, TCP and VIA; the JSON has all figures.

--mesh makes all members, or the named ones, probe each other at the same time.
Each cell shows how packets from the row's member reach the column's: the
round-trip time, "arrive" if only this direction works, "lost" if it does not,
or "unknown" if neither side could tell. It adds a loss of 5% or more, and
whether large packets are lost. With --count it shows the sum of all probes, and
a summary of each direction. With more than 16 members each gets a line instead,
on a terminal only if it loses packets. With more than 128 members, and none
named, a sample takes part: members with a problem, voters, and others that
change each time. Dead members are not tested, only named. Problems are listed
below the table; the exit code is 1 if there are any. The mesh tests UDP. Of
TCP it lists the broken links that hb status knows; hb probe on a member tests
all TCP links of that member.

--lan finds every node on the local network that answers a UDP broadcast or
multicast, whatever its cluster, even nodes that are in none. Nodes on loopback
and nodes with beacons turned off do not answer. The exit code is 1 if none
answers.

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
		Action: plainWords(-1, runProbe),
	}
}

func runProbe(c *call) error {
	if err := c.checkProbe(); err != nil {
		return err
	}
	if c.Bool("lan") {
		return runProbeLAN(c)
	}
	o := probe.Options{
		ShowNames: len(c.words) == 0 || slices.ContainsFunc(c.words, isPattern),
		Count:     c.Int("count"), Summary: c.IsSet("count"), Interval: c.Duration("interval"),
	}
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	if o.Timeout, err = c.answerLimit(answerTime); err != nil {
		return err
	}
	if c.Bool("mesh") {
		var dead []string
		if o.Targets, dead, err = meshMembers(ctx, c, cl); err != nil {
			return err
		}
		return probe.Mesh(c.Context.Context, c.console(), cl, o, dead)
	}
	if o.Targets, err = c.probeTargets(ctx, cl); err != nil {
		return err
	}
	return probe.Links(c.Context.Context, c.console(), cl, o)
}

// runProbeLAN finds the nodes on the local network. It needs no node here.
func runProbeLAN(c *call) error {
	if c.Duration("for") < time.Millisecond {
		return usage("--for %v: must be at least 1ms", c.Duration("for"))
	}
	conf, err := censusConfig(c)
	if err != nil {
		return err
	}
	nodes, err := probe.Census(conf, c.Duration("for"))
	if err != nil {
		return err
	}
	if cl, err := c.client(); err == nil {
		probe.NameOwnCluster(c.Context.Context, cl, nodes)
	}
	return probe.PrintLAN(c.console(), nodes)
}

// checkProbe refuses flags that mean nothing together.
func (c *call) checkProbe() error {
	mesh, lan := c.Bool("mesh"), c.Bool("lan")
	switch {
	case mesh && lan:
		return usage("--mesh and --lan: only one of the two is possible")
	case lan && (c.IsSet("count") || c.IsSet("interval")):
		return usage("--count and --interval are not for --lan")
	case c.Int("count") < 1 || c.Duration("interval") < 0:
		return usage("-c %d -i %v: the number must be at least 1, and the interval must not be negative", c.Int("count"), core.FormatDuration(c.Duration("interval")))
	case !lan && (c.IsSet("interface") || c.IsSet("for")):
		return usage("--interface and --for need --lan")
	case lan && len(c.words) > 0:
		return usage("--lan takes no target: %q", c.words[0])
	}
	return nil
}

// probeTargets are those named, or all other members that have not left, by ID.
func (c *call) probeTargets(ctx context.Context, cl *client.Client) ([]string, error) {
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}
	if len(c.words) > 0 {
		words := slices.Clone(c.words)
		for i, word := range words {
			if !hasMember(list, word) {
				words[i] = withDefaultPort(ctx, word)
			}
		}
		return namesLike(ctx, cl, words)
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
	if isPattern(word) || strings.Contains(word, ":") {
		return word
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if _, err := netutil.FindHost(ctx, word); err != nil {
		return word
	}
	return fmt.Sprintf("%s:%d", word, config.Port)
}

// censusConfig is the configuration, if there is one, under the flags.
func censusConfig(c *call) (*config.Config, error) {
	conf := config.New()
	if path, explicit := c.configPath(); path != "" {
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

// meshMembers are those who take part: who is named, or all (none), or, of more than can, a
// choice. The dead, of which the mesh can tell nothing more, are only named.
func meshMembers(ctx context.Context, c *call, cl *client.Client) (ids, dead []string, err error) {
	if len(c.words) > 0 {
		ids, err = namesLike(ctx, cl, c.words)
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
	if len(ids) > 0 && !c.quiet {
		fmt.Fprintf(c.stderr, "hb: %d of %d members take part; hb probe --mesh NAME... chooses others\n", len(ids), len(list.Members))
	}
	return ids, dead, nil
}
