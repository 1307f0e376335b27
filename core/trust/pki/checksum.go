package pki

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
)

// Any 32 bytes are an X25519 key, and the certificate vouches only for the Ed25519 key. So
// node.key has a line with a checksum of both public keys. It stands between the PEM blocks, where
// openssl and older versions of hb ignore it.

const checksumPrefix = "public keys sha256: "

// checksumLine returns that line for k, without its line feed.
func checksumLine(k *Keys) string {
	public := k.Public()
	sum := sha256.Sum256(slices.Concat(public.Sign, public.Wrap))
	return checksumPrefix + hex.EncodeToString(sum[:])
}

func hasChecksum(text []byte) bool { return bytes.Contains(text, []byte(checksumPrefix)) }

// AddKeyChecksum rewrites a node.key from an older hb with a checksum, so that later damage is
// found. It leaves a link alone. The caller must hold the lock of the data directory.
func AddKeyChecksum(data string) error {
	path := filepath.Join(data, dirName, keyName)
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil || hasChecksum(text) {
		return err
	}
	keys, err := LoadKeys(data)
	if err != nil {
		return err
	}
	return SaveKeys(data, keys)
}
