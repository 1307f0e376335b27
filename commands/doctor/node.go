package doctor

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"hb/commands/doctor/judge"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/linux"
	"hb/core/problems/gather"
	"hb/netutil"
)

const (
	// nodeLimit is how long a node may take to say how it is, probeLimit all probes
	// together.
	nodeLimit  = 4 * time.Second
	probeLimit = 16 * time.Second
	// mostDoors is how many members are asked for their clocks.
	mostDoors = 8
	// mostProbed is of how many members it is tried whether they answer.
	mostProbed = 256
)

// askNode finds the node that runs here, and has it tell how it is.
func (g *gathering) askNode(ctx context.Context) {
	for _, path := range g.Sockets {
		s, pid, _ := tryPath(path)
		if pid > 0 {
			g.facts.Process = lookAtProcess(pid)
		}
		if s.State == "answers" || s.State == "denied" { // then the client says who would be let in
			s = g.askAt(ctx, s)
		}
		g.facts.Sockets = append(g.facts.Sockets, s)
		if s.State == "answers" || s.State == "hangs" {
			return
		}
	}
}

// Whose finds the first of some sockets behind which there is a node, and the user who
// runs that: as the kernel says, or, of a closed one, as its place does. Without a node
// the path is empty.
func Whose(sockets []string) (path string, uid int) {
	for _, path := range sockets {
		s, _, uid := tryPath(path)
		switch s.State {
		case "answers", "hangs":
			return path, uid
		case "denied":
			for _, at := range []string{path, filepath.Dir(path)} {
				if info, err := os.Stat(at); err == nil {
					return path, int(info.Sys().(*syscall.Stat_t).Uid)
				}
			}
		}
	}
	return "", -1
}

// ProcessAt is the process of the first node that is behind one of some sockets; 0:
// there is none.
func ProcessAt(sockets []string) int {
	for _, path := range sockets {
		if _, pid, _ := tryPath(path); pid > 0 {
			return pid
		}
	}
	return 0
}

// tryPath connects, and asks nothing.
func tryPath(path string) (s judge.Socket, pid, uid int) {
	s, uid = judge.Socket{Path: path, State: "other"}, -1
	conn, err := net.DialTimeout("unix", path, nodeLimit)
	switch {
	case err == nil:
		s.State = "answers"
		if peer, err := netutil.PeerOf(conn.(*net.UnixConn)); err == nil {
			pid, uid = peer.PID, peer.UID
		}
		conn.Close()
		return s, pid, uid
	case errors.Is(err, fs.ErrNotExist):
		s.State = "missing"
	case errors.Is(err, syscall.ECONNREFUSED):
		s.State = "stale"
	case errors.Is(err, fs.ErrPermission):
		s.State = "denied"
	case errors.Is(err, syscall.EAGAIN):
		s.State = "hangs"
	}
	s.Detail = linux.Errno(err).Error()
	return s, 0, uid
}

// askAt asks a node for its status and its members.
func (g *gathering) askAt(ctx context.Context, s judge.Socket) judge.Socket {
	ctx, cancel := context.WithTimeout(ctx, nodeLimit)
	defer cancel()
	cl := client.New(s.Path)
	n := &judge.Node{}
	list, err := gather.List(ctx, cl, gather.Quick)
	var f *core.Fault
	switch {
	case err == nil:
		n.Status, n.Problems, n.Consequences = list.Status, list.Problems, list.Consequences
		n.Members, _ = cl.Members(ctx) // without them less is known
	case errors.As(err, &f) && f.Code == core.CodeTimeout:
		s.State, s.Detail = "hangs", f.Message
		return s
	case errors.As(err, &f) && f.Code == core.CodeDenied:
		s.State, s.Detail, s.Hint = "denied", f.Message, f.Hint
		return s
	case errors.As(err, &f):
		n.Fault, n.Hint = f.Message, f.Hint
	default:
		n.Fault = err.Error()
	}
	g.facts.Node = n
	return s
}

// others are the members but this one that should answer.
func (g *gathering) others() (list []api.Member) {
	if g.facts.Node == nil || g.facts.Node.Members == nil {
		return nil
	}
	for _, m := range g.facts.Node.Members.Members {
		if !m.Self && m.Status != "left" && m.Status != "dead" {
			list = append(list, m)
		}
	}
	return list
}

// dead are the members that count as dead. One whose datagrams are lost runs all the same.
func (g *gathering) dead() (list []api.Member) {
	if g.facts.Node != nil && g.facts.Node.Members != nil {
		for _, m := range g.facts.Node.Members.Members {
			if !m.Self && m.Status == "dead" {
				list = append(list, m)
			}
		}
	}
	return list
}

// self is this node's own row.
func (g *gathering) self() (m api.Member, known bool) {
	if g.facts.Node != nil && g.facts.Node.Members != nil {
		for _, m := range g.facts.Node.Members.Members {
			if m.Self {
				return m, true
			}
		}
	}
	return m, false
}

// port is that on which the node hears, or would.
func (g *gathering) port() uint16 {
	text := ""
	if m, known := g.self(); known && m.Address != nil {
		text = *m.Address
	} else if len(g.Config.Node.Bind) > 0 {
		text = g.Config.Node.Bind[0]
	}
	at, _ := netip.ParseAddrPort(text)
	return at.Port()
}

// probeMembers has the node ask all others by UDP and TCP, and, where somebody does
// not answer by UDP and the direction is unknown, who hears whom.
func (g *gathering) probeMembers(ctx context.Context) {
	others := append(g.others(), Sample(g.dead(), mostDoors)...)
	if len(others) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	cl := client.New(g.socket())
	var ids []string
	for _, m := range Sample(others, mostProbed) {
		ids = append(ids, m.ID)
	}
	got, err := cl.Probe(ctx, ids)
	if err != nil {
		return
	}
	deaf := []string{}
	probes := map[string]api.Probe{}
	for _, p := range got.Results {
		probes[p.Target] = p
		if p.TCP.OK && !p.UDP.OK && !p.Heard && p.Out == nil {
			deaf = append(deaf, p.Target)
		}
	}
	g.facts.Node.Probes = probes
	if me, known := g.self(); known && len(deaf) > 0 {
		g.facts.Node.Mesh, _ = cl.ProbeMesh(ctx, append(deaf[:min(len(deaf), api.MaxMesh-1)], me.ID))
	}
}

// socket is where the node answered.
func (g *gathering) socket() string {
	for _, s := range g.facts.Sockets {
		if s.State == "answers" {
			return s.Path
		}
	}
	return ""
}
