package stored

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"hb/core"
	"hb/core/tasks/spool"
)

// originalMark is appended to a spool's name to form that of a file, which says that this machine must see
// to the copies of the attempt's results. Its first line is the ID of the worker, and the rest says
// what to pack. It is deleted with the results.
const originalMark = ".uncopied"

func markPath(dataDir string, f core.Fence) string {
	return spool.Path(dataDir, f) + originalMark
}

// MarkOriginal records that a machine must see to the copies of an attempt's results. The plan may be empty.
func MarkOriginal(dataDir string, owner core.NodeID, f core.Fence, plan []byte) error {
	file, err := spool.CreateFile(markPath(dataDir, f))
	if err != nil {
		return err
	}
	text := owner.String()
	if len(plan) > 0 {
		text += "\n" + string(plan)
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}

// UnmarkOriginal deletes the mark of an attempt, if it has one.
func UnmarkOriginal(dataDir string, f core.Fence) error { return os.RemoveAll(markPath(dataDir, f)) }

// ReadMark returns the owner and the plan in the mark of an attempt. Both are empty if it cannot be read.
func ReadMark(dataDir string, f core.Fence) (owner string, plan []byte) {
	data, _ := os.ReadFile(markPath(dataDir, f))
	id, plan, _ := bytes.Cut(data, []byte("\n"))
	return string(id), plan
}

// MarkedOriginals returns the attempts that have a mark.
func MarkedOriginals(dataDir string) (fences []core.Fence, err error) {
	err = EachEntry(spool.Dir(dataDir), func(info fs.FileInfo) {
		name, marked := strings.CutSuffix(info.Name(), originalMark)
		number, err := strconv.ParseUint(name, 10, 64)
		if marked && err == nil {
			fences = append(fences, core.Fence(number))
		}
	})
	return fences, err
}
