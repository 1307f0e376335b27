package results

import (
	"fmt"
	"net/http"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/retention"
	"hb/core/taskfiles"
	"hb/core/tasks/runnerd"
)

// Options configures a Keeper.
type Options struct {
	DataDir string
	Keep    time.Duration                           // how long results are kept
	Replay  func(upTo uint64) (ledger.Moved, error) // see history.Tasks
	Damaged func(text string)                       // records damage to the history
	// LiveFences returns the attempts whose output must stay, and whether all are known yet.
	LiveFences func() ([]core.Fence, bool)
}

// A Keeper owns a member's history and outputs. It is safe for concurrent use.
type Keeper struct {
	env     service.Env
	dir     string
	db      *history.DB
	records *history.Tasks
	sweeper *retention.Sweeper
	peers   *taskfiles.Manager // set by Start, because the history opens before the network
}

// Open opens the history of a data directory.
func Open(env service.Env, o Options) *Keeper {
	k := &Keeper{env: env, dir: o.DataDir, db: history.Open(o.DataDir, func(text string) { env.Log(true, text) })}
	k.db.OnDamage(o.Damaged)
	k.records = history.NewTasks(k.db)
	k.records.Replay = o.Replay
	k.sweeper = retention.New(retention.Options{
		Disk: outputDisk{runnerd.OutputOf(k.dir), k.dir, o.LiveFences}, Records: k.records, Keep: o.Keep, Now: time.Now, Log: env.Log,
		View: func() (tasks.RetentionView, error) { return k.view(env.Context) },
	})
	return k
}

// Claim sets the owner of the history. Cluster is empty if it is not known yet.
func (k *Keeper) Claim(self core.NodeID, cluster []byte) {
	k.records.SetSelf(self)
	if err := k.db.Claim(cluster); err != nil {
		k.env.Log(true, fmt.Sprintf("this node cannot open its history: %v", err))
	}
}

// Start starts the goroutines, and adds the route for other members to mux. Printed signals new output.
func (k *Keeper) Start(peers *taskfiles.Manager, mux *http.ServeMux, printed <-chan struct{}) {
	k.peers = peers
	mux.HandleFunc("GET /history/{after}/{upTo}", k.serveExport)
	k.env.Go(k.maintain)
	go k.sweeper.Run(k.env.Context, printed) // not awaited, because the disk may hang
}

// Records returns the stored records of tasks.
func (k *Keeper) Records() *history.Tasks { return k.records }

// Events returns the stored events.
func (k *Keeper) Events() history.Events { return history.Events{DB: k.db} }

// Archive queues records that have left the ledger.
func (k *Keeper) Archive(f node.Archive) {
	if k.records.Add(ledger.Moved(f)); len(f.Deleted) > 0 {
		k.sweeper.Soon()
	}
}

// Recall reads records in the background, and sends them to the node.
func (k *Keeper) Recall(f node.Recall) { k.env.Go(func() { k.env.Tell(f.Read(k.records)) }) }

// MakeRoom evicts old results to free the given space.
func (k *Keeper) MakeRoom(bytes, inodes int64) error { return k.sweeper.MakeRoom(bytes, inodes) }
