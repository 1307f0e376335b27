package pki

import (
	"bytes"
	"encoding/pem"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

func TestNoChangedBitOfAKeyFileGivesOtherKeys(t *testing.T) {
	data := t.TempDir()
	path := filepath.Join(data, dirName, keyName)
	keys, err := NewKeys(rand.NewChaCha8([32]byte{}))
	if err != nil {
		t.Fatal(err)
	}
	read := func() []byte {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	write := func(text []byte) {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := SaveKeys(data, keys); err != nil {
		t.Fatal(err)
	}
	saved := read()

	// An older hb reads and writes only the two blocks, and refuses anything after them.
	first, rest := pem.Decode(saved)
	second, rest := pem.Decode(rest)
	if second == nil || len(rest) > 0 {
		t.Fatalf("got the second block %v and %q after it, want a block and nothing", second, rest)
	}
	write(append(pem.EncodeToMemory(first), pem.EncodeToMemory(second)...))
	if err := AddKeyChecksum(data); err != nil || !bytes.Equal(read(), saved) {
		t.Fatalf("AddKeyChecksum: got %q and the error %v, want %q", read(), err, saved)
	}

	for bit := range 8 * len(saved) {
		text := bytes.Clone(saved)
		text[bit/8] ^= 1 << (bit % 8)
		write(text)
		got, err := LoadKeys(data)
		if !IsDamage(err) && (err != nil || !reflect.DeepEqual(got.Public(), keys.Public())) {
			t.Fatalf("bit %d: got other keys or the error %v, want the same keys or a report of damage", bit, err)
		}
	}
}
