package enroll

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"

	"hb/core"
	"hb/core/consensus/store"
	"hb/core/files/replace"
	"hb/core/node"
	"hb/core/trust/pki"
)

// A machine that becomes a new node prepares its credentials in a staging directory, so that
// a power cut at any point loses nothing. The keys are there before it asks, and so it asks
// again as the same node. Once the certificate is there, too, Finish can always complete the change.
const (
	stagingDir = "joining"
	planFile   = "plan.json"
)

// A plan describes the node that is being staged.
type plan struct {
	Name        string            `json:"name"`
	Cloned      bool              `json:"copied"` // as in SetAside
	Tags        map[string]string `json:"tags"`   // these two are what hb tag has changed
	DroppedTags []string          `json:"dropped_tags"`
}

func staging(data string) string { return filepath.Join(data, stagingDir) }

func loadPlan(data string) (p plan, err error) {
	text, err := os.ReadFile(filepath.Join(staging(data), planFile))
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	return p, err
}

// stage stores a plan, and returns the keys for it: those of an earlier attempt under the same
// name if reuse is set, or else new ones.
func (j Joining) stage(p plan, reuse bool) (*pki.Keys, error) {
	dir := staging(j.Data)
	before, _ := loadPlan(j.Data)
	keys, err := pki.LoadKeys(dir)
	if err != nil || !reuse || before.Name != p.Name {
		if err := os.RemoveAll(dir); err != nil {
			return nil, core.Faultf(core.CodeIO, "%v", err)
		}
		if keys, err = pki.NewKeys(j.Random); err == nil {
			err = pki.SaveKeys(dir, keys)
		}
		if err != nil {
			return nil, err
		}
	}
	if err = replace.Write(filepath.Join(dir, planFile), func(w io.Writer) error { return json.NewEncoder(w).Encode(p) }); err == nil {
		err = replace.SyncName(dir)
	}
	if err != nil {
		return nil, core.Faultf(core.CodeIO, "%v", err)
	}
	return keys, nil
}

// unfinished reports whether Finish has anything to do.
func unfinished(data string) bool {
	_, err := pki.Load(staging(data))
	return err == nil
}

// Finish makes a machine the new node as which it was let in, if that is not done yet. It
// returns the directory with the old credentials. No node may be using the data directory.
func Finish(data string) (aside string, err error) {
	own, err := pki.Load(staging(data))
	if err != nil {
		return "", nil // it was not let in
	}
	p, err := loadPlan(data)
	if err != nil {
		return "", core.Faultf(core.CodeConfig, "cannot finish joining: %v", err).WithHint("delete %s, and run hb join --replace TOKEN", staging(data))
	}
	if aside, err = SetAside(data, p.Cloned); err != nil {
		return "", err
	}
	if err := p.keepTags(data, own.Identity.Node); err != nil {
		return "", err
	}
	if err := pki.Move(staging(data), data); err != nil {
		return "", err
	}
	_ = os.RemoveAll(staging(data)) // a plan without credentials is ignored
	return aside, nil
}

// keepTags gives the new node an identity with the planned tags, if there are any.
func (p plan) keepTags(data string, self core.NodeID) error {
	if len(p.Tags)+len(p.DroppedTags) == 0 {
		return nil
	}
	st, _, err := store.OpenDir(data)
	if err != nil {
		return err
	}
	defer st.Close()
	id := node.Mint(self, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
	id.Tags, id.DroppedTags = p.Tags, p.DroppedTags
	return st.SaveIdentity(id)
}
