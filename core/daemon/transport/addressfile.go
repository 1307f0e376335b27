package transport

import (
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"hb/core/config"
	"hb/core/files/replace"
	"hb/netutil/address"
)

// An addressFile keeps an addressRecord for the node's next start. The record holds only for
// the seeds with which it was stored, because new seeds are a way to move a node to another
// network. Its lines are the proven address, the seeds and, after a move, the rest as JSON.
type addressFile struct{ path, seeds string }

// An addressRecord is what a node remembers of its addresses.
type addressRecord struct {
	Proven netip.Addr    `json:"-"` // where members have last reached it
	Homes  address.Homes `json:"homes"`
	Move   addressMove   `json:"move"` // the last one
}

// An addressMove is a change of address that the node has decided.
type addressMove struct {
	From     netip.Addr `json:"from"`
	To       netip.Addr `json:"to"`
	Fallback netip.Addr `json:"fallback"` // the address that To stands in for, if any
	Why      string     `json:"why"`      // a relative clause about From
	Wall     int64      `json:"wall"`     // Unix nanoseconds; 0 if there was no move
}

func newAddressFile(conf *config.Config) addressFile {
	return addressFile{filepath.Join(conf.Node.Data, "address"), fmt.Sprintf("seeds %q\n", conf.Cluster.Seeds)}
}

// load returns the record, without what is missing, damaged or outdated.
func (f addressFile) load() (r addressRecord) {
	text, _ := os.ReadFile(f.path)
	first, rest, _ := strings.Cut(string(text), "\n")
	rest, current := strings.CutPrefix(rest, f.seeds)
	proven, err := netip.ParseAddr(first)
	if err != nil || !current {
		return addressRecord{}
	}
	if json.Unmarshal([]byte(rest), &r) != nil {
		r = addressRecord{}
	}
	r.Proven = proven
	return r
}

func (f addressFile) save(r addressRecord) error {
	return replace.Write(f.path, func(w io.Writer) error {
		if _, err := io.WriteString(w, r.Proven.String()+"\n"+f.seeds); err != nil || r.Move.Wall == 0 {
			return err
		}
		return json.NewEncoder(w).Encode(r)
	})
}
