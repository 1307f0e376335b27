package proc

import (
	"encoding/json"
	"io"
	"syscall"

	"hb/core"
)

// setup is what a watchdog is told first. Without a Path it guards Tree.
type setup struct {
	Path      string
	Args, Env []string
	OwnGroup  bool
	Service   bool
	Deadline  core.Instant
	Ignored   []syscall.Signal
	Tree      Tree

	DaemonsUntil core.Instant
}

// encodedSetup is a setup in JSON. A command's words go as bytes, because they
// need not be UTF-8.
type encodedSetup struct {
	Rest      setup
	Path      []byte
	Args, Env [][]byte
}

func (s setup) write(w io.Writer) error {
	e := encodedSetup{Rest: s, Path: []byte(s.Path), Args: convert[[]byte](s.Args), Env: convert[[]byte](s.Env)}
	e.Rest.Path, e.Rest.Args, e.Rest.Env = "", nil, nil
	return json.NewEncoder(w).Encode(e)
}

func (s *setup) read(r io.Reader) error {
	var e encodedSetup
	if err := json.NewDecoder(r).Decode(&e); err != nil {
		return err
	}
	*s = e.Rest
	s.Path, s.Args, s.Env = string(e.Path), convert[string](e.Args), convert[string](e.Env)
	return nil
}

func convert[To, From string | []byte](words []From) (out []To) {
	for _, w := range words {
		out = append(out, To(w))
	}
	return out
}
