package daemon

import (
	"io"
	"net/netip"
	"os"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/linux"
	"hb/core/tasks/supervise"
)

// Options says where and as what a node runs.
type Options struct {
	// Version is the program's.
	Version string
	// Config is what hb.toml and the flags say. It names a data directory and a socket;
	// what else is empty has the meaning that hb.toml(5) gives it. Under Dev nobody but
	// this process's user gets into the socket, and any command may be run.
	Config config.Config
	// Dev runs without credentials, and therefore on loopback only.
	Dev bool
	// Ephemeral makes a worker leave its cluster when it stops, and stop when it has long had no
	// leader. As under Dev, it runs any command as this process's user, who alone may use the socket.
	Ephemeral bool
	// IdleExit is how long a worker may have no work before it stops; 0 means for ever.
	IdleExit time.Duration
	// Stopped, if not nil, is called when the node has stopped, with the number of attempts whose
	// results are only on this worker.
	Stopped func(onlyHere int)
	// Found founds a cluster if the data directory belongs to none yet.
	Found bool
	// Linger is how long tasks go on when the daemon is gone without having
	// ended them; then they are ended by the runner process. Negative: not at
	// all. Default: a minute under Dev, else for ever.
	Linger time.Duration
	// Nothing says that tasks end well as soon as they begin, and that nothing is
	// run: to measure what is around them.
	Nothing bool
	// Log gets the operator's lines; nil drops them.
	Log io.Writer
	// Ready is called once, when the socket answers; nil is allowed.
	Ready func(Info)
	// Notify is the service manager, who is told how the node fares; nil: there
	// is none.
	Notify *linux.Notifier
	// Reload is how the configuration is read again; nil: it never is.
	Reload *Reload
}

// Reload reads the configuration again while the node runs.
type Reload struct {
	// Wishes brings a value whenever that is to be done.
	Wishes <-chan os.Signal
	// Read gives what is configured now, of which the node takes over what it can, and
	// what to tell the operator of it. With an error everything stays as it was, and the
	// report may list further errors.
	Read func() (*config.Config, api.Reloaded, error)
	// Watch finds changes that have not been read yet. It may be nil.
	Watch *config.Watch
}

// Info says how a running node can be reached.
type Info struct {
	// Socket is the path of the local API, Addr the advertised address.
	Socket string
	Addr   netip.AddrPort
	// Node is the node's identity; Name its label.
	Node core.NodeID
	Name string
	// Cluster is zero while the node belongs to none.
	Cluster core.ClusterID
	DataDir string
}

// lingering is how long tasks go on without this daemon, unless the options say.
func lingering(o *Options) time.Duration {
	switch {
	case o.Linger < 0:
		return 0
	case o.Linger > 0:
		return o.Linger
	case o.Dev:
		return devLinger
	}
	return supervise.Forever
}

// devLinger is enough to start a node again by hand, and does not leave a test's
// tasks behind for long.
const devLinger = time.Minute
