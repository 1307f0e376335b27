package seal

import (
	"bytes"
	"errors"
	"testing"
)

func TestASecretIsOpenedOnlyAsWhatItWasSealedFor(t *testing.T) {
	one, other := SecretKey(bytes.Repeat([]byte{1}, keySize), 1), SecretKey(bytes.Repeat([]byte{1}, keySize), 2)
	if bytes.Equal(one, other) {
		t.Fatal("two generations have one key")
	}
	sealed := SealSecret(one, bytes.Repeat([]byte{7}, SecretNonce), "db-password", []byte("hunter2"))
	if len(sealed) != len("hunter2")+SecretOverhead || bytes.Contains(sealed, []byte("hunter2")) {
		t.Fatalf("sealed as %q", sealed)
	}
	if plain, err := OpenSecret(one, "db-password", sealed); err != nil || string(plain) != "hunter2" {
		t.Fatalf("opened as %q, %v", plain, err)
	}
	changed := bytes.Clone(sealed)
	changed[SecretNonce] ^= 1
	for what, try := range map[string]struct {
		key    []byte
		what   string
		sealed []byte
	}{
		"another key":   {other, "db-password", sealed},
		"another thing": {one, "smtp-password", sealed},
		"changed":       {one, "db-password", changed},
		"cut":           {one, "db-password", sealed[:SecretNonce+3]},
		"nothing":       {one, "db-password", nil},
	} {
		if plain, err := OpenSecret(try.key, try.what, try.sealed); !errors.Is(err, ErrSecret) {
			t.Errorf("%s: opened as %q, %v", what, plain, err)
		}
	}
}

func TestTheKeyOfAGenerationIsFoundInAList(t *testing.T) {
	var list []byte
	for g := Generation(3); g < 6; g++ {
		list = AppendSecretKey(list, g, bytes.Repeat([]byte{byte(g)}, keySize))
	}
	if key := FindSecretKey(list, 4); !bytes.Equal(key, bytes.Repeat([]byte{4}, keySize)) {
		t.Errorf("it is %x", key)
	}
	if FindSecretKey(list, 6) != nil || FindSecretKey(list[:20], 3) != nil || FindSecretKey(nil, 0) != nil {
		t.Error("a key is found that is not there")
	}
}
