package host

import (
	"hb/core/enroll"
)

// This file has the parts of hb join that concern only workers.

// findProxies looks for the HTTP proxy of a worker, and warns of settings that it cannot use.
func (s *setup) findProxies() {
	var err error
	s.proxies, err = enroll.FindProxies(s.conf.Cluster.Proxy, s.data)
	if err != nil {
		s.Warn(err.Error(), "a proxy is written as http://[USER:PASSWORD@]HOST:PORT")
	}
}

// printProxy says which proxy the node will use.
func (s *setup) printProxy(got *enroll.Admitted) {
	if s.proxies.Use != nil && got.Doubt == nil {
		s.notef("when it cannot connect directly, this worker uses the proxy %v", s.proxies.Use)
	}
}
