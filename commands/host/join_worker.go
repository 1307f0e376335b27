package host

import (
	"hb/core/enroll"
)

// This file has the parts of hb join that concern mostly workers.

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

// warnOfName warns if the machine has taken the name of another that may still be starting, or if a
// worker keeps another name than the one that it was given.
func (s *setup) warnOfName(got *enroll.Admitted) {
	name := got.Credentials.Identity.Name
	if got.ReplacedUnstarted {
		s.Warn("--replace has removed another machine named "+name+", which had joined but not started yet",
			"if that one is still to run, give each machine its own --name; hb node --ephemeral picks a unique name")
	}
	if given := s.conf.Node.Name; got.Credentials.IsWorker() && given != "" && given != name {
		s.Warn("the name "+given+" is ignored: a worker keeps the name with which it has joined, "+name, "to rename it, run hb leave here, and join again")
	}
}
