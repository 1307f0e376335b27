package inspect

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/commands/doctor/judge"
	"hb/commands/doctor/probe"
	"hb/commands/host"
	"hb/commands/render"
	"hb/core"
	"hb/core/config"
	"hb/netutil"
)

// DoctorCommand returns the command hb doctor.
func DoctorCommand() *cli.Command {
	return &cli.Command{
		Name:      "doctor",
		Usage:     "diagnose this machine and its network, and say what to do",
		ArgsUsage: "[HOST[:PORT]]",
		Description: `Checks everything that a node needs: configuration, data directory and disk,
credentials, socket, interfaces, ports, addresses, this machine's firewall and
the local network. It also checks whether NFS and logind are set up as
hb-batch(7) recommends. For each problem it says why it matters and what to do.

If a node is running, hb doctor adds the problems from hb status, and checks
whether each member answers over UDP and TCP. If a link is broken, it looks for
the cause: packet loss, a small MTU, a link that works in only one direction, a
duplicate address or a firewall.

hb doctor changes nothing and works without a node, so you can use it before a
machine joins, or when hb join has failed. If you name a member as HOST[:PORT],
hb doctor tests whether hb join could reach that member. With --token it also
asks that member whether the token is valid.

Some checks need root: reading the firewall rules, looking for duplicate IPv4
addresses, and examining the files and processes of other users. The checks of
the node's configuration and data need either root or the node's own user. If hb
doctor has to skip the configuration or the data, it says so.

hb doctor rates each finding as ok, note, warn or bad, and exits 1 if any
finding is rated warn or bad. A problem with a job, such as a failed schedule,
is only a note.

With -o plain, each finding is one line with five fields: ID, severity, problem,
consequence and remedy. The IDs do not change between versions. Findings that
come from hb status have the IDs that hb-problems(7) lists.

Examples:

    hb doctor --wrong`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "token", Usage: "also test the join `TOKEN` (or @FILE, or - for stdin, or HB_JOIN_TOKEN)"},
			&cli.StringFlag{Name: "name", Usage: "with --token: the `NAME` that this machine would join with (default: the host's name)"},
			&cli.StringFlag{Name: "data", Usage: "check the data directory `DIR`"},
			&cli.BoolFlag{Name: "wrong", Usage: "print only what is not ok"},
			// The remaining arguments are those of hb join.
			&cli.StringSliceFlag{Name: "bind", Usage: "check whether a node can listen on `IP:PORT`, as with hb join --bind; may be repeated"},
			&cli.StringSliceFlag{Name: "advertise", Usage: "check whether `ADDRESS` would work for hb join --advertise"},
			&cli.StringSliceFlag{Name: "interface", Usage: "check whether the network interface `IF` would work for hb join --interface; may be repeated"},
		},
		Action: call.PlainAction(1, runDoctor),
	}
}

func runDoctor(c *call.Call) error {
	plan, err := doctorPlan(c)
	if err != nil {
		return err
	}
	findings := judge.Judge(doctor.Gather(c.Context.Context, *plan))
	if err := printFindings(c, findings); err != nil {
		return err
	}
	return findingsExit(findings)
}

// findingsExit returns the exit code for the findings, as an error.
func findingsExit(findings []judge.Finding) error {
	if warns, bads := judge.Wrong(findings); warns+bads > 0 {
		return call.Exit(1)
	}
	return nil
}

// doctorPlan returns what to examine, from the flags, the environment and the configuration.
func doctorPlan(c *call.Call) (*doctor.Plan, error) {
	p := &doctor.Plan{Version: c.App.Version, Config: config.New(), System: os.Getuid() == 0, Self: "/proc/self/exe"}
	doctorFiles(c, p)
	if err := host.ApplyFlags(c, p.Config); err != nil {
		return nil, err
	}
	p.Name, p.Data = p.Config.Node.Name, p.Config.Node.Data
	if host, err := os.Hostname(); p.Name == "" && err == nil {
		p.Name = config.ShortHost(host)
	}
	switch {
	case p.Data != "" || p.Owner != "":
	case p.System:
		p.Data = config.DefaultData(0, os.Getenv)
	default:
		p.Data = config.DefaultData(os.Getuid(), os.Getenv)
	}
	p.Sockets = doctorSockets(c, p.Config)
	var err error
	if p.Advertise, err = netutil.ExpandAddr(p.Config.Node.Advertise); err != nil {
		p.AdvertiseFault = err.Error()
	}
	if len(c.Words) > 0 {
		if p.Host, err = host.HostPort(c.Words[0]); err != nil {
			return nil, err
		}
	}
	if err := doctorToken(c, p); err != nil {
		return nil, err
	}
	p.Census = func() ([]judge.Neighbour, error) { return neighbours(c, p.Config) }
	return p, nil
}

// doctorFiles finds the configuration of the examined node. As in all commands, that is another
// user's running node unless the caller names one.
func doctorFiles(c *call.Call, p *doctor.Plan) {
	path, explicit := c.ConfigPath()
	socketNamed := c.String("socket") != "" || os.Getenv("HB_SOCKET") != ""
	if !explicit && !c.IsSet("data") && (socketNamed || path == "") {
		at, owner := doctor.Whose(doctorSockets(c, p.Config))
		down := at == "" && path == "" && call.IsMember(config.DefaultData(0, os.Getenv)) // root's node, which does not run
		switch {
		case !down && (at == "" || owner == os.Getuid()):
		case down || at == config.DefaultSocket(0, os.Getenv):
			path, p.System = config.DefaultPath(0, os.Getenv), true
		default:
			p.Owner, p.System = doctor.UserName(owner), false
			return
		}
	}
	file, err := os.Open(path)
	if err == nil {
		file.Close()
	}
	switch {
	case path == "" || errors.Is(err, fs.ErrNotExist): // hb init and hb join will make it
		return
	case errors.Is(err, fs.ErrPermission) && !explicit:
		p.Path, p.Closed = path, true
		return
	}
	p.Path = path
	loaded, faults := config.Load(path)
	for _, f := range faults {
		if f.Private && os.Geteuid() != 0 {
			p.Path, p.Closed, p.Faults = f.File, true, nil
			return
		}
		p.Faults = append(p.Faults, f.String())
	}
	if len(faults) > 0 {
		return
	}
	hosts, failed := config.ExpandSeeds(c.Context.Context, loaded.Cluster.Seeds)
	for _, err := range failed {
		p.Faults = append(p.Faults, fmt.Sprintf("cluster.seeds: %v", err))
	}
	loaded.Cluster.Seeds = host.WithPorts(hosts)
	p.Config = loaded
}

// doctorSockets returns the sockets that any command would try, even if the configuration is
// invalid.
func doctorSockets(c *call.Call, conf *config.Config) []string {
	if sockets, err := c.Sockets(); err == nil {
		return sockets
	}
	if conf.Node.Socket != "" {
		return []string{conf.Node.Socket}
	}
	return []string{config.DefaultSocket(os.Getuid(), os.Getenv)}
}

// doctorToken reads the token to try, if there is one.
func doctorToken(c *call.Call, p *doctor.Plan) error {
	word := os.Getenv("HB_JOIN_TOKEN")
	if c.IsSet("token") {
		word = c.String("token")
	}
	if word == "" {
		return nil
	}
	token, err := host.ReadToken(c, word)
	var fault *core.Fault
	switch {
	case err == nil:
		p.Token = &token
	case errors.As(err, &fault) && fault.Code == core.CodeBadInput:
		p.TokenFault = fault // that is a finding
	default:
		return err
	}
	return nil
}

// neighbours returns the nodes that answer on the local network.
func neighbours(c *call.Call, conf *config.Config) (list []judge.Neighbour, err error) {
	nodes, err := probe.Census(conf, probe.CensusTime)
	for _, n := range nodes {
		list = append(list, judge.Neighbour{Name: n.Name, Address: n.Address, Cluster: render.Text(n.Cluster), Version: n.Version})
	}
	return list, err
}

// doctorDoc is the JSON output of hb doctor (schema hb.doctor/1).
type doctorDoc struct {
	Schema   string          `json:"schema"`
	Warn     int             `json:"warn"`
	Bad      int             `json:"bad"`
	Findings []judge.Finding `json:"findings"`
}

func printFindings(c *call.Call, findings []judge.Finding) error {
	warns, bads := judge.Wrong(findings)
	doc := doctorDoc{Schema: "hb.doctor/1", Warn: warns, Bad: bads, Findings: []judge.Finding{}}
	table := &render.Table{}
	var records []any
	for _, f := range findings {
		if c.Bool("wrong") && f.Severity == judge.OK {
			continue
		}
		doc.Findings = append(doc.Findings, f)
		records = append(records, render.Record("hb.finding/1", f))
		table.Rows = append(table.Rows, []string{f.ID, string(f.Severity), f.What, f.Why, strings.Join(f.Remedy, "; ")})
	}
	if c.Format == "table" {
		return writeFindings(c, c.Stdout, doc, slices.ContainsFunc(findings, func(f judge.Finding) bool { return f.ID == "node" }))
	}
	return c.Print(doc, records, table)
}

// writeFindings prints each finding with its cause and its fix.
func writeFindings(c *call.Call, w io.Writer, doc doctorDoc, nodeAnswers bool) error {
	page := render.Entries{Width: c.Width(), Color: c.Color()}
	for _, f := range doc.Findings {
		page.Entry(string(f.Severity), f.What)
		page.Detail("why", f.Why)
		for _, line := range f.Remedy {
			page.Command("do", line)
		}
	}
	switch {
	case doc.Warn+doc.Bad > 0:
		page.Close(fmt.Sprintf("%d bad, %d to look at", doc.Bad, doc.Warn))
	case !nodeAnswers:
		page.Close("no fault was found on this machine, but no node could be asked about the cluster")
	case slices.ContainsFunc(doc.Findings, func(f judge.Finding) bool { return f.Severity == judge.Note }):
		page.Close("the cluster works, but see the notes above")
	default:
		page.Close("all is well, as far as can be seen from here")
	}
	return page.Write(w)
}
