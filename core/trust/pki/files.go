package pki

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"hb/core"
	"hb/core/files/replace"
	"hb/core/text/shellwords"
)

// The files of credentials, in a directory of their own (0700, files 0600) in the
// node's data directory. Both are PEM: openssl reads them.
const (
	dirName  = "pki"
	keyName  = "node.key" // PKCS #8: Ed25519, a checksum, then X25519; the keys never change
	certName = "node.crt" // the node's certificate, then the CA's
	markName = "founded"  // empty: that the cluster was founded here
	joinName = "token"    // by which the node joined, if it is for machines that come and go
	seedName = "seed"     // the member that accepted that token
	hostName = "machine"  // the record of core/trust/machine
	pemKey   = "PRIVATE KEY"
	pemCert  = "CERTIFICATE"
)

// LoadKeys gives the node's keys; an error that is fs.ErrNotExist when it has
// none, else a *core.Fault.
func LoadKeys(data string) (*Keys, error) {
	path := filepath.Join(data, dirName, keyName)
	blocks, text, err := readPEM(path, pemKey)
	if err != nil {
		return nil, err
	}
	if len(blocks) != 2 {
		return nil, damaged(path)
	}
	if err := checkFIPS(); err != nil {
		return nil, err
	}
	var sign ed25519.PrivateKey
	var wrap *ecdh.PrivateKey
	for _, b := range blocks {
		key, err := x509.ParsePKCS8PrivateKey(b)
		if err != nil {
			return nil, damaged(path)
		}
		switch key := key.(type) {
		case ed25519.PrivateKey:
			sign = key
		case *ecdh.PrivateKey:
			wrap = key
		}
	}
	if sign == nil || wrap == nil || wrap.Curve() != ecdh.X25519() {
		return nil, damaged(path)
	}
	keys := keysOf(sign, wrap)
	if hasChecksum(text) && !bytes.Contains(text, []byte(checksumLine(keys))) {
		return nil, damaged(path)
	}
	return keys, nil
}

// SaveKeys keeps a node's keys, durably.
func SaveKeys(data string, k *Keys) error {
	sign, err := x509.MarshalPKCS8PrivateKey(k.sign())
	if err != nil {
		return err
	}
	wrap, err := x509.MarshalPKCS8PrivateKey(k.wrap())
	if err != nil {
		return err
	}
	text := slices.Concat(encodePEM(pemKey, sign), []byte(checksumLine(k)+"\n"), encodePEM(pemKey, wrap))
	return writeCredential(data, keyName, text)
}

// Load gives a node's credentials; an error that is fs.ErrNotExist when it has
// none (or only keys), else a *core.Fault.
func Load(data string) (*Credentials, error) {
	keys, err := LoadKeys(data)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(data, dirName, certName)
	blocks, _, err := readPEM(path, pemCert)
	if err != nil {
		return nil, err
	}
	if len(blocks) != 2 {
		return nil, damaged(path)
	}
	c, err := NewCredentials(keys, blocks[0], blocks[1])
	if err != nil {
		return nil, core.Faultf(core.CodeConfig, "%s: %v", path, err).WithHint("%s", damaged(path).Hint)
	}
	return c, nil
}

// Save keeps a node's certificate, durably: the old one or the new one is there
// at any time. The keys must be saved already.
func (c *Credentials) Save(data string) error {
	return writeCredential(data, certName, slices.Concat(encodePEM(pemCert, c.Certificate), encodePEM(pemCert, c.CA)))
}

// MarkFounded notes, durably, that the cluster was founded by this node.
func MarkFounded(data string) error { return writeCredential(data, markName, nil) }

// KeepToken keeps the token by which a node has joined, durably: it may need it again.
func KeepToken(data string, t Token) error {
	dir := filepath.Join(data, dirName)
	if err := writeFile(dir, joinName, []byte(t.Reveal()+"\n")); err != nil {
		return core.Faultf(core.CodeIO, "cannot store the token in %s: %v", dir, err)
	}
	return nil
}

// KeptToken gives that token, if there is one.
func KeptToken(data string) (t Token, kept bool, err error) {
	text, err := os.ReadFile(filepath.Join(data, dirName, joinName))
	if errors.Is(err, fs.ErrNotExist) {
		return Token{}, false, nil
	}
	if err != nil {
		return Token{}, false, core.Faultf(core.CodeIO, "%v", err)
	}
	t, err = ParseToken(string(text))
	return t, err == nil, err
}

// DropToken deletes it: the node joined by another since.
func DropToken(data string) error {
	if err := os.Remove(filepath.Join(data, dirName, joinName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return core.Faultf(core.CodeIO, "%v", err)
	}
	return nil
}

// KeepSeed durably stores the address of the member that has let a node in. After an automatic
// rejoin, the node may know no other.
func KeepSeed(data, addr string) error {
	dir := filepath.Join(data, dirName)
	if err := writeFile(dir, seedName, []byte(addr+"\n")); err != nil {
		return core.Faultf(core.CodeIO, "cannot store a member's address in %s: %v", dir, err)
	}
	return nil
}

// KeptSeeds returns what KeepSeed has stored, or nothing.
func KeptSeeds(data string) []string {
	text, _ := os.ReadFile(filepath.Join(data, dirName, seedName))
	if at, err := netip.ParseAddrPort(string(bytes.TrimSpace(text))); err == nil { // a name is a seed already
		return []string{at.String()}
	}
	if _, _, err := net.SplitHostPort(string(bytes.TrimSpace(text))); err == nil {
		if own, err := Load(data); err == nil && own.IsWorker() { // it may know no other way to its cluster
			return []string{string(bytes.TrimSpace(text))}
		}
	}
	return nil
}

// KeepMachine durably stores the record of the machine that owns the keys. It lies beside them,
// so that every version of hb removes it or sets it aside with them.
func KeepMachine(data string, record []byte) error {
	dir := filepath.Join(data, dirName)
	if err := writeFile(dir, hostName, record); err != nil {
		return core.Faultf(core.CodeIO, "cannot record this machine in %s: %v", dir, err)
	}
	return nil
}

// KeptMachine returns what KeepMachine has stored.
func KeptMachine(data string) ([]byte, error) {
	return os.ReadFile(filepath.Join(data, dirName, hostName))
}

// FoundedHere says whether it was.
func FoundedHere(data string) bool {
	_, err := os.Stat(filepath.Join(data, dirName, markName))
	return err == nil
}

// Remove deletes a node's credentials: they are void.
func Remove(data string) error {
	return os.RemoveAll(filepath.Join(data, dirName))
}

// Move durably moves the credentials of one directory to a data directory that has none.
func Move(from, data string) error {
	to := filepath.Join(data, dirName)
	err := os.Rename(filepath.Join(from, dirName), to)
	if err == nil {
		err = replace.SyncName(to)
	}
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot store credentials in %s: %v", to, err)
	}
	return nil
}

// DropFounding durably deletes the certificate and the mark of a founding that was cut short.
func DropFounding(data string) error {
	for _, name := range []string{certName, markName} {
		path := filepath.Join(data, dirName, name)
		err := os.Remove(path)
		if err == nil {
			err = replace.SyncName(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return core.Faultf(core.CodeIO, "%v", err)
		}
	}
	return nil
}

// SetAside moves a node's credentials out of the way, durably, within its data
// directory, and says where to; empty if there were none.
func SetAside(data string) (string, error) {
	from := filepath.Join(data, dirName)
	for i := 1; ; i++ {
		to := filepath.Join(data, fmt.Sprintf("aside-%s-%d", dirName, i))
		if _, err := os.Lstat(to); err == nil {
			continue
		}
		err := os.Rename(from, to)
		if errors.Is(err, fs.ErrNotExist) {
			return "", nil
		}
		if err == nil {
			err = replace.SyncName(from)
		}
		if err != nil {
			return "", core.Faultf(core.CodeIO, "cannot move the old credentials aside: %v", err)
		}
		return to, nil
	}
}

func damaged(path string) *core.Fault {
	return AsDamage(core.Faultf(core.CodeConfig, "%s is damaged", path))
}

// AsDamage marks a fault as being about a file of the credentials that is damaged or missing, and adds
// what to do about it.
func AsDamage(f *core.Fault) *core.Fault {
	return f.WithCause(core.CauseDamagedCredentials).
		WithHint("restore it from a backup; or run hb join --replace TOKEN, or on the only voter hb recover --new-authority")
}

// IsDamage reports whether err says that a file of the credentials is damaged or unreadable.
func IsDamage(err error) bool {
	return errors.Is(err, core.CauseError(core.CauseDamagedCredentials))
}

// Present reports whether a data directory has a key or a certificate, sound or not.
func Present(data string) bool {
	_, key := os.Lstat(filepath.Join(data, dirName, keyName))
	_, cert := os.Lstat(filepath.Join(data, dirName, certName))
	return key == nil || cert == nil
}

// readPEM returns the blocks of a file, and its whole text.
func readPEM(path, kind string) (blocks [][]byte, text []byte, err error) {
	text, err = os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil, err
	case errors.Is(err, fs.ErrPermission):
		return nil, nil, core.Faultf(core.CodeDenied, "%v", err).WithHint("only the user who runs the node may read it: as root, chown -R %d %s", os.Getuid(), shellwords.Quote(filepath.Dir(filepath.Dir(path))))
	case errors.Is(err, syscall.EIO):
		return nil, nil, AsDamage(core.Faultf(core.CodeIO, "%v", err))
	case errors.Is(err, syscall.ENOTDIR):
		dir := filepath.Dir(path)
		for _, err := os.Stat(dir); err != nil && len(dir) > 1; _, err = os.Stat(dir) {
			dir = filepath.Dir(dir)
		}
		return nil, nil, core.Faultf(core.CodeConfig, "%s is a file, but must be a directory", dir).
			WithHint("if the file does not belong to hb, move it away; or choose another data directory with --data")
	case err != nil:
		return nil, nil, core.Faultf(core.CodeIO, "%v", err)
	}
	for b := text; len(bytes.TrimSpace(b)) > 0; {
		block, rest := pem.Decode(b)
		if block == nil || block.Type != kind {
			return nil, nil, damaged(path)
		}
		blocks, b = append(blocks, block.Bytes), rest
	}
	return blocks, text, nil
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// writeCredential replaces a file as a whole, durably.
func writeCredential(data, name string, text []byte) error {
	dir := filepath.Join(data, dirName)
	if err := writeFile(dir, name, text); err != nil {
		return core.Faultf(core.CodeIO, "cannot store credentials in %s: %v", dir, err)
	}
	return nil
}

func writeFile(dir, name string, text []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}
	err := replace.Write(filepath.Join(dir, name), func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
	if err != nil {
		return err
	}
	return replace.SyncName(dir)
}
