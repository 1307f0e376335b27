package enroll

import (
	"cmp"
	"errors"
	"fmt"

	"hb/core/config"
	"hb/core/trust/pki"
	"hb/netutil/proxy"
)

// Proxies are the HTTP proxies that a worker was told of. Either may be nil.
type Proxies struct {
	// Use is the one for its connections.
	Use *proxy.Proxy
	// Keep is the one that a join stores with the credentials, for a node that lacks its environment.
	Keep *proxy.Proxy
}

// FindProxies returns the proxies of a worker. The value of cluster.proxy comes first, then
// HTTPS_PROXY, then what is stored in the data directory. A proxy without a password takes that of
// a later source for the same proxy. The error names the sources that were ignored as invalid.
func FindProxies(configured, data string) (Proxies, error) {
	env, envErr := proxy.FromEnvironment()
	if envErr != nil {
		envErr = fmt.Errorf("HTTPS_PROXY is ignored: %w", envErr)
	}
	stored, storedErr := pki.KeptProxy(data)
	if env != nil {
		env = env.WithUserOf(stored)
	}
	found := Proxies{Keep: cmp.Or(env, stored)}
	switch configured {
	case "":
		found.Use = found.Keep
	case config.NoProxy:
		return Proxies{}, nil
	default:
		p, err := proxy.Parse(configured, "")
		if err != nil {
			return found, fmt.Errorf("cluster.proxy is ignored: %w", err)
		}
		found.Use = p.WithUserOf(env).WithUserOf(stored)
	}
	return found, errors.Join(envErr, storedErr)
}
