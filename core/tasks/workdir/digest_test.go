package workdir

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/bundle"
)

func TestADigestShowsWhatAPowerFailureDoes(t *testing.T) {
	result := bytes.Repeat([]byte("result"), 1<<20)
	for what, tt := range map[string]struct {
		change  func(dir string) error
		differs bool
	}{
		"an empty result": {func(dir string) error { return os.Truncate(dir+"/out/result", 0) }, true},
		"a cut result":    {func(dir string) error { return os.Truncate(dir+"/out/result", 4096) }, true},
		"a zeroed result": {func(dir string) error { return os.WriteFile(dir+"/out/result", make([]byte, len(result)), 0o644) }, true},
		"a hole in it": {func(dir string) error {
			return os.WriteFile(dir+"/out/result", slices.Concat(result[:4096], make([]byte, 4096), result[8192:]), 0o644)
		}, true},
		"a missing result":  {func(dir string) error { return os.RemoveAll(dir + "/out") }, true},
		"an empty input":    {func(dir string) error { return os.Truncate(dir+"/input", 0) }, true},
		"an input's time":   {func(dir string) error { return os.Chtimes(dir+"/input", time.Time{}, time.Unix(1, 0)) }, false},
		"the result's time": {func(dir string) error { return os.Chtimes(dir+"/out/result", time.Time{}, time.Unix(1, 0)) }, false},
	} {
		t.Run(what, func(t *testing.T) {
			data := t.TempDir()
			from := t.TempDir()
			check(t, os.WriteFile(from+"/input", []byte("input"), 0o644))
			dir := unpacked(t, data, 1, from)
			check(t, os.Mkdir(dir+"/out", 0o755), os.WriteFile(dir+"/out/result", result, 0o644))
			before := DigestFiles(data, 1)
			check(t, tt.change(dir))
			after := DigestFiles(data, 1)
			if before == 0 || after == 0 || (before != after) != tt.differs {
				t.Errorf("the digests are %x and %x; want them to differ: %v", before, after, tt.differs)
			}
		})
	}
}

func TestWhatADigestDoesNotCoverIsSynced(t *testing.T) {
	data := t.TempDir()
	from := t.TempDir()
	for _, name := range []string{"/kept", "/patched"} {
		check(t, os.WriteFile(from+name, []byte("sent"), 0o644), os.Chtimes(from+name, time.Time{}, time.Unix(1, 0)))
	}
	dir := unpacked(t, data, 1, from)
	for _, name := range []string{"/patched", "/small", "/huge"} {
		check(t, os.WriteFile(dir+name, []byte("mine"), 0o644))
	}
	check(t, os.Truncate(dir+"/huge", maxDigested+1))
	digest, uncovered := digestFiles(data, 1)
	if want := []string{"huge", "patched"}; digest == 0 || !slices.Equal(uncovered, want) {
		t.Errorf("got the digest %x without %q, want one without %q", digest, uncovered, want)
	}
	check(t, syncFiles(dir, uncovered))
	if err := syncFiles(dir, []string{"absent", "patched"}); err == nil {
		t.Error("syncFiles has hidden that it could not sync a file")
	}
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// unpacked makes the directory of an attempt with a copy of the files in from.
func unpacked(t *testing.T, data string, f core.Fence, from string) string {
	t.Helper()
	var b bytes.Buffer
	var sent bundle.Manifest
	root, err := Make(data, f, false)
	check(t, err, bundle.Pack(&b, []bundle.Item{{Path: from, Name: "."}}))
	check(t, bundle.Unpacker{Sent: &sent}.Unpack(&b, root), root.Close())
	check(t, WriteManifest(data, f, &sent))
	return Path(data, f)
}
