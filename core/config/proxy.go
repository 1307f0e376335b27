package config

import "hb/netutil/proxy"

// NoProxy, as Cluster.Proxy, makes a worker use no proxy, whatever its environment says.
const NoProxy = "none"

func checkProxy(s string) string {
	if s == NoProxy {
		return ""
	}
	p, err := proxy.Parse(s, "")
	switch {
	case err != nil:
		return err.Error()
	case p.HasUser():
		return "it has a user or password, and everybody can read this file; give those to hb join in HTTPS_PROXY"
	}
	return ""
}
