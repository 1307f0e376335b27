package results

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"hb/core"
)

// maxDeleteBody has room for three million fences.
const maxDeleteBody = 64 << 20

// serveDelete deletes the output and files of the attempts whose fences a member lists. Only
// workers serve it; members learn of deleted tasks from the log.
func (k *Keeper) serveDelete(w http.ResponseWriter, r *http.Request) {
	var fences []uint64
	if err := json.NewDecoder(io.LimitReader(r.Body, maxDeleteBody)).Decode(&fences); err != nil {
		http.Error(w, "expected a list of fences", http.StatusBadRequest)
		return
	}
	slices.Sort(fences)
	listed := func(f core.Fence) bool {
		_, found := slices.BinarySearch(fences, uint64(f))
		return found
	}
	live, known := k.live()
	k.clearSpares()
	err := k.sweeper.Delete(listed)
	if err == nil && (!known || slices.ContainsFunc(live, listed)) {
		err = errors.New("an attempt may still be running")
	}
	if err != nil {
		k.env.Log(true, fmt.Sprintf("this worker cannot remove the output of a deleted task: %v", err))
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
