// Command hb turns a handful of machines into one cluster.
package main

import (
	"os"

	"hb/commands/entry"
)

// version is that of this program; scripts/release sets it (-X main.version).
var version = "0.13.0"

func main() { os.Exit(entry.Main(version, os.Args)) }
