package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
)

// Secrets that people share are in the log and on disks, sealed with AES-256-GCM. The key
// of each generation for that is
//
//	HKDF-SHA-256(secret: generation key, info: "hb secrets" ‖ generation)
//
// so that whoever has the key for datagrams has it, and the other way round he has not. A
// sealed secret begins with its nonce, 12 random bytes; what it is for is associated data.

// SecretNonce is how many random bytes SealSecret takes, and SecretOverhead how much longer a
// sealed secret is.
const (
	SecretNonce    = 12
	SecretOverhead = SecretNonce + 16
)

// ErrSecret says that a secret cannot be opened.
var ErrSecret = errors.New("sealed for something else, with another key, or damaged")

// SecretKey derives the key for secrets from a generation's key.
func SecretKey(generationKey []byte, g Generation) []byte {
	info := binary.BigEndian.AppendUint32([]byte("hb secrets"), uint32(g))
	key, err := hkdf.Key(sha256.New, generationKey, nil, string(info), keySize)
	if err != nil {
		panic(fmt.Sprintf("seal: no key for secrets: %v", err))
	}
	return key
}

// SealSecret seals a secret. No nonce may be used twice with one key.
func SealSecret(key, nonce []byte, what string, plain []byte) []byte {
	return secretCipher(key).Seal(append(make([]byte, 0, len(plain)+SecretOverhead), nonce[:SecretNonce]...), nonce[:SecretNonce], plain, []byte(what))
}

// OpenSecret opens what SealSecret made with the same key, for the same thing.
func OpenSecret(key []byte, what string, sealed []byte) ([]byte, error) {
	if len(sealed) < SecretOverhead {
		return nil, ErrSecret
	}
	plain, err := secretCipher(key).Open(nil, sealed[:SecretNonce], sealed[SecretNonce:], []byte(what))
	if err != nil {
		return nil, ErrSecret
	}
	return plain, nil
}

func secretCipher(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(fmt.Sprintf("seal: no cipher for secrets: %v", err))
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(fmt.Sprintf("seal: no AEAD for secrets: %v", err))
	}
	return aead
}

// AppendSecretKey adds the key of a generation to a list of them, which is sealed itself where
// it is kept.
func AppendSecretKey(list []byte, g Generation, key []byte) []byte {
	return append(binary.BigEndian.AppendUint32(list, uint32(g)), key...)
}

// FindSecretKey finds the key of a generation in such a list; nil: it is not there.
func FindSecretKey(list []byte, g Generation) []byte {
	const size = 4 + keySize
	for ; len(list) >= size; list = list[size:] {
		if Generation(binary.BigEndian.Uint32(list)) == g {
			return list[4:size]
		}
	}
	return nil
}
