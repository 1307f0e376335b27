// Command peers is what scripts/bench puts beside hb: the stock etcd server, its
// locks, and hashicorp/raft with its write-ahead log. It is a module of
// its own, so that nothing of theirs is needed to build hb.
//
//	peers etcd FLAGS…   the etcd server (its module cannot be installed by name)
//	peers raft DIR      three nodes of hashicorp/raft in this process
//	peers mutex DIR     clients of etcd's concurrency.Mutex
//
// The last two work when they are told to, one line of JSON for another: then
// they and hb take turns, and meet the same machine.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

// work is one turn.
type work struct {
	Clients int   // raft, mutex: how many work at once
	Nanos   int64 // raft, mutex: for how long
	Bytes   int   // of an entry

	Endpoints []string // mutex: the members of the etcd cluster
	Idle      int      // mutex: how many further locks to take and keep
}

// result is what came of it.
type result struct {
	Took  []int64 // each apply, in nanoseconds
	Nanos int64   // raft: all of it
	CPU   int64   // raft: processor time of this process
}

func main() {
	if len(os.Args) < 2 {
		fail(fmt.Errorf("usage: peers etcd|raft|mutex …"))
	}
	switch what := os.Args[1]; what {
	case "etcd":
		etcdmain.Main(append([]string{"etcd"}, os.Args[2:]...))
	case "raft":
		fail(turns(newRaft))
	case "mutex":
		fail(turns(newMutexes))
	default:
		fail(fmt.Errorf("there is no peer %q", what))
	}
}

// worker does what it is told.
type worker interface {
	do(w work) (result, error)
}

// turns answers lines until there are no more.
func turns(open func(dir string) (worker, error)) error {
	if len(os.Args) != 3 {
		return fmt.Errorf("a directory is needed")
	}
	peer, err := open(os.Args[2])
	if err != nil {
		return err
	}
	in, out := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
	for in.Scan() {
		var w work
		if err := json.Unmarshal(in.Bytes(), &w); err != nil {
			return err
		}
		r, err := peer.do(w)
		if err != nil {
			return err
		}
		if err := out.Encode(r); err != nil {
			return err
		}
	}
	return in.Err()
}

func fail(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}
