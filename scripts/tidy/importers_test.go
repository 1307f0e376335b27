package tidy

import (
	"slices"
	"strings"
)

// reserved is a package that only some files may import.
type reserved struct {
	pkg   string   // it and all under it
	files []string // a file, or a directory that ends in "/"
	why   string
}

func reservedPackages() []reserved {
	return []reserved{
		{"hb/core/daemon", []string{"commands/host/node.go", "commands/host/ephemeral.go", "commands/demo/demo.go", "scripts/cmd/bench/workers_sessions.go", "scripts/cmd/badworker/", "core/daemon/"}, "only these commands run a node"},
		{"hb/core/tasks/runnerd", []string{"commands/app.go"}, "it is a program, which only the entry point starts; a daemon uses core/tasks/runnerlink"},
		{"hb/core/consensus/store", []string{"core/", "scripts/", "commands/host/", "commands/doctor/", "commands/call/startup.go"}, "other commands ask a node, and leave its files alone"},
		{"hb/core/trust/pki", []string{"core/", "scripts/", "commands/host/", "commands/doctor/", "commands/call/startup.go"}, "other commands ask a node, and leave its keys alone"},
		{"hb/core/control", []string{"core/", "scripts/", "commands/fakenode/"}, "commands use core/client and core/api, like any other program"},
		{"hb/core/sim", []string{"commands/demo/simulate.go", "commands/demo/simulate_balance.go", "commands/demo/simulate/", "core/sim/", "scripts/"}, "the simulator is no part of a node"},
		{"github.com/olekukonko/tablewriter", []string{"commands/render/"}, "how rows look is decided in one place"},
		{"golang.org/x/image", []string{"commands/demo/simulate/chart/"}, "how figures look is decided in one place"},
		{"github.com/BurntSushi/toml", []string{"core/config/"}, "TOML becomes a checked Config in one place"},
		{"github.com/hashicorp/go-sockaddr", []string{"netutil/"}, "interfaces are chosen in one place"},
		{"go.etcd.io/raft", []string{"core/", "scripts/peers/"}, "commands know of a leader and a log, not of raft"},
		{"pgregory.net/rapid", nil, "it is for tests"},
		{"github.com/rogpeppe/go-internal", []string{"commands/apptest/"}, "it is for tests"},
		{"hb/commands/apptest", nil, "it is for tests"},
		{"hb/scripts/fakeclock", nil, "it is for tests"},
		{"hb/commands/fakenode", []string{"commands/apptest/"}, "it is for tests"},
		{"testing", []string{"scripts/fakeclock/", "core/sim/simtest/", "core/membership/detect/detecttest/", "core/wire/alloctest/", "core/wire/released/", "core/client/clienttest/", "netutil/nettest/", "core/daemon/service/servicetest/", "core/text/shellwords/shelltest/", "commands/apptest/"}, "it is for tests"},
	}
}

// importersRule: some packages have one importer.
var importersRule = rule{
	name: "importers",
	why:  "a library with one importer can be replaced in one place, and does not weigh on those who need it not",
	check: func(t *tree) (found []finding) {
		for _, f := range t.pick(func(f *file) bool { return !f.test }) {
			for _, pkg := range f.imported() {
				for _, r := range reservedPackages() {
					if (pkg == r.pkg || strings.HasPrefix(pkg, r.pkg+"/")) && !r.allows(f.path) {
						found = append(found, t.at(f, t.importLine(f, pkg), "imports %s: %s", pkg, r.why))
					}
				}
			}
		}
		return found
	},
	bad: []fixture{
		{"commands/cluster/members.go": "package commands\n\nimport _ \"hb/core/daemon\"\n"},
		{"commands/cluster/wait.go": "package commands\n\nimport _ \"hb/core/control\"\n"},
		{"commands/host/node.go": "package commands\n\nimport _ \"hb/core/sim\"\n"},
		{"commands/cluster/members.go": "package commands\n\nimport _ \"github.com/olekukonko/tablewriter/tw\"\n"},
		{"core/node/a.go": "package node\n\nimport _ \"github.com/BurntSushi/toml\"\n"},
		{"core/node/a.go": "package node\n\nimport _ \"pgregory.net/rapid\"\n"},
	},
	good: fixture{
		"commands/host/node.go": "package commands\n\nimport _ \"hb/core/daemon\"\n",
		"commands/node_test.go": "package commands\n\nimport _ \"testing\"\n",
		"core/config/a.go":      "package config\n\nimport _ \"github.com/BurntSushi/toml\"\n",
	},
}

func (r reserved) allows(path string) bool {
	return slices.ContainsFunc(r.files, func(place string) bool {
		return path == place || strings.HasSuffix(place, "/") && strings.HasPrefix(path, place)
	})
}
