package access

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/config"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/text/shellwords"
	"hb/core/wire"
	"hb/netutil"
)

// defaultGroup owns the socket if it exists. Any other configured group must exist.
const defaultGroup = "hb"

// Rights maps callers to what they may do. It trusts the user and groups that the kernel reports
// for a connection. The user database would only tell what the next login gets.
type Rights struct {
	owner        int               // the node's own user
	group        int               // of the socket; negative if there is none
	missingGroup string            // the socket's group, while it does not exist
	taskUID      func() int        // the default user of tasks; negative if there is none
	taskUsers    map[string]string // by the name of the task
	grants       []grant
	output       []grant // who may read the output of others' tasks
	outputForAll bool
	ownersOnly   bool
	asSubmitters bool // as in control.Caller
	log          func(warn bool, text string)
}

// grant gives a right to a user or to a group.
type grant struct {
	right control.Right
	id    int
	group bool
}

// NewRights resolves the names under [socket]. An unknown name is logged and gets no rights, so
// that a deleted user does not keep the node from starting.
func NewRights(o *Options, log func(bool, string)) (Rights, *core.Fault) {
	g := Rights{owner: os.Geteuid(), group: -1, taskUID: func() int { return -1 }, taskUsers: map[string]string{}, log: log, ownersOnly: o.Config.Socket.OwnersOnly}
	for name, task := range o.Config.Tasks { // in any order
		g.taskUsers[name] = task.User
	}
	if o.Dev {
		return g, nil
	}
	if g.owner == 0 {
		g.taskUID = taskUser()
		g.asSubmitters = o.Config.Node.RunAs != config.RunAsShared // the socket of a worker takes no tasks
	}
	if fault := g.findGroup(o.Config.Socket.Group); fault != nil {
		return g, fault
	}
	g.addGrants(control.Read, o.Config.Socket.Read)
	g.addGrants(control.Submit, o.Config.Socket.Submit)
	g.addGrants(control.Admin, o.Config.Socket.Admin)
	g.output = g.resolveList(control.Read, "output", o.Config.Socket.Output)
	g.outputForAll = slices.Contains(o.Config.Socket.Output, "*")
	return g, nil
}

func (r *Rights) addGrants(right control.Right, list []string) {
	r.grants = append(r.grants, r.resolveList(right, right.String(), list)...)
}

// resolveList returns the grants for a list in hb.toml.
func (r *Rights) resolveList(right control.Right, key string, list []string) (all []grant) {
	for _, who := range list {
		found, err := r.resolve(right, who)
		if err != nil {
			r.log(true, fmt.Sprintf("hb.toml, [socket] %s: %q gets no rights on this node: %v", key, who, err))
			continue
		}
		all = append(all, found...)
	}
	return all
}

// findGroup finds the socket's group, which the node must be able to give it.
func (r *Rights) findGroup(name string) *core.Fault {
	if name == "" {
		return nil
	}
	id, err := groupID(name)
	switch {
	case err == nil && r.owner != 0 && !ownGroup(id):
		err = errors.New("the user who runs the node is not in this group")
	case err == nil:
		r.group = id
		return nil
	}
	if name != defaultGroup {
		return core.Faultf(core.CodeConfig, "[socket] group = %q: %v", name, err).WithHint("with group = \"\" only root and the user who runs the node may use the socket")
	}
	if r.owner == 0 {
		r.missingGroup = name
		remedy := "to let other users in, create the group: groupadd --system " + shellwords.Quote(name)
		if errors.Is(err, linux.ErrNoAnswer) {
			remedy = "hb keeps trying"
		}
		r.log(false, fmt.Sprintf("only root may use this node's socket: %v; %s", err, remedy))
	}
	return nil
}

// groupCreated reports whether the missing group exists now.
func (r *Rights) groupCreated() bool {
	if r.missingGroup == "" {
		return false
	}
	_, err := groupID(r.missingGroup)
	return err == nil
}

// ownGroup reports whether this process may give files to a group.
func ownGroup(id int) bool {
	groups, err := os.Getgroups()
	return id == os.Getegid() || err == nil && slices.Contains(groups, id)
}

// resolve returns the grants for one entry: a user, @group, or * for the socket's group.
func (r *Rights) resolve(right control.Right, who string) ([]grant, error) {
	if who == "*" {
		if r.group < 0 {
			return nil, nil
		}
		return []grant{{right, r.group, true}}, nil
	}
	name, isGroup := strings.CutPrefix(who, "@")
	find := userID
	if isGroup {
		find = groupID
	}
	id, err := find(name)
	if err == nil && id == service.Nobody {
		err = errors.New("the kernel uses this ID for users that it cannot name")
	}
	return []grant{{right, id, isGroup}}, err
}

func userID(name string) (int, error) {
	if id, err := strconv.Atoi(name); err == nil {
		return id, nil
	}
	u, err := linux.FindUser(name)
	if err != nil {
		return 0, linux.LookupError("user", name, err)
	}
	return strconv.Atoi(u.Uid)
}

func groupID(name string) (int, error) {
	if id, err := strconv.Atoi(name); err == nil {
		return id, nil
	}
	g, err := linux.FindGroup(name)
	if err != nil {
		return 0, linux.LookupError("group", name, err)
	}
	return strconv.Atoi(g.Gid)
}

// taskUser returns a function that finds the user of tasks, who may be created while the node
// runs.
func taskUser() func() int {
	if id, err := userID(config.TaskUser); err == nil {
		return func() int { return id }
	}
	return func() int { // runs for each connection, so it skips the slow getent
		if u, found := linux.LocalUser(config.TaskUser); found {
			if id, err := strconv.Atoi(u.Uid); err == nil {
				return id
			}
		}
		return -1
	}
}

// of returns a peer's right. Root and the node's user are administrators. The user of tasks gets
// at most Read through a group: it is usually in the socket's group, and could otherwise start a
// task that is defined to run as root.
func (r *Rights) of(p netutil.Peer) control.Right {
	if p.UID == 0 || p.UID == r.owner {
		return control.Admin
	}
	right, most := control.Nothing, control.Admin
	if p.UID == r.taskUID() {
		most = control.Read
	}
	for _, g := range r.grants {
		switch {
		case !g.matches(p):
		case g.group:
			right = max(right, min(g.right, most))
		default:
			right = max(right, g.right)
		}
	}
	return right
}

// matches reports whether a grant is for a peer.
func (g grant) matches(p netutil.Peer) bool {
	if g.group {
		return p.GID == g.id || slices.Contains(p.Groups, g.id)
	}
	return p.UID == g.id
}

// runsAs reports whether a task runs as a user on this machine.
func (r *Rights) runsAs(uid int, spec *wire.Spec) bool {
	user, defined := r.taskUsers[spec.GetName()]
	switch {
	case spec.GetPlace() != nil, len(spec.GetArgv()) == 0 && !defined:
		return false
	case len(spec.GetArgv()) > 0 || user == "":
		return uid == r.taskUID()
	}
	return user == strconv.Itoa(uid) || user == linux.UserName(uid)
}
