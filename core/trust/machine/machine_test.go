package machine

import (
	"crypto/rand"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"hb/core/trust/pki"
)

func TestWhatIdentifiesAMachine(t *testing.T) {
	const uuid = "sys/class/dmi/id/product_uuid"
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	all, noUUID, hostOnly := Identity{ID: "1a", UUID: "2b", Host: "web"}, Identity{ID: "1a", Host: "web"}, Identity{Host: "web"}
	for name, c := range map[string]struct {
		files fstest.MapFS
		env   map[string]string
		want  Identity
	}{
		"plain":           {want: all},
		"unreadable UUID": {files: fstest.MapFS{uuid: {Mode: fs.ModeDir}}, want: noUUID},
		"placeholders":    {files: fstest.MapFS{uuid: file("FFFFFFFF-FFFF"), "etc/machine-id": file("uninitialized\n")}, want: hostOnly},
		"built by Docker": {files: fstest.MapFS{".dockerenv": {}}, want: noUUID},
		"LXC":             {files: fstest.MapFS{"run/systemd/container": file("lxc")}, want: noUUID},
		"nspawn":          {env: map[string]string{"container": "systemd-nspawn"}, want: noUUID},
		"Docker":          {files: fstest.MapFS{"etc/hostname": {Sys: &syscall.Stat_t{Dev: 2}}}, want: hostOnly},
		"Podman":          {files: fstest.MapFS{"run/.containerenv": {}}, want: hostOnly},
		"Kubernetes":      {env: map[string]string{"KUBERNETES_SERVICE_HOST": "10.0.0.1"}, want: hostOnly},
	} {
		root := fstest.MapFS{
			"etc": {Mode: fs.ModeDir, Sys: &syscall.Stat_t{Dev: 1}}, "etc/hostname": {Sys: &syscall.Stat_t{Dev: 1}},
			"etc/machine-id": file("1a\n"), uuid: file("2B\n"),
		}
		maps.Copy(root, c.files)
		if got := read(root, "Web", func(key string) string { return c.env[key] }); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// withKeys returns a data directory that has keys, and the path of its record.
func withKeys(t *testing.T) (data, record string) {
	t.Helper()
	data = t.TempDir()
	keys, err := pki.NewKeys(rand.Reader)
	if err == nil {
		err = pki.SaveKeys(data, keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data, filepath.Join(data, "pki", "machine")
}

// identity returns one with a character for each of ID, UUID and Host; - is missing.
func identity(values string) Identity {
	id := Identity{}
	for i, key := range []string{ID, UUID, Host} {
		if values[i] != '-' {
			id[key] = values[i : i+1]
		}
	}
	return id
}

func TestWhichStartsAreThoseOfACopy(t *testing.T) {
	for name, starts := range map[string]string{ // ! marks a clone
		"one change after the other":         "aaa aab abb bbb",
		"any two at once":                    "aaa bba! aaa bab! aaa abb! aaa bbb!",
		"missing values":                     "aaa --b a-b --- aab",
		"a missing value is remembered":      "aaa a-a abb!",
		"a value that appears is recorded":   "a-a aab bbb!",
		"a copy loses a value":               "aaa bab! -ab! ---! bab!",
		"a copy takes the name of its owner": "aaa bab! baa!",
		"the disk goes back":                 "aaa bbb! aaa aab",
	} {
		data, _ := withKeys(t)
		for i, start := range strings.Fields(starts) {
			now, want := identity(start), strings.HasSuffix(start, "!")
			before := Compare(data, now)
			if got, err := Check(data, now); err != nil || got.IsClone() != want || before.IsClone() != want {
				t.Errorf("%s: start %d of %s: Compare = %v, Check = %v, %v", name, i+1, starts, before, got, err)
			}
		}
	}
}

func TestAClaimKeepsNothingOfTheOldMachine(t *testing.T) {
	data, _ := withKeys(t)
	for _, values := range []string{"aaa", "b-b"} { // by a user who cannot read the UUID
		if err := Claim(data, identity(values)); err != nil {
			t.Fatal(err)
		}
	}
	if r := Compare(data, identity("bbc")); r.IsClone() {
		t.Errorf("a rename makes it a copy: %v", r)
	}
}

func TestADamagedRecordIsReportedAndReplaced(t *testing.T) {
	for _, text := range []string{"", "\x00\x00", `{"owner":{"host name":"a"`, `{"owner":7,"changed":["host name"]}`} {
		data, record := withKeys(t)
		if err := os.WriteFile(record, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if r, err := Check(data, identity("bbb")); err == nil || r.IsClone() {
			t.Errorf("%q: Check = %v, %v", text, r, err)
		}
		if r, err := Check(data, identity("ccc")); err != nil || !r.IsClone() {
			t.Errorf("%q: on a copy, Check = %v, %v", text, r, err)
		}
	}
}

func TestARecordThatCannotBeWrittenIsOnlyReported(t *testing.T) {
	data, record := withKeys(t)
	if err := os.MkdirAll(filepath.Join(record, "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if r, err := Check(data, identity("aaa")); err == nil || !strings.Contains(err.Error(), "cannot record") || r.IsClone() {
		t.Errorf("Check = %v, %v", r, err)
	}
}

func TestADirectoryWithoutKeysGetsNoRecord(t *testing.T) {
	data := t.TempDir()
	if _, err := Check(data, identity("aaa")); err != nil {
		t.Fatal(err)
	}
	if made, err := os.ReadDir(data); err != nil || len(made) > 0 {
		t.Errorf("it has %v, %v", made, err)
	}
}
