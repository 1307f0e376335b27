package policy

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/linux"
	"hb/core/node/status"
	"hb/core/tasks/runnerlink"
	"hb/core/tasks/supervise"
	"hb/core/wire"
)

// Options configures a Policy.
type Options struct {
	Config config.Config
	Dev    bool           // any command may run, as the node's user
	Worker bool           // the node is no member
	Has    []*wire.Amount // what tasks can reserve
	// Boot and Kernel are as in wire.Offer.
	Boot   uint64
	Kernel string
	// TellSocket gives tasks the node's socket in HB_SOCKET, because hb would not find it.
	TellSocket bool
}

// Policy says what may run on this member, whatever the log or other members say. It does not
// change; a reload makes a new one.
type Policy struct {
	allowExec      bool     // any command
	setuid         bool     // all tasks run without no_new_privs
	copyDirs       []string // directories that hb copy may write to
	defaultUser    string   // of tasks that name none; empty means the node's user
	owner          string   // the name of the user who runs the node
	defaultAccount Account
	own            Account // of the node itself
	byName         map[string]*definition
	has            []*wire.Amount // what tasks can reserve
	once           bool           // no task of the cluster is run a second time by itself
	reboot         []string       // what reboots this machine; empty: nothing

	maxGrace time.Duration // of commands
	chosen   *chosenUsers
	logins   *chosenUsers // for hb exec
	boot     uint64
	kernel   string
	socket   string // for HB_SOCKET; may be empty

	// submitters is nil unless commands run as their submitters.
	submitters   *submitters
	unknownUsers []string
	ownersOnly   bool          // as the socket has it; only told to the cluster
	keep         time.Duration // [output] keep if that is not the default; likewise
}

// definition is one task of the configuration.
type definition struct {
	*config.Task
	as Account
}

// New returns the policy of a configuration. A missing user disables that user's tasks, and is
// logged.
func New(o *Options, log func(bool, string)) Policy {
	d := Policy{
		allowExec: o.Config.Node.AllowExec || o.Dev, copyDirs: o.Config.Copy.Into, byName: map[string]*definition{}, has: o.Has,
		once: o.Config.Node.RunOnce, reboot: o.Config.Node.Reboot, setuid: o.Config.Node.AllowSetuid,
		owner: linux.UserName(os.Geteuid()), ownersOnly: o.Config.Socket.OwnersOnly, maxGrace: o.Config.Node.MaxGrace,
		chosen: newChosenUsers(), logins: newLogins(), boot: o.Boot, kernel: o.Kernel,
	}
	if o.Config.Output.Keep != ledger.DefaultKeep {
		d.keep = o.Config.Output.Keep
	}
	if o.TellSocket {
		d.socket = o.Config.Node.Socket
	}
	if !o.Dev && os.Geteuid() == 0 {
		d.defaultUser = config.TaskUser
	}
	runAs := cmp.Or(o.Config.Node.RunAs, config.DefaultRunAs(d.defaultUser != "" && !o.Worker))
	if d.allowExec && runAs == config.RunAsSubmitter {
		d.submitters = newSubmitters(o.Config.Socket.Group, log)
	}
	for name, task := range o.Config.Tasks { // in any order
		d.byName[name] = &definition{Task: task}
	}
	d = d.Refreshed()
	for _, u := range d.Offer().Unable {
		log(true, "this node "+status.UnableText(u))
	}
	return d
}

// Refreshed returns a copy of the policy with all users looked up again.
func (p *Policy) Refreshed() Policy {
	now := *p
	now.own = ownAccount(p.own)
	now.defaultAccount, now.byName = now.own, map[string]*definition{}
	if p.socket != "" {
		now.defaultAccount.Env = append(now.defaultAccount.Env, "HB_SOCKET="+p.socket)
	}
	known := map[string]Account{p.defaultUser: p.defaultAccount}
	for _, def := range p.byName { // in any order
		known[def.User] = def.as
	}
	delete(known, "")
	accounts := lookUpAccounts(known)
	if p.defaultUser != "" {
		now.defaultAccount = accounts[p.defaultUser]
	}
	accounts[""] = now.defaultAccount
	if p.submitters != nil {
		now.unknownUsers = p.submitters.unknown()
	}
	for name, def := range p.byName { // in any order
		now.byName[name] = &definition{Task: def.Task, as: accounts[def.User]}
	}
	return now
}

// Apply fills in the command, user and limits of e for a spec, or returns why the spec may not run
// here.
func (p *Policy) Apply(task core.TaskID, e *wire.RunnerExec, spec *wire.Spec) (Account, error) {
	if spec.GetUser() != "" || spec.GetExec() {
		err := checkUser(spec)
		if err != nil {
			return Account{}, err
		}
	}
	if err := checkFields(spec); err != nil {
		return Account{}, err
	}
	e.Detached = spec.Exec
	switch kindOf(spec) {
	case copyKind:
		return p.applyCopy(e, spec)
	case rebootKind:
		return p.applyReboot(e)
	}
	e.AllowSetuid = p.setuid
	if len(spec.GetArgv()) > 0 {
		if !p.allowExec {
			return Account{}, errors.New("this member runs only the tasks that its hb.toml defines: allow_exec is false there")
		}
		as := p.defaultAccount
		switch {
		case spec.Exec:
			as = p.applyLogin(task, e, spec)
		case spec.User != "":
			as = p.chosen.account(lookUpKey{user: spec.User})
		case p.submitters != nil:
			as = p.submitters.account(spec.By, p.defaultAccount)
		}
		e.Argv, e.Cwd, e.Stdin, e.User = ByteSlices(spec.Argv), spec.Cwd, spec.Stdin, as.User
		e.HasUmask, e.Umask = spec.Here, spec.Umask
		e.Signal = int32(unix.SignalNum("SIG" + spec.Signal))
		limitGrace(e, spec, p.maxGrace, "max_grace under [node]")
		if !utf8.ValidString(spec.Cwd) {
			e.Cwd, e.RawCwd = "", []byte(spec.Cwd)
		}
		return as, as.memberError()
	}
	def := p.byName[spec.GetName()]
	if def == nil {
		return Account{}, fmt.Errorf("this member's hb.toml defines no task %q", spec.GetName())
	}
	if err := def.checkSubmitter(spec, p.owner); err != nil {
		return Account{}, err
	}
	if why := def.rejectedInput(spec); why != "" {
		return Account{}, fmt.Errorf("this member's task %s takes no %s", spec.Name, why)
	}
	e.Argv, e.Stdin, e.User = ByteSlices(slices.Concat(def.Command, spec.Args)), spec.Stdin, def.as.User
	e.KeepChildren, e.AllowSetuid = def.KeepChildren, p.setuid || def.AllowSetuid
	e.GraceNanos = int64(def.Grace)
	limitGrace(e, spec, cmp.Or(def.Grace, supervise.KillAfter), "grace under [tasks."+spec.Name+"]")
	if limit := int64(def.TimeLimit); limit > 0 && (e.LimitNanos == 0 || limit < e.LimitNanos) {
		e.LimitNanos = limit
	}
	limits := &wire.RunnerLimits{MemoryBytes: def.MemoryBytes(), CpuPercent: uint32(def.CPU), Processes: uint32(def.Processes), Files: uint32(def.Files)}
	if limits.MemoryBytes > 0 || limits.CpuPercent > 0 || limits.Processes > 0 || limits.Files > 0 {
		e.Limits = limits
	}
	as := def.as
	as.Env = slices.Clone(as.Env)
	for _, kv := range def.Env {
		name, _, _ := strings.Cut(kv, "=")
		as.Env = SetVariable(as.Env, name, kv)
	}
	return as, as.memberError()
}

// limitGrace gives e the grace period of a spec, if it has one, up to the limit that key sets.
func limitGrace(e *wire.RunnerExec, spec *wire.Spec, limit time.Duration, key string) {
	if spec.GraceNanos > 0 {
		e.GraceNanos = min(spec.GraceNanos, int64(limit))
	}
	if spec.GraceNanos > int64(limit) {
		e.Warning = fmt.Sprintf("--grace was limited to %s, by %s in the member's hb.toml", core.FormatDuration(limit), key)
	}
}

// Secrets returns the keys of the secrets that a spec's definition asks for.
func (p *Policy) Secrets(spec *wire.Spec) []string {
	def := p.byName[spec.GetName()]
	if def == nil || kindOf(spec) != namedKind {
		return nil
	}
	return def.Secrets
}

// applyCopy sets e to move the files of an attempt's directory to their destination.
func (p *Policy) applyCopy(e *wire.RunnerExec, spec *wire.Spec) (Account, error) {
	below, err := p.copyRoot(spec.Place)
	if err != nil {
		return Account{}, err
	}
	if spec.Files == nil { // the attempt would have no directory, and take the files of another
		return Account{}, errors.New("this copy has no files")
	}
	if slices.ContainsFunc(spec.Env, isUserVariable) {
		e.Warning = "a copy takes no variables, so they were ignored"
	}
	e.Argv = ByteSlices(runnerlink.PlaceCommand(spec.Place, below))
	return p.own, nil
}

// copyRoot returns the allowed directory that contains the destination of a copy.
func (p *Policy) copyRoot(place *wire.Place) (string, error) {
	for _, dir := range p.copyDirs {
		if at, err := filepath.Rel(dir, place.To); err == nil && filepath.IsLocal(at) {
			return dir, nil
		}
	}
	if place.Admin && p.allowExec {
		return "/", nil
	}
	return "", fmt.Errorf("this member lets nobody copy files to %s. To allow that, add the directory to copy.into in its hb.toml", place.To)
}

// checkSubmitter returns an error if the submitter of a task may not start it, or not with
// files. The log checks the same, but only from feature level 6. The user who runs the node is
// an administrator.
func (d *definition) checkSubmitter(spec *wire.Spec, owner string) error {
	switch {
	case ledger.ByAdmin(spec) || spec.By == owner && owner != "":
	case !ledger.MayStart(spec, d.Who):
		return fmt.Errorf("who, under [tasks.%s] in this member's hb.toml, does not list the submitter", spec.Name)
	case ledger.GetsFiles(spec) && d.Args && !d.OpenToFiles():
		return fmt.Errorf("this member's task %s takes files only from administrators: accept_files = true in its hb.toml would allow them", spec.Name)
	}
	return nil
}

// rejectedInput names a part of the spec that the definition does not accept, or returns "".
func (d *definition) rejectedInput(spec *wire.Spec) string {
	switch {
	case len(spec.Args) > 0 && !d.Args:
		return "arguments"
	case (len(spec.Stdin) > 0 || len(spec.GetInput().GetId()) > 0) && !d.Args:
		return "standard input"
	case ledger.GetsFiles(spec) && !d.Args && !d.AcceptFiles:
		return "files"
	}
	return ""
}

// Offer returns what this member can run, and why it cannot run the rest.
func (p *Policy) Offer() *wire.Offer {
	o := &wire.Offer{Free: p.allowExec && p.defaultAccount.Err == nil, Has: p.has, RunOnce: p.once, Reboots: len(p.reboot) > 0, OwnersOnly: p.ownersOnly, UnknownUsers: p.unknownUsers}
	o.KeepNanos, o.MaxGraceNanos = int64(p.keep), int64(p.maxGrace)
	o.Boot, o.Kernel = p.boot, p.kernel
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
	if p.allowExec && p.defaultAccount.Err != nil {
		cannot(p.defaultAccount.Err).Free = true
	}
	for _, name := range slices.Sorted(maps.Keys(p.byName)) {
		def := p.byName[name]
		need, bad := def.Need.List(), def.as.Err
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
	p.publishLimits(o)
	return o
}

// publishLimits adds to an offer the limits on memory and CPU of as many tasks as it has room for.
// They only inform submitters, and the cluster would refuse all of an offer that is too large.
func (p *Policy) publishLimits(o *wire.Offer) {
	const margin = 64 // for what the node adds, and the limits of one task
	room := ledger.MaxOfferBytes - margin - proto.Size(o)
	for _, d := range o.Tasks {
		if room < 0 {
			return
		}
		before := proto.Size(d)
		def := p.byName[d.Name]
		d.MemoryBytes, d.CpuPercent = uint64(def.MemoryBytes()), uint32(def.CPU)
		room -= proto.Size(d) - before + 1 // its length may need another byte
	}
}

// digest returns a hash by which members compare their definitions.
func (d *definition) digest() uint64 {
	said := fmt.Appendf(nil, "%q %v %q %v %v %d %d %d %d", d.Command, d.Args, d.User, d.Idempotent, d.TimeLimit, d.MemoryBytes(), d.CPU, d.Processes, d.Files)
	if d.KeepChildren { // members of an older hb have the same digest for what they can say
		said = append(said, " keep_children"...)
	}
	if d.AllowSetuid {
		said = append(said, " allow_setuid"...)
	}
	if d.Grace > 0 {
		said = fmt.Appendf(said, " grace %v", d.Grace)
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

// LimitToShares lowers the limits of e to the memory and processors that were granted.
func LimitToShares(e *wire.RunnerExec, shares []*wire.Share) {
	for _, has := range shares {
		if has.Name != wire.Memory && has.Name != wire.Processors {
			continue
		}
		if e.Limits == nil {
			e.Limits = &wire.RunnerLimits{}
		}
		switch l := e.Limits; has.Name {
		case wire.Memory:
			if l.MemoryBytes == 0 || uint64(l.MemoryBytes) > has.Amount {
				l.MemoryBytes = int64(has.Amount)
			}
		case wire.Processors:
			if percent := uint32(has.Amount / 10); l.CpuPercent == 0 || l.CpuPercent > percent {
				l.CpuPercent = percent
			}
		}
	}
}

// rebootScript keeps the attempt running after the reboot command has returned, until the machine
// goes down or the time limit ends it.
const rebootScript = `"$@" && exec sleep 31536000`

// applyReboot sets e to run the configured reboot command.
func (p *Policy) applyReboot(e *wire.RunnerExec) (Account, error) {
	if len(p.reboot) == 0 {
		return Account{}, errors.New("hb must not reboot this member: reboot, under [node] in its hb.toml, names no command")
	}
	e.Argv = ByteSlices(append([]string{"/bin/sh", "-c", rebootScript, "reboot"}, p.reboot...))
	return p.own, nil
}
