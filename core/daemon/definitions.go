package daemon

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// definitions are what may be run here. Whatever other members or the log say,
// nothing else is.
type definitions struct {
	free   bool     // any command
	setuid bool     // all tasks run without no_new_privs
	into   []string // directories that hb copy may write to
	named  string   // whom tasks run as that name no user; empty: this process's own
	owner  string   // the name of the user who runs the node
	usual  account
	byName map[string]*definition
	has    []*wire.Amount // what there is here that tasks can need
	once   bool           // no task of the cluster is run a second time by itself
	reboot []string       // what reboots this machine; empty: nothing

	// submitters is nil unless commands run as their submitters. Unknown is what its unknown
	// returned when the users were last looked up.
	submitters *submitters
	unknown    []string
	ownersOnly bool          // as the socket has it; only told to the cluster
	keep       time.Duration // [output] keep if that is not the default; likewise
}

// definition is one task of the configuration.
type definition struct {
	*config.Task
	as account
}

// account is whom tasks run as.
type account struct {
	credential *wire.RunnerUser // nil: this process's own user
	env        []string         // what the environment says of the user
	bad        error            // why nothing can run as this user, behind a member's name
	// pending, unless nil, says that the user is still being looked up. It waits for the account.
	pending func() account
}

// openDefinitions looks up the users of all tasks. One that is not there keeps
// its tasks from running, and not the node.
func openDefinitions(o *Options, log func(bool, string)) definitions {
	d := definitions{
		free: o.Config.Node.AllowExec || o.Dev, into: o.Config.Copy.Into, byName: map[string]*definition{}, has: hasOf(&o.Config),
		once: o.Config.Node.RunOnce, reboot: o.Config.Node.Reboot, setuid: o.Config.Node.AllowSetuid,
		owner: linux.UserName(os.Geteuid()), ownersOnly: o.Config.Socket.OwnersOnly,
	}
	if o.Config.Output.Keep != ledger.DefaultKeep {
		d.keep = o.Config.Output.Keep
	}
	if !o.Dev && os.Geteuid() == 0 {
		d.named = config.TaskUser
	}
	if d.free && o.Config.Node.RunAs == config.RunAsSubmitter {
		d.submitters = newSubmitters(log)
	}
	for name, task := range o.Config.Tasks { // each on its own
		d.byName[name] = &definition{Task: task}
	}
	d = d.lookedUp()
	for _, u := range d.offer().Unable {
		log(true, "this node "+status.UnableText(u))
	}
	return d
}

// lookedUp are the same definitions, with users as they are found now.
func (d *definitions) lookedUp() definitions {
	now := *d
	now.usual, now.byName = ownAccount(), map[string]*definition{}
	if d.named != "" {
		now.usual = accountOf(d.named)
	}
	if d.submitters != nil {
		now.unknown = d.submitters.unknown()
	}
	accounts := map[string]account{"": now.usual}
	for name, def := range d.byName { // each on its own
		as, found := accounts[def.User]
		if !found {
			as = accountOf(def.User)
			accounts[def.User] = as
		}
		now.byName[name] = &definition{Task: def.Task, as: as}
	}
	return now
}

// ownAccount is the user of this process.
func ownAccount() account { return account{env: userVariables()} }

// accountOf finds a user by name or number.
func accountOf(name string) account {
	u, err := linux.FindUser(name)
	if err != nil {
		return account{bad: fmt.Errorf("has no user %s: useradd --system %s", name, name)}
	}
	if u.Uid == strconv.Itoa(os.Geteuid()) {
		return account{env: variablesOf(u)}
	}
	if os.Geteuid() != 0 {
		return account{bad: fmt.Errorf("cannot run tasks as %s: root does not run its node", name)}
	}
	groups, err := linux.GroupsOf(u)
	if err != nil {
		return account{bad: fmt.Errorf("cannot find the groups of the user %s: %w", name, err)}
	}
	ids := make([]uint32, 0, len(groups)+2)
	for _, word := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(word, 10, 32)
		if err != nil {
			return account{bad: fmt.Errorf("has a user %s without a number: %q", name, word)}
		}
		ids = append(ids, uint32(id))
	}
	return account{
		credential: &wire.RunnerUser{Uid: ids[0], Gid: ids[1], Groups: ids[2:]},
		env:        variablesOf(u),
	}
}

// trouble is bad, as a sentence.
func (a account) trouble() error {
	if a.bad == nil {
		return nil
	}
	return fmt.Errorf("this member %w", a.bad)
}

// enter goes to a directory whose name is not UTF-8, which an order to a runner process
// cannot have, and runs the command there.
const enter = `cd -- "$1" && shift || exit 126; exec "$@"`

// complete adds to an order what is to be executed for the spec of its grant, as
// whom and within which limits; or it says why that is not run here.
func (d *definitions) complete(e *wire.RunnerExec, spec *wire.Spec) (account, error) {
	if p := spec.GetPlace(); p != nil {
		below, err := d.below(p)
		e.Argv = raw(runnerd.PlaceCommand(p, below))
		return ownAccount(), err
	}
	if spec.GetTurns().GetReboot() {
		return d.rebooting(e)
	}
	e.AllowSetuid = d.setuid
	if len(spec.GetArgv()) > 0 {
		if !d.free {
			return account{}, errors.New("this member runs only the tasks that its hb.toml defines: allow_exec is false there")
		}
		as := d.usual
		if d.submitters != nil {
			as = d.submitters.account(spec.By, d.usual)
		}
		e.Argv, e.Cwd, e.Stdin, e.User = raw(spec.Argv), spec.Cwd, spec.Stdin, as.credential
		if !utf8.ValidString(spec.Cwd) {
			e.Argv, e.Cwd = raw(append([]string{"/bin/sh", "-c", enter, "sh", spec.Cwd}, spec.Argv...)), ""
		}
		return as, as.trouble()
	}
	def := d.byName[spec.GetName()]
	if def == nil {
		return account{}, fmt.Errorf("this member's hb.toml defines no task %q", spec.GetName())
	}
	if err := def.checkSubmitter(spec, d.owner); err != nil {
		return account{}, err
	}
	if why := def.excess(spec); why != "" {
		return account{}, fmt.Errorf("this member's task %s takes no %s", spec.Name, why)
	}
	e.Argv, e.Stdin, e.User = raw(slices.Concat(def.Command, spec.Args)), spec.Stdin, def.as.credential
	e.KeepChildren, e.AllowSetuid = def.KeepChildren, d.setuid || def.AllowSetuid
	if limit := int64(def.TimeLimit); limit > 0 && (e.LimitNanos == 0 || limit < e.LimitNanos) {
		e.LimitNanos = limit
	}
	limits := &wire.RunnerLimits{MemoryBytes: def.MemoryBytes(), CpuPercent: uint32(def.CPU), Processes: uint32(def.Processes), Files: uint32(def.Files)}
	if limits.MemoryBytes > 0 || limits.CpuPercent > 0 || limits.Processes > 0 || limits.Files > 0 {
		e.Limits = limits
	}
	as := def.as
	as.env = slices.Clone(as.env)
	for _, kv := range def.Env {
		name, _, _ := strings.Cut(kv, "=")
		as.env = set(as.env, name, kv)
	}
	return as, as.trouble()
}

// secretsOf are the keys of the secrets that the task of a spec asks for.
func (d *definitions) secretsOf(spec *wire.Spec) []string {
	def := d.byName[spec.GetName()]
	if def == nil || len(spec.GetArgv()) > 0 || spec.GetPlace() != nil || spec.GetTurns().GetReboot() {
		return nil
	}
	return def.Secrets
}

// below finds the directory below which files may be put where a task wants them.
func (d *definitions) below(p *wire.Place) (string, error) {
	for _, dir := range d.into {
		if at, err := filepath.Rel(dir, p.To); err == nil && filepath.IsLocal(at) {
			return dir, nil
		}
	}
	if p.Admin && d.free {
		return "/", nil
	}
	return "", fmt.Errorf("this member lets nobody copy files to %s: into, under [copy] in its hb.toml, lists the directories that are allowed", p.To)
}

// checkSubmitter returns an error if the submitter of a task may not start it, or not with
// files. The log checks the same, but only from feature level 6. The user who runs the node is
// an administrator.
func (d *definition) checkSubmitter(spec *wire.Spec, owner string) error {
	switch {
	case ledger.ByAdmin(spec) || spec.By == owner && owner != "":
	case !ledger.MayStart(spec, d.Who):
		return fmt.Errorf("who, under [tasks.%s] in this member's hb.toml, does not list the submitter", spec.Name)
	case len(spec.GetFiles().GetId()) > 0 && d.Args && !d.OpenToFiles():
		return fmt.Errorf("this member's task %s takes files only from administrators: accept_files = true in its hb.toml would allow them", spec.Name)
	}
	return nil
}

// excess is what a spec brings along that a definition does not take. Variables
// could make any program run another (LD_PRELOAD), so none are taken.
func (d *definition) excess(spec *wire.Spec) string {
	switch {
	case len(spec.Args) > 0 && !d.Args:
		return "arguments"
	case (len(spec.Stdin) > 0 || len(spec.GetInput().GetId()) > 0) && !d.Args:
		return "standard input"
	case len(spec.GetFiles().GetId()) > 0 && !d.Args && !d.AcceptFiles:
		return "files"
	case spec.Cwd != "":
		return "directory"
	case slices.ContainsFunc(spec.Env, foreign):
		return "variables"
	}
	return ""
}

// foreign says whether a variable is not one that hb itself tells a task.
// HB_SOCKET, say, would lead hb itself astray.
func foreign(kv string) bool {
	name, _, _ := strings.Cut(kv, "=")
	return !ledger.TellsWhy(name)
}

// offer is what the cluster is told: what runs here, and what would and cannot.
func (d *definitions) offer() *wire.Offer {
	o := &wire.Offer{Free: d.free && d.usual.bad == nil, Has: d.has, RunOnce: d.once, Reboots: len(d.reboot) > 0, OwnersOnly: d.ownersOnly, UnknownUsers: d.unknown}
	o.KeepNanos = int64(d.keep)
	unable := map[string]*wire.Unable{} // by why
	cannot := func(bad error) *wire.Unable {
		u := unable[bad.Error()]
		if u == nil {
			u = &wire.Unable{Why: bad.Error()}
			unable[u.Why] = u
			o.Unable = append(o.Unable, u)
		}
		return u
	}
	if d.free && d.usual.bad != nil {
		cannot(d.usual.bad).Free = true
	}
	for _, name := range slices.Sorted(maps.Keys(d.byName)) {
		def := d.byName[name]
		need, bad := def.Need.List(), def.as.bad
		if lacks := ledger.Lacks(&wire.Spec{Need: need}, o); bad == nil && lacks != "" {
			bad = errors.New(lacks)
		}
		if bad != nil {
			u := cannot(bad)
			u.Tasks = append(u.Tasks, name)
			continue
		}
		o.Tasks = append(o.Tasks, def.Definition(name, def.digest()))
	}
	return o
}

// digest tells definitions apart that are not the same on all members.
func (d *definition) digest() uint64 {
	said := fmt.Appendf(nil, "%q %v %q %v %v %d %d %d %d", d.Command, d.Args, d.User, d.Idempotent, d.TimeLimit, d.MemoryBytes(), d.CPU, d.Processes, d.Files)
	if d.KeepChildren { // members of an older hb have the same digest for what they can say
		said = append(said, " keep_children"...)
	}
	if d.AllowSetuid {
		said = append(said, " allow_setuid"...)
	}
	if len(d.Need) > 0 {
		said = fmt.Appendf(said, " %q", d.Need)
	}
	if len(d.Secrets) > 0 {
		said = fmt.Appendf(said, " secrets %q", d.Secrets)
	}
	for _, kv := range d.Env { // not the values, which could be guessed from the digest
		name, _, _ := strings.Cut(kv, "=")
		said = fmt.Appendf(said, " env %q", name)
	}
	if d.AcceptFilesSet || len(d.Who) > 0 {
		said = fmt.Appendf(said, " files %v who %q", d.OpenToFiles(), d.Who)
	}
	sum := sha256.Sum256(said)
	return binary.BigEndian.Uint64(sum[:])
}

// exec starts an attempt, if this node runs such.
func (t *executor) exec(o *wire.ToRunner_Exec, grant *wire.Grant) {
	spec := t.files.FillLine(core.Fence(o.Exec.Fence), wire.PlainSpec(grant.Spec))
	as, err := t.may.complete(o.Exec, spec)
	if as.pending != nil || errors.Is(err, errNoSubmitter) && spec.On == "" && !spec.All {
		t.giveBack(o.Exec.Fence, as)
		return
	}
	if err != nil {
		t.refuse(o.Exec.Fence, err)
		return
	}
	env := environment(grant, spec.GetEnv(), as.env, t.name, t.id)
	for _, kv := range o.Exec.Env { // what core/tasks/runner adds
		key, _, _ := strings.Cut(string(kv), "=")
		env = set(env, key, string(kv))
	}
	if keys := t.may.secretsOf(spec); len(keys) > 0 {
		dir, fault := t.secrets.give(core.Fence(o.Exec.Fence), keys, o.Exec.User)
		if fault != nil {
			t.withoutSecrets(o.Exec.Fence, fault)
			return
		}
		env = append(env, credentialsVariable+"="+dir)
	}
	keepWithin(o.Exec, grant.Has)
	t.files.SetPaths(o.Exec, spec)
	o.Exec.NoTruncate = spec.GetNoTruncate()
	t.live.note(core.Fence(o.Exec.Fence), 0)
	o.Exec.Env = raw(env)
	t.session.send(o)
}

// withoutSecrets says that an attempt does not begin, for a secret cannot be had: it ends, or is
// given back where that is a matter of a moment.
func (t *executor) withoutSecrets(fence uint64, why *core.Fault) {
	if why.Code == core.CodeBusy {
		t.spawn(func() { t.tell(node.RunnerAnswer{Body: &wire.FromRunner_Unbegun{Unbegun: fence}}) })
		return
	}
	t.refuse(fence, why)
}

// refuse ends an attempt that cannot begin here.
func (t *executor) refuse(fence uint64, why error) {
	at := time.Now().UnixNano()
	result := &wire.Result{Exit: int32(core.CodeNotExec), Error: why.Error(), StartedNanos: at, EndedNanos: at}
	t.spawn(func() { t.tell(ended(fence, result)) })
}

// ended is what the runner process would say of an attempt that it never sees.
func ended(fence uint64, r *wire.Result) node.Event {
	return node.RunnerAnswer{Body: &wire.FromRunner_Ended{Ended: &wire.Done{Fence: fence, Result: r}}}
}
