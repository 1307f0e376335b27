// Kv is a replicated key-value store. Run it on any number of members, as kv SOCKET.
// GET /KEY reads a value, PUT /KEY replaces it, and POST /KEY appends to it.
package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"time"

	"hb/core/client"
)

type store map[string][]byte

type command struct {
	Key    string
	Value  []byte
	Append bool
}

// Apply changes a value, and returns the previous one.
func (s store) Apply(data []byte) []byte {
	var c command
	if json.Unmarshal(data, &c) != nil {
		return nil // every replica ignores it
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

func (s store) serve(replica *client.Replica, r *http.Request) (value []byte, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	c := command{Key: r.URL.EscapedPath(), Append: r.Method == "POST"}
	if r.Method != "PUT" && !c.Append {
		err = replica.Read(ctx, func() { value = s[c.Key] })
		return value, err
	}
	if c.Value, err = io.ReadAll(io.LimitReader(r.Body, client.MaxCommandBytes)); err != nil {
		return nil, err
	}
	data, _ := json.Marshal(c) // it cannot fail
	return replica.Propose(ctx, data)
}

func main() {
	c, err := client.Open()
	if err != nil || len(os.Args) != 2 {
		log.Fatal("usage: kv SOCKET: ", err)
	}
	s := store{}
	replica, err := c.Replicate(context.Background(), "kv", s)
	if err != nil {
		log.Fatal(err)
	}
	_ = os.Remove(os.Args[1]) // the socket of an earlier run
	l, err := net.Listen("unix", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch value, err := s.serve(replica, r); {
		case err == nil:
			_, _ = w.Write(value) // the caller may have gone
		case errors.Is(err, client.ErrUnknownOutcome), errors.Is(err, client.ErrResultLost):
			http.Error(w, err.Error(), http.StatusGatewayTimeout)
		default: // nothing has changed
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})))
}
