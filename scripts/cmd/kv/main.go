// Kv is a replicated key-value store. Run it on any number of members, as kv [-writes 2] SOCKET.
// GET /KEY reads a value, and PUT /KEY replaces it. POST /KEY appends to it, since version 2.
package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"hb/core/client"
)

// reads is the highest version that this program understands.
const reads = 2

type store map[string][]byte

type command struct {
	Key    string
	Value  []byte
	Append bool // since version 2
}

// Apply changes a value, and returns the previous one.
func (s store) Apply(data []byte) []byte {
	var c command
	if json.Unmarshal(data, &c) != nil {
		return nil // no version writes that
	}
	old := s[c.Key]
	if c.Append {
		c.Value = append(bytes.Clone(old), c.Value...)
	}
	s[c.Key] = c.Value
	return old
}

func (s store) Snapshot() ([]byte, error) {
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(s)
	return b.Bytes(), err
}

func (s store) Restore(snapshot []byte) error {
	clear(s)
	return gob.NewDecoder(bytes.NewReader(snapshot)).Decode(&s)
}

func (s store) serve(replica *client.Replica, writes uint, r *http.Request) (value []byte, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	c := command{Key: r.URL.EscapedPath(), Append: r.Method == "POST"}
	if r.Method != "PUT" && !c.Append {
		err = replica.Read(ctx, func() { value = s[c.Key] })
		return value, err
	}
	if c.Append && writes < 2 {
		return nil, errors.New("appending needs -writes 2")
	}
	if c.Value, err = io.ReadAll(io.LimitReader(r.Body, client.MaxCommandBytes)); err != nil {
		return nil, err
	}
	data, _ := json.Marshal(c) // it cannot fail
	return replica.Propose(ctx, data)
}

func main() {
	writes := flag.Uint("writes", 1, "the version to write, once all replicas read it")
	flag.Parse()
	c, err := client.Open()
	if err != nil || flag.NArg() != 1 {
		log.Fatal("usage: kv [-writes 2] SOCKET: ", err)
	}
	s := store{}
	versions := client.ReplicaOptions{Reads: reads, Writes: uint32(*writes)}
	replica, err := c.ReplicateWith(context.Background(), "kv", s, versions)
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		<-replica.Done()
		log.Fatal(replica.Err()) // such as a *client.VersionError
	}()
	_ = os.Remove(flag.Arg(0)) // the socket of an earlier run
	l, err := net.Listen("unix", flag.Arg(0))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch value, err := s.serve(replica, *writes, r); {
		case err == nil:
			_, _ = w.Write(value) // the caller may have gone
		case errors.Is(err, client.ErrUnknownOutcome), errors.Is(err, client.ErrResultLost):
			http.Error(w, err.Error(), http.StatusGatewayTimeout)
		default: // nothing has changed
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})))
}
