package fetch

import (
	"fmt"
	"testing"
)

func TestManySmallFilesArriveAndReplaceOthers(t *testing.T) {
	left := map[string]string{}
	local := map[string]string{}
	for i := range 4 * groupAfter {
		name := fmt.Sprintf("out/%d/%d", i%5, i)
		left[name] = name
		if i%3 == 0 {
			local[name] = "old"
		}
	}
	must(t, fetchFrom(t, &Session{}, taskWith(t, left, local), "out"))
	wantFiles(t, left)
}
