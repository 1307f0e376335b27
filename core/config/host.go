package config

import (
	"net/netip"
	"os"
	"strings"

	"hb/core"
)

// HostName is what a node is called that nobody gave a name: as its host is, up to the
// first dot unless that name is an IP address.
func HostName() (string, *core.Fault) {
	host, err := os.Hostname()
	if err != nil {
		return "", core.Faultf(core.CodeConfig, "cannot read this machine's host name: %v", err).WithHint("name the node with --name")
	}
	return nameOfHost(host)
}

func nameOfHost(host string) (string, *core.Fault) {
	name := ShortHost(host)
	if problem := checkName(name); problem != "" {
		return "", core.Faultf(core.CodeConfig, "the host name %q cannot be the node's name: %s", host, problem).
			WithHint("name the node with --name")
	}
	return name, nil
}

// ShortHost returns a host name without its domain. An IP address has none, and stays whole.
func ShortHost(host string) string {
	if _, err := netip.ParseAddr(host); err == nil {
		return host
	}
	name, _, _ := strings.Cut(host, ".")
	return name
}
