package results

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/daemon/retention"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/space"
	"hb/core/files/spares"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
)

// Options configures a Keeper.
type Options struct {
	DataDir string
	Worker  bool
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
	worker  bool
	live    func() ([]core.Fence, bool)
	copies  Copies // nil until SetCopies
	db      *history.DB
	records *history.Tasks
	sweeper *retention.Sweeper
	peers   *taskfiles.Manager // set by Start, because the history opens before the network
	evicted atomic.Int64       // when records were last evicted for their quota, in Unix nanoseconds
}

// Open opens the history of a data directory.
func Open(env service.Env, o Options) *Keeper {
	k := &Keeper{env: env, dir: o.DataDir, worker: o.Worker, live: o.LiveFences, db: history.Open(o.DataDir, func(text string) { env.Log(true, text) })}
	k.db.OnDamage(o.Damaged)
	k.records = history.NewTasks(k.db)
	k.records.Replay = o.Replay
	k.records.OverQuota = k.overQuota
	k.records.Reclaimed = k.reportEviction
	disk := outputDisk{stored.In(k.dir), k.dir, o.LiveFences, nil}
	k.sweeper = retention.New(retention.Options{
		Disk: disk, Work: workDisk{disk}, Records: k.records, Keep: o.Keep, Now: time.Now, Log: env.Log,
		View:        func() (tasks.RetentionView, error) { return k.view(env.Context) },
		ClearSpares: k.clearSpares,
	})
	return k
}

// clearSpares deletes the copies of sent files that wait for the next element, and reports whether there were any.
func (k *Keeper) clearSpares() bool { return spares.Clear(workdir.SparesDir(k.dir)) }

// Claim sets the owner of the history. Cluster is empty if it is not known yet.
func (k *Keeper) Claim(self core.NodeID, cluster []byte) {
	k.records.SetSelf(self)
	if err := k.db.Claim(cluster); err != nil {
		k.env.Log(true, fmt.Sprintf("this node cannot open its history: %v", err))
	}
}

// SetCopies adds the copies of results to what the Keeper deletes. It must be called before Start.
func (k *Keeper) SetCopies(c Copies) {
	k.copies = c
	disk := outputDisk{stored.In(k.dir), k.dir, k.live, c}
	k.sweeper.Disk = disk
	k.sweeper.Work = workDisk{disk}
	k.sweeper.Replicas = c
	k.records.SetCopies(c)
}

// Start starts the goroutines, and adds the routes for other members to mux. Printed signals new output.
func (k *Keeper) Start(peers *taskfiles.Manager, mux *http.ServeMux, printed <-chan struct{}) {
	k.peers = peers
	mux.HandleFunc("GET /history/{after}/{upTo}", k.serveExport)
	if k.worker {
		mux.HandleFunc("DELETE /outputs", k.serveDelete)
	}
	k.env.Go(k.maintain)
	go k.sweeper.Run(k.env.Context, printed) // not awaited, because the disk may hang
}

// Records returns the stored records of tasks.
func (k *Keeper) Records() *history.Tasks { return k.records }

// Events returns the stored events.
func (k *Keeper) Events() history.Events { return history.Events{DB: k.db} }

// Archive queues records that have left the ledger.
func (k *Keeper) Archive(f node.Archive) {
	k.records.Add(ledger.Moved(f))
	if len(f.Deleted) > 0 {
		k.sweeper.Soon()
		k.env.Go(func() { k.clearSpares() })
	}
}

// Recall reads records in the background, and sends them to the node.
func (k *Keeper) Recall(f node.Recall) { k.env.Go(func() { k.env.Tell(f.Read(k.records)) }) }

// MakeRoom evicts old results to free the given space on the disk that holds dir. If dir is empty, it does
// so on each disk that may lack the space.
func (k *Keeper) MakeRoom(dir string, bytes, inodes int64) error {
	lack := space.Amount{Bytes: bytes, Inodes: inodes}
	switch {
	case !workdir.IsApart(k.dir):
	case dir == workdir.Dir(k.dir):
		return k.sweeper.MakeRoomForWork(lack)
	case dir == "":
		return errors.Join(makeRoomIfShort(k.dir, lack, func() error { return k.sweeper.MakeRoom(bytes, inodes) }),
			makeRoomIfShort(workdir.Dir(k.dir), lack, func() error { return k.sweeper.MakeRoomForWork(lack) }))
	}
	return k.sweeper.MakeRoom(bytes, inodes)
}

// NewCounter returns a function for one goroutine, which lists the results on the disk with the directories of
// attempts. It returns what they take, or false if it cannot tell.
func (k *Keeper) NewCounter() func() (space.Amount, bool) {
	// It sees a directory right after the attempt's end, before equal files are linked. So the sweeps must not get its cached sizes.
	data := outputDisk{stored.In(k.dir), k.dir, k.live, k.copies}
	return func() (total space.Amount, ok bool) {
		list := data.Outputs
		if workdir.IsApart(k.dir) {
			list = workDisk{data}.Outputs
		}
		outputs, known, err := list()
		for _, o := range outputs {
			total.Bytes += o.Bytes
			total.Inodes += o.Inodes
		}
		return total, known && err == nil
	}
}

// makeRoomIfShort calls evict unless the disk that holds dir has the space beside its reserve.
func makeRoomIfShort(dir string, need space.Amount, evict func() error) error {
	if u, err := space.Of(dir); err == nil && u.Check(need) == nil {
		return nil
	}
	return evict()
}

const (
	// minFetchPause and maxFetchPause bound the pause between two attempts to get missing records.
	minFetchPause = 250 * time.Millisecond
	maxFetchPause = time.Minute
	// maxPartialCopies is after how many members that lack some records a node stops asking for them.
	maxPartialCopies = 5
	// compactEvery is how often the history's file is checked for changes and for unused space.
	compactEvery = 5 * time.Second
	// All of it is read again after verifyRest times as long as that took, or maxVerifyPause at the latest.
	verifyRest     = 10_000
	maxVerifyPause = 6 * time.Hour
)

// Close stores the last records and closes the history.
func (k *Keeper) Close() {
	err := k.records.Settle()
	if errors.Is(err, retention.ErrStopping) {
		err = nil // the next start takes the backlog from the log again
	}
	if err = cmp.Or(err, k.db.Close()); err != nil {
		k.env.Log(true, fmt.Sprintf("this node cannot write the last of its history: %v", err))
	}
}

// Sync waits until the records that have left the ledger are on disk: a snapshot lacks them,
// and takes the place of the log that has them. It reports whether they are.
func (k *Keeper) Sync() bool {
	for {
		err := k.records.Sync()
		if err == nil {
			return true
		}
		if !isFull(err) {
			k.env.Tell(node.DiskFailed{Err: err})
			return false
		}
		select {
		case <-time.After(service.FullRetry):
		case <-k.env.Context.Done():
			return false
		}
	}
}

// maintain stores what the ledger hands over, and has what is missing fetched, until the node
// ends.
func (k *Keeper) maintain() {
	missing := make(chan struct{}, 1)
	k.env.Go(func() { k.fetchLoop(missing) })
	k.env.Go(func() { k.db.Run(k.env.Context.Done()) })
	compact, verifyAt := time.NewTicker(compactEvery), time.Time{}
	defer compact.Stop()
	for logged := ""; ; {
		var err error
		select {
		case <-k.records.Added():
			err = k.shrink()
		case <-compact.C:
			if began := time.Now(); began.After(verifyAt) {
				err = k.db.Verify()
				verifyAt = began.Add(min(verifyRest*time.Since(began), maxVerifyPause))
			}
			err = cmp.Or(err, k.compact())
		case <-k.env.Context.Done():
			return
		}
		if err != nil && err.Error() != logged && k.env.Context.Err() == nil {
			logged = err.Error()
			k.env.Log(true, "this node cannot maintain its history: "+logged)
		}
		if k.records.Fetching() && len(missing) == 0 { // a repair may have lost records, too
			missing <- struct{}{}
		}
	}
}

// shrink deletes records if they take more than their share of the disk. It does not wait for
// the next sweep, before which a small disk may be full.
func (k *Keeper) shrink() error {
	s, err := k.records.Summary()
	if err != nil {
		return err
	}
	q, over, err := k.overQuota(s.Bytes)
	if !over {
		return err
	}
	dropped, err := k.records.Shrink(q.Bytes, q.Now, q.Spare)
	if len(dropped) > 0 {
		k.reportEviction(q)
	}
	return err
}

// overQuota implements history.Tasks.OverQuota.
func (k *Keeper) overQuota(size int64) (history.Quota, bool, error) {
	u, _ := space.Of(k.dir) // the sweeper reports an error
	limit := history.Limit(u.Share().Bytes)
	if size <= limit {
		return history.Quota{}, false, nil
	}
	view, err := k.view(k.env.Context)
	if err != nil {
		return history.Quota{}, false, err
	}
	spared, err := k.records.Spared(view.Schedules, view.Records)
	return history.Quota{Bytes: limit, Now: time.Now().UnixNano(), Spare: spared}, err == nil, err
}

// reportEviction logs a warning, unless other records were evicted shortly before.
func (k *Keeper) reportEviction(q history.Quota) {
	if q.Now-k.evicted.Swap(q.Now) > int64(maxFetchPause) {
		k.env.Log(true, fmt.Sprintf("the records of tasks may take %d MiB here: this node is deleting some before their time; hb status counts them", q.Bytes>>20))
	}
}

// compact checks the file, and gives its unused space back.
func (k *Keeper) compact() error {
	u, _ := space.Of(k.dir) // the sweeper reports an error
	return k.db.Compact(u.Free.Bytes - u.Reserve().Bytes)
}

// isFull reports whether a write has failed for lack of room. bbolt keeps only the text of some
// errors.
func isFull(err error) bool {
	return strings.Contains(err.Error(), syscall.ENOSPC.Error()) || strings.Contains(err.Error(), syscall.EDQUOT.Error())
}
