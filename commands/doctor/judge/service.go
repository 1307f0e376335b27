package judge

// start returns how to start this machine's node.
func (f *Facts) start() string {
	if f.NoUnit {
		return "hb node"
	}
	return "systemctl start hb.service, or hb node"
}

// stop returns how to stop this machine's node.
func (f *Facts) stop() string {
	if f.NoUnit {
		return "stop hb node"
	}
	return "systemctl stop hb.service"
}

// restart returns how to restart this machine's node.
func (f *Facts) restart() string {
	if f.NoUnit {
		return "stop hb node and start it again"
	}
	return "systemctl restart hb.service"
}

// reload makes this machine's node read hb.toml again.
const reload = "hb config reload"

// nodeLog returns where to read the log of this machine's node.
func (f *Facts) nodeLog() string {
	if f.NoUnit {
		return "the stderr of hb node"
	}
	return "journalctl -u hb.service -n 50"
}

// raiseFileLimit returns how to let this machine's node open more files.
func (f *Facts) raiseFileLimit() string {
	if f.NoUnit {
		return "ulimit -n 65536 before hb node; then restart it"
	}
	return "LimitNOFILE=65536 in the unit (systemctl edit hb.service), or ulimit -n 65536 before hb node; then restart it"
}
