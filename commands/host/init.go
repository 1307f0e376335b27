package host

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/enroll"
)

// InitCommand returns the command hb init.
func InitCommand() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "create a cluster, with this machine as its first member",
		Description: `Creates a cluster with its own certificate authority, and writes this machine's
credentials and hb.toml. On stdout it prints only a join token, valid for one
day. Give it to hb join on the other machines. Anyone who has a token can join,
so protect it like a password. To get more tokens, run hb token create.

Run hb init on one machine only; all others join. If you run it again on the
same machine, it prints the same token and exits 0. If this machine's data
directory belongs to a cluster that was created elsewhere, hb init exits 65.

hb init also exits 65 on a machine that is a clone of another (see hb help
node). To create a new cluster on a clone, add --new-machine. hb then moves the
keys and data of the original machine out of the way.

` + setupHelp + `

Examples:

    hb init --cluster lab >token`,
		Flags: setupFlags(
			&cli.StringFlag{Name: "cluster", Usage: "the cluster's `NAME`, a label for people"},
			&cli.StringSliceFlag{Name: "seed", Usage: "after a restart, contact the node at `HOST:PORT` first; may be repeated"},
		),
		Action: call.PlainAction(0, runInit),
	}
}

func runInit(c *call.Call) error {
	s, err := newSetup(c)
	if err != nil {
		return err
	}
	defer s.local.resume()
	if err := s.setCloneAside(); err != nil {
		return err
	}
	founded, err := enroll.Found(enroll.Founding{
		Data: s.data, Name: s.name, Cluster: s.conf.Cluster.Name, Voters: s.conf.Log.Voters, Random: rand.Reader, Now: time.Now(),
	})
	if err != nil {
		return err
	}
	_ = checkMachine(s.Call, s.data) // records this machine as the owner
	if err := s.writeConfig(); err != nil {
		return err
	}
	id := founded.Credentials.Identity // its name stays, even if the host now has another
	what := "created"
	if founded.Before {
		what = "member of"
	}
	s.notef("%s the cluster %s (%v); this machine is %s (%v)", what, s.conf.Cluster.Name, id.Cluster, cmp.Or(s.conf.Node.Name, id.Name), id.Node)
	if time.Now().After(founded.Token.Expiry) {
		s.notef("the first token has expired; hb token create makes another")
	} else if founded.Before {
		s.notef("this is the first token again; it works only if hb token list still shows %s", founded.Token.ID())
	}
	if err := printFirstToken(c, founded); err != nil {
		return err
	}
	return s.start(true)
}

// setCloneAside moves away the data that a cloned machine has from its original.
func (s *setup) setCloneAside() error {
	if isNew, err := s.isNewMachine(); err != nil || !isNew {
		return err
	}
	if err := s.local.Pause(s.Context.Context); err != nil {
		return err
	}
	aside, err := enroll.SetAside(s.data, true)
	if err == nil {
		s.printCopyLocation(aside)
	}
	return err
}

// printFirstToken prints the first token.
func printFirstToken(c *call.Call, f *enroll.Founded) error {
	if !c.IsJSON() {
		_, err := fmt.Fprintln(c.Stdout, f.Token.Reveal())
		return err
	}
	return render.JSON(c.Stdout, createdToken{"hb.new-token/1", f.Token.Reveal(), f.Token.ID(), f.Token.Expiry, nil})
}
