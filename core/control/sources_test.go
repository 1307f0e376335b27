package control

import (
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"
)

func FuzzASourceIsReadAsItIsWritten(f *testing.F) {
	for _, rest := range []string{"", ".3", ":a:b", ".1:{}/x", ":../x", ":", ".0"} {
		f.Add("065svpb8fc0g40o00000000000" + rest)
	}
	f.Fuzz(func(t *testing.T, word string) {
		sources, fault := sourcesFrom([]string{word})
		if fault != nil {
			return
		}
		again, fault := sourcesFrom(sourceWords(sources))
		if path := sources[0].Path; fault != nil || !proto.Equal(again[0], sources[0]) || path != "" && !filepath.IsLocal(path) {
			t.Errorf("%q is read as %v, and then as %v: %v", word, sources, again, fault)
		}
	})
}
