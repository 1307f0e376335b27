package valuetable

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxKeyBytes is the limit of a key.
const MaxKeyBytes = 256

// maxFileName is NAME_MAX of Linux.
const maxFileName = 255

// CheckKey returns an error unless a value can have this key. A key must print as one line.
func CheckKey(key string) error {
	switch {
	case key == "" || len(key) > MaxKeyBytes:
		return fmt.Errorf("a key must have 1 to %d bytes, not %d", MaxKeyBytes, len(key))
	case !utf8.ValidString(key):
		return fmt.Errorf("the key %q is not in UTF-8", key)
	case strings.ContainsFunc(key, unicode.IsControl):
		return fmt.Errorf("the key %q has a line break or another control character", key)
	}
	return nil
}

// CheckSecretKey returns an error unless a secret can have this key, which becomes a file's name.
func CheckSecretKey(key string) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	isPath := strings.Contains(key, "/") || key == "." || key == ".."
	if isPath || len(key) > maxFileName {
		return fmt.Errorf("the key %q cannot be the name of a file, but tasks get a secret as a file with that name", key)
	}
	return nil
}
