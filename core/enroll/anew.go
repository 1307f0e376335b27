package enroll

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/trust/pki"
)

// succeed has a machine join whose credentials are of another authority than the token.
// If that is of the same cluster, which began it with a new epoch, its node stays who it
// is, and the log of the old epoch is put aside.
func (j Joining) succeed(ctx context.Context, own *pki.Credentials) (*Admitted, error) {
	other := core.Faultf(core.CodeBadInput, "%s belongs to the cluster %v, but the token is for another", j.Data, own.Identity.Cluster)
	if own.IsWorker() != j.Token.Worker && !pki.FoundedHere(j.Data) {
		return nil, other.WithHint("run hb leave here, or move %s away, and join again", j.Data)
	}
	running, err := j.running()
	if err != nil {
		return nil, err
	}
	a := j.again(own)
	a.Cluster = own.Identity.Cluster
	got, err := askAll(ctx, j, a)
	var f *core.Fault
	switch {
	case errors.Is(err, errForeign) && running:
		return nil, other.WithHint("if that cluster still exists, leave it first (hb leave); if it is gone, or was created here by mistake, stop the node (systemctl stop hb) and join again")
	case errors.Is(err, errForeign):
		return j.change(ctx, own, other)
	case isForgotten(err):
		return j.anew(ctx)
	case errors.As(err, &f) && (f.Code == core.CodeNoNode || f.Cause == core.CauseOtherCluster):
		other.Message += ", and no member of that one could be asked: " + f.Message
		return nil, other.WithHint("%s", f.Hint)
	case err != nil:
		return nil, err
	}
	return got, j.restart(ctx, got)
}

// change has a machine join another cluster than its own, if that one is nobody's loss:
// founded here, perhaps by mistake, it has no other member and was given no work.
func (j Joining) change(ctx context.Context, own *pki.Credentials, other *core.Fault) (*Admitted, error) {
	if !pki.FoundedHere(j.Data) {
		return nil, other.WithHint("leave the old cluster first (hb leave); if it is gone, move %s away; or choose another directory with --data", j.Data)
	}
	state, err := j.Look(j.Data)
	if err != nil {
		return nil, err
	}
	if what := worth(state); what != "" {
		return nil, other.WithHint("the old cluster has %s: to give them up, move %s away; or choose another directory with --data", what, j.Data)
	}
	return j.anew(ctx)
}

// worth names what would be lost with a cluster; empty if it is nothing.
func worth(s *ledger.State) string {
	switch {
	case len(s.Authority().AllAdmitted()) > 1:
		return "other members"
	case s.Records() > 0 || s.HasArchived():
		return "tasks"
	case len(s.Schedules()) > 0:
		return "schedules"
	}
	return ""
}

// anew has a machine join as a new node, and puts aside what it was before, once it
// is let in.
func (j Joining) anew(ctx context.Context) (*Admitted, error) {
	if err := j.Local.Pause(ctx); err != nil {
		return nil, err
	}
	if own, err := pki.Load(j.Data); err == nil && own.Identity.Node != j.self {
		return Join(ctx, j) // at boot, the node and hb join both try, and the other was faster
	}
	p, previous := plan{Name: j.Name, Cloned: j.NewMachine}, core.NodeID(0)
	if _, comesAndGoes, _ := pki.KeptToken(j.Data); comesAndGoes && !j.NewMachine {
		id, err := identityIn(j.Data)
		if err != nil {
			return nil, err
		}
		p.Tags, p.DroppedTags, previous = id.GetTags(), id.GetDroppedTags(), j.self
	}
	ask := func(reuse bool) (*Admitted, error) {
		keys, err := j.stage(p, reuse)
		if err != nil {
			return nil, err
		}
		a := j.application(keys, keys.Public().NodeID())
		a.Previous = previous
		return askAll(ctx, j, a)
	}
	got, err := ask(true)
	if isForgotten(err) { // the keys of an earlier attempt
		got, err = ask(false)
	}
	if err == nil {
		err = j.save(staging(j.Data), got)
	}
	if err != nil {
		return nil, err
	}
	got.Aside, err = Finish(j.Data)
	return got, err
}

// SetAside moves the log and the credentials of a data directory to new directories in it, and
// returns that of the credentials. If cloned is set, the history and the files of tasks are
// another machine's, and go with the credentials.
func SetAside(data string, cloned bool) (string, error) {
	st, _, err := store.OpenDir(data)
	if err != nil {
		return "", err
	}
	if err := st.SetAside(); err != nil {
		return "", err
	}
	aside, err := pki.SetAside(data)
	if err != nil || !cloned {
		return aside, err
	}
	for _, name := range []string{"history.db", "history.mark", "spool", "blobs", "work", "strength"} {
		from := filepath.Join(data, name)
		info, err := os.Lstat(from)
		if err != nil {
			continue
		}
		// What cannot be moved, like a mount point, does no harm: the node sweeps it in time.
		if info.Mode()&fs.ModeSymlink == 0 && os.Rename(from, filepath.Join(aside, name)) == nil && info.IsDir() {
			_ = os.Mkdir(from, info.Mode().Perm()) // for a runner process that is still there
		}
	}
	return aside, nil
}

func isBusy(err error) bool {
	var f *core.Fault
	return errors.As(err, &f) && f.Code == core.CodeBusy
}

// Again lets a machine join with the token that it has kept, after its node has ended because it
// was forgotten or stranded. Otherwise, or without such a token, it returns nil, nil. Unlike Join,
// it fails unless the cluster confirms that the machine is a member.
func Again(ctx context.Context, j Joining, ended error) (*Admitted, error) {
	if !MayJoinAgain(ended) {
		return nil, nil
	}
	token, kept, err := pki.KeptToken(j.Data)
	if err != nil || !kept {
		return nil, err
	}
	j.Token = token
	got, err := Join(ctx, j)
	if err == nil && got.Doubt != nil {
		return nil, got.Doubt
	}
	return got, err
}

// MayJoinAgain reports whether a node has ended for a reason that Again can cure.
func MayJoinAgain(ended error) bool {
	return isForgotten(ended) || errors.Is(ended, core.CauseError(core.CauseStranded))
}

// isForgotten reports whether a cluster refuses a machine because it was forgotten.
func isForgotten(err error) bool {
	return errors.Is(err, core.CauseError(core.CauseForgotten))
}
