package textfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/wire/alloctest"
)

func TestATextIsReadAsItWasMeant(t *testing.T) {
	for _, c := range []struct{ what, saved, text, fault string }{
		{"plain", "naïve\n", "naïve\n", ""},
		{"with a mark", "\xef\xbb\xbfa\n", "a\n", ""},
		{"by Notepad as Unicode", "\xff\xfea\x00\xe9\x00\n\x00", "aé\n", ""},
		{"the other way round", "\xfe\xff\x00a\x00\n", "a\n", ""},
		{"UTF-16 without a byte-order mark", "a\x00b\x00", "", "line 1 contains a zero byte"},
		{"Latin-1", "a\nM\xfcller\n", "", "line 2 is not in UTF-8 (byte 0xfc)"},
		{"nothing", "", "", ""},
	} {
		text, err := Decode([]byte(c.saved))
		if string(text) != c.text || (err != nil) != (c.fault != "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s: %q, %v", c.what, text, err)
		}
	}
}

func TestLinesThatEndInCRAloneAreRefused(t *testing.T) {
	for saved, want := range map[string]bool{
		"a\rb": true, "a\rb\r": true, "a\rb\r\n": true, "a\r\nb\r\n": false, "a\nb\rc\n": false, "a\r": false, "": false,
	} {
		if err := CheckLineEnds([]byte(saved)); (err != nil) != want {
			t.Errorf("CheckLineEnds(%q) = %v, want an error: %t", saved, err, want)
		}
	}
}

func TestAFileThatIsTooBigIsNotRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "big")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err := Read(path, 5); err != nil || string(b) != "12345" {
		t.Fatalf("%q, %v", b, err)
	}
	var big *TooBig
	if _, err := Read(path, 4); !errors.As(err, &big) || big.Size != 5 {
		t.Fatalf("%v", err)
	}
	if _, err := ReadFrom(strings.NewReader("12345"), 4); !errors.As(err, &big) || big.Size != 0 {
		t.Fatalf("%v", err)
	}
	if err := os.Truncate(path, 1<<40); err != nil {
		t.Fatal(err)
	}
	alloctest.Within(t, 64<<10, func() { _, _ = Read(path, 1<<20) })
	if _, err := Read(filepath.Dir(path), 10); err == nil || strings.Contains(err.Error(), path) {
		t.Fatalf("a directory: %v", err)
	}
}

func TestALimitIsNamedInItsUnit(t *testing.T) {
	for want, err := range map[string]*TooBig{
		"it is longer than 128 MiB":                   {Most: 128 << 20},
		"it is longer than 1000 bytes":                {Most: 1000},
		"it has 65537 bytes, and the limit is 64 KiB": {Size: 65537, Most: 64 << 10},
	} {
		if got := err.Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnOpenFileIsMeasuredFromItsOffset(t *testing.T) {
	path := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var big *TooBig
	if _, err := ReadFrom(f, 4); !errors.As(err, &big) || big.Size != 5 {
		t.Fatalf("got %v, want a refusal that names 5 bytes", err)
	}
	if _, err := f.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadFrom(f, 4); string(got) != "2345" || err != nil {
		t.Errorf("after one byte: got %q, %v; want 2345", got, err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, s := range []string{"a", "\xff\xfe", "\xef\xbb\xbf", "\xfe\xff\xd8\x00", "\x00"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		text, err := Decode(b)
		if err != nil {
			return
		}
		if again, err := Decode(text); err != nil || string(again) != string(text) && text[0] != 0xef {
			t.Errorf("%q is %q, and that is %q: %v", b, text, again, err)
		}
	})
}
