package host

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/doctor"
	"hb/commands/doctor/probe"
	"hb/commands/render"
	"hb/core"
	"hb/core/client"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/enroll"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
	"hb/core/wire"
	"hb/netutil/proxy"
)

// JoinCommand returns the command hb join.
func JoinCommand() *cli.Command {
	return &cli.Command{
		Name:        "join",
		Usage:       "join a cluster, with a token from one of its members",
		ArgsUsage:   "TOKEN|-|@FILE [HOST:PORT]",
		Description: joinHelp,
		Flags: setupFlags(
			&cli.StringSliceFlag{Name: "seed", Usage: "contact the node at `HOST:PORT` first, now and after a restart; may be repeated"},
			&cli.BoolFlag{Name: "replace", Usage: "forget the dead member that has this machine's name"},
		),
		Action: call.PlainAction(2, runJoin),
	}
}

// joinTimeout limits the attempts to join, at all members together.
const joinTimeout = 30 * time.Second

func runJoin(c *call.Call) error {
	token, err := joinToken(c)
	if err != nil {
		return err
	}
	s, err := newSetup(c)
	if err != nil {
		return err
	}
	defer s.local.resume()
	isNew, err := s.isNewMachine()
	if err != nil {
		return err
	}
	host, err := s.hosts()
	if err != nil {
		return err
	}
	ctx, cancel := c.WithTimeout(joinTimeout)
	defer cancel()
	if token.Worker {
		s.findProxies()
	}
	j := s.joinOptions(host)
	j.Token, j.Replace, j.NewMachine = token, c.Bool("replace"), isNew
	if c.IsSet("timeout") {
		j.Waiting = s.waitReporter()
	}
	got, err := enroll.Join(ctx, j)
	_ = checkMachine(s.Call, s.data) // records it, also for the keys of a join that has failed
	if err != nil {
		return err
	}
	seeds := len(s.conf.Cluster.Seeds)
	if got.By != "" && !(got.Before && s.there && len(s.Words) == 0 && seeds > 0) { // a repeated line adds no seeds
		if err := s.adoptCluster(got); err != nil {
			return err
		}
	}
	doctor.KeepEnd(s.data, nil)
	if err := s.writeConfig(); err != nil {
		return err
	}
	if got.Before && len(s.conf.Cluster.Seeds) > seeds {
		s.local.reload(ctx) // if it runs, it may know no other way to its cluster
	}
	s.printJoined(got, isNew)
	s.warnOfName(got)
	s.printProxy(got)
	s.suggestSeeds(got)
	if id := got.Credentials.Identity; c.IsJSON() {
		if err := render.JSON(c.Stdout, joinedDoc{"hb.joined/1", id.Name, id.Node.String(), id.Cluster.String(), !got.Before}); err != nil {
			return err
		}
	}
	if err := s.start(got.Doubt == nil); err != nil {
		return err
	}
	s.suggestVoters()
	return nil
}

// joinedDoc is the JSON output of hb join (schema hb.joined/1).
type joinedDoc struct {
	Schema  string `json:"schema"`
	Name    string `json:"name"`
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Changed bool   `json:"changed"` // false if the machine was a member before
}

// waitReporter returns a function that says why hb join waits, once for each new reason.
func (s *setup) waitReporter() func(*core.Fault) {
	var last string
	return func(why *core.Fault) {
		if why.Message != last {
			last = why.Message
			s.notef("hb: waiting for a member: %s", last)
		}
	}
}

// joinOptions returns the options for joining with a token, through the hosts that the user named.
func (s *setup) joinOptions(host []string) enroll.Joining {
	return enroll.Joining{
		Data: s.data, Name: s.name, Program: s.App.Version, Random: rand.Reader, Now: time.Now,
		Rejoin: rejoin, Local: s.local, Proxies: s.proxies, Ephemeral: s.Bool("ephemeral"),
		Look: func(data string) (*ledger.State, error) {
			all, err := inspectDirs([]string{data})
			if err != nil {
				return nil, err
			}
			return all[0].Ledger, nil
		},
		Find: func(ctx context.Context) ([]string, error) {
			if len(s.Words) > 0 {
				return host, nil
			}
			return s.findSeeds(ctx, nil)
		},
	}
}

// findSeeds returns the configured seeds and known addresses or, if there are none, the members
// on the local network. Seed programs run on every call, because their output may change.
func (s *setup) findSeeds(ctx context.Context, known []string) ([]string, error) {
	hosts, failed := config.ExpandSeeds(ctx, s.conf.Cluster.Seeds)
	hosts = WithPorts(hosts)
	for _, addr := range known {
		if !slices.Contains(hosts, addr) {
			hosts = append(hosts, addr)
		}
	}
	if len(hosts) == 0 && len(failed) > 0 {
		return nil, core.Faultf(core.CodeNoNode, "cluster.seeds: %v", failed[0])
	}
	if found, some := reachableFirst(ctx, hosts, s.proxies.Use); some {
		return found, nil
	}
	if s.Bool("ephemeral") { // it must not broadcast in a network that is not its user's
		return hosts, nil
	}
	found, err := s.findMembers(ctx)
	if len(hosts) > 0 { // they may be gone for good
		return append(found, hosts...), nil
	}
	return found, err
}

// suggestVoters suggests more voters if the node was started and the cluster now has enough
// members.
func (s *setup) suggestVoters() {
	if s.Bool("no-start") || !call.HasUnit() {
		return
	}
	ctx, cancel := s.WithTimeout(call.RequestTimeout)
	defer cancel()
	if v, err := client.New(s.local.socket).Voters(ctx); err == nil {
		if hint := render.VotersAdvice(v); hint != "" {
			s.notef("%s", hint)
		}
	}
}

// printJoined prints the result of joining.
func (s *setup) printJoined(got *enroll.Admitted, isNew bool) {
	id := got.Credentials.Identity
	switch {
	case isNew:
		s.printCopyLocation(got.Aside)
	case got.Aside != "":
		s.notef("joined as a new %s; the old files of this machine are set aside in %s", id.Role, s.data)
	case got.LogAside:
		s.notef("this machine's log was too old for the cluster, and is set aside in %s", s.data)
	}
	if got.Before {
		s.notef("%s (%v) is already a %s of the cluster %v", id.Name, id.Node, id.Role, id.Cluster)
	} else if got.Credentials.IsWorker() {
		s.notef("%s (%v) joined the cluster %v as a worker; its certificate renews itself", id.Name, id.Node, id.Cluster)
	} else {
		s.notef("%s (%v) joined the cluster %v; its certificate renews itself", id.Name, id.Node, id.Cluster)
	}
	if lost := s.restoreCommands(got.Replaced); len(lost) > 0 {
		s.Warn("the replaced member had settings that this one lacks", "to restore them: "+strings.Join(lost, " && "))
	}
	switch {
	case got.Ignored != nil:
		s.Warn("the token was not applied, and this worker keeps its rights: "+got.Ignored.Message, "to change them, run hb join with a new token from hb token create --worker POOL")
	case got.Credentials.IsWorker() && got.Doubt != nil:
		s.Warn("the token may not have been applied to this worker", "repeat hb join when a member answers")
	case got.Credentials.IsWorker() && got.Before:
		s.notef("the token was applied: this worker has its rights, and no others")
	}
	if got.Doubt != nil {
		fmt.Fprintf(s.Stderr, "this is what the files here say; the cluster did not confirm it: %s\n", render.Safe(got.Doubt.Message)) // also with --quiet
	}
}

// restoreCommands returns the commands that would give this machine the settings of a replaced member.
func (s *setup) restoreCommands(old *wire.MemberSettings) (commands []string) {
	tag := []string{"hb", "tag"}
	for _, k := range slices.Sorted(maps.Keys(old.GetTags())) {
		if _, has := s.conf.Node.Tags[k]; !has {
			tag = append(tag, k+"="+old.Tags[k])
		}
	}
	if len(tag) > 2 {
		commands = append(commands, shellwords.Join(tag...))
	}
	if old.GetDrained() {
		commands = append(commands, "hb drain")
	}
	if vote := directory.Vote(old.GetVote()); vote == directory.VoteWanted {
		commands = append(commands, "hb voters promote "+s.name)
	} else if vote != directory.VoteAuto {
		commands = append(commands, "hb voters demote "+s.name)
	}
	return commands
}

// suggestSeeds prints the seeds to add to an hb.toml that the user wrote. hb does not edit such a
// file, and the node learns of the named member only from it.
func (s *setup) suggestSeeds(got *enroll.Admitted) {
	asked, seeds := got.By, s.conf.Cluster.Seeds
	if !s.there || got.Credentials.IsWorker() || len(s.Words) == 0 || asked == "" || len(seeds) > 0 && !got.LogAside || slices.Contains(seeds, asked) {
		return
	}
	how := "if the node does not find the cluster by broadcast"
	if !s.conf.Discover.Beacons {
		how = "for the node to find the cluster"
	}
	s.notef("%s stays as it is; %s, add to it, under [cluster]: seeds = [%q]", s.path, how, asked)
}

// adoptCluster stores the cluster's settings and seeds in the configuration.
func (s *setup) adoptCluster(got *enroll.Admitted) error {
	if s.there && !s.isGenerated() {
		if s.conf.Detector.Kind != got.Detector && !got.Credentials.IsWorker() {
			return core.Faultf(core.CodeBadInput, "%s has [detector] kind = %q, and the cluster's is %q", s.path, s.conf.Detector.Kind, got.Detector).
				WithHint("change it there; the machine has its credentials: then start hb node")
		}
		return nil
	}
	for _, set := range [][]string{{"detector.kind", got.Detector}, {"cluster.name", got.ClusterName}} {
		if err := s.conf.Set(set[0], set[1:]...); err != nil {
			return err
		}
	}
	if seeds := s.conf.Cluster.Seeds; !slices.Contains(seeds, got.By) {
		return s.conf.Set("cluster.seeds", append(seeds, got.By)...)
	}
	return nil
}

// isGenerated reports whether hb.toml is still as hb init or hb join wrote it, and may therefore be
// replaced.
func (s *setup) isGenerated() bool {
	text, err := os.ReadFile(s.path)
	if err != nil || string(text) != s.configText() {
		return false
	}
	s.there = false
	return true
}

// WithPorts adds the default port to the hosts that have none.
func WithPorts(hosts []string) []string {
	for i, host := range hosts {
		if at, err := HostPort(host); err == nil {
			hosts[i] = at
		}
	}
	return hosts
}

// hosts returns the member that the call names, if any.
func (s *setup) hosts() ([]string, error) {
	if len(s.Words) == 0 {
		return nil, nil
	}
	host, err := HostPort(s.Words[0])
	if err != nil {
		return nil, err
	}
	return []string{host}, nil
}

// reachableFirst moves the addresses that accept a connection to the front, and reports whether
// there are any. It dials all at once, since a machine that is off never answers.
func reachableFirst(ctx context.Context, addrs []string, via *proxy.Proxy) ([]string, bool) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	first := make(chan string, len(addrs))
	for _, addr := range addrs {
		go func() {
			conn, err := via.Dial(ctx, addr)
			if err != nil {
				first <- ""
				return
			}
			conn.Close()
			first <- addr
		}()
	}
	var open []string
	for range addrs {
		if addr := <-first; addr != "" {
			if open = append(open, addr); len(open) == 1 {
				time.AfterFunc(dialGrace, cancel)
			}
		}
	}
	silent := slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return slices.Contains(open, addr) })
	return append(open, silent...), len(open) > 0
}

// dialGrace is how long other addresses may take after the first has answered.
const dialGrace = 200 * time.Millisecond

// HostPort parses HOST[:PORT], and adds the default port.
func HostPort(word string) (string, error) {
	host, port := config.SplitHost(word)
	_, isAddress := hostlist.ParseAddress(host)
	malformed := host == "" || host == word && !isAddress && strings.Contains(word, ":")
	if n, bad := strconv.ParseUint(port, 10, 16); bad != nil || n == 0 || malformed {
		return "", call.Usagef("%s: must be HOST:PORT", word)
	}
	if problem := config.CheckHost(host); problem != "" {
		return "", call.Usagef("%q %s", host, problem)
	}
	return net.JoinHostPort(host, port), nil
}

// findMembers broadcasts on the local network a few times, until members of a cluster answer.
func (s *setup) findMembers(ctx context.Context) ([]string, error) {
	for range 5 {
		nodes, err := probe.Contacts(s.conf, time.Second)
		if err != nil {
			var f *core.Fault
			if errors.As(err, &f) && f.Hint == "" {
				f.WithHint("name a member: hb join TOKEN HOST:PORT")
			}
			return nil, err
		}
		var found, last []string
		for _, n := range nodes {
			switch {
			case n.Cluster == nil:
			case n.Name == s.name: // probably this machine's own node, which has no quorum
				last = append(last, n.Address)
			default:
				found = append(found, n.Address)
			}
		}
		if found = append(found, last...); len(found) > 0 || ctx.Err() != nil {
			return found, nil
		}
	}
	return nil, nil
}
