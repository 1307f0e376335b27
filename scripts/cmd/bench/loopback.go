package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// maxNamespaces is the largest crowd whose hosts have network namespaces. A bridge copies each
// broadcast for every port, so the hosts of a larger crowd are loopback addresses.
const maxNamespaces = 250

// loopbackHosts returns n hosts that share this process's network.
func loopbackHosts(n int) ([]*host, error) {
	var hosts []*host
	for k := range n {
		hosts = append(hosts, &host{addr: fmt.Sprintf("127.77.%d.%d", (k+1)/250, (k+1)%250+1)})
	}
	return hosts, nft(`table ip bench {
		set muted { type ipv4_addr; }
		chain input { type filter hook input priority 0; ip saddr @muted drop; ip daddr @muted drop; }
	}`)
}

func (h *host) onLoopback() bool { return h.netns == nil }

// muteAddress drops all packets from and to a loopback host, or ends that.
func (h *host) muteAddress(on bool) error {
	script := "add element ip bench muted { " + h.addr + " }\n"
	if !on { // deleting an element that is not there is an error
		script += "delete element ip bench muted { " + h.addr + " }\n"
	}
	return nft(script)
}

func nft(script string) error {
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft: %w: %s", err, out)
	}
	return nil
}
