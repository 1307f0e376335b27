package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"hb/netutil/proxy"
)

// proxyName is the file with a worker's HTTP proxy. It is a credential, since it may have a password.
const proxyName = "proxy"

// KeepProxy durably stores the proxy with which a worker has joined.
func KeepProxy(data string, p *proxy.Proxy) error {
	return writeCredential(data, proxyName, p.Marshal())
}

// KeptProxy returns what KeepProxy has stored, or nil.
func KeptProxy(data string) (*proxy.Proxy, error) {
	path := filepath.Join(data, dirName, proxyName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var p *proxy.Proxy
	if err == nil {
		p, err = proxy.Unmarshal(text)
	}
	if err != nil {
		return nil, fmt.Errorf("the proxy in %s is ignored: %w", path, err)
	}
	return p, nil
}
