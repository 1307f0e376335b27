// Package machine tells the machine that owns a data directory from a clone of it, such as a second
// machine from one image. A clone has the keys of the original, and would vote, lead and run
// tasks in its name.
//
// A record beside the keys holds the machine ID, the hardware UUID and the host name. One of
// them changes in ordinary life, by a rename or a new mainboard, and is recorded anew. If two
// have changed, the machine counts as a clone. A value that is missing on either side counts as
// unchanged.
//
// # Containers
//
// In a container the UUID is that of the host, and is ignored. An application container (Docker,
// Podman, Kubernetes) is replaced at every update while its volume stays, so its machine ID is
// ignored too, and it never counts as a clone. A system container (LXC, systemd-nspawn) keeps its
// machine ID for life, and can.
//
// # Limits
//
// A clone that differs in one value only passes for the original, and so does one made before
// there was a record. The record guards against mistakes, not against an attacker.
package machine

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// The keys of an [Identity]. They are stored in the record, and shown to the user.
const (
	ID   = "machine ID"
	UUID = "hardware UUID"
	Host = "host name"
)

// An Identity holds the values that identify a machine. Unknown values are absent.
type Identity map[string]string

// Local returns the identity of this machine.
func Local() Identity {
	host, _ := os.Hostname() // empty is unknown
	return read(os.DirFS("/"), host, os.Getenv)
}

func read(root fs.FS, host string, getenv func(string) string) Identity {
	id := Identity{}
	id.set(Host, host)
	if inApplicationContainer(root, getenv) {
		return id
	}
	id.set(ID, contents(root, "etc/machine-id"))
	if getenv("container") == "" && !exists(root, ".dockerenv") && !exists(root, "run/systemd/container") {
		id.set(UUID, contents(root, "sys/class/dmi/id/product_uuid")) // only root may read it
	}
	return id
}

// set stores a value, unless it is a placeholder of the kernel, systemd or the firmware.
func (id Identity) set(key, value string) {
	value = strings.ToLower(strings.ToValidUTF8(strings.TrimSpace(value), "?"))
	placeholders := []string{"", "(none)", "localhost", "localhost.localdomain", "uninitialized"}
	blank := key != Host && (strings.Trim(value, "0-") == "" || strings.Trim(value, "f-") == "")
	if !blank && !slices.Contains(placeholders, value) {
		id[key] = value
	}
}

// inApplicationContainer reports whether a runtime has started this process from an image. Such
// runtimes mount a file over /etc/hostname. The file /.dockerenv proves nothing: it stays in
// virtual machines that were built from an image.
func inApplicationContainer(root fs.FS, getenv func(string) string) bool {
	dir, file := device(root, "etc"), device(root, "etc/hostname")
	return dir != 0 && file != 0 && dir != file || exists(root, "run/.containerenv") ||
		getenv("KUBERNETES_SERVICE_HOST") != "" || slices.Contains([]string{"docker", "podman", "oci"}, getenv("container"))
}

// device returns the file system that has a name, or 0 if that is unknown.
func device(root fs.FS, name string) uint64 {
	if info, err := fs.Lstat(root, name); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			return uint64(stat.Dev)
		}
	}
	return 0
}

func exists(root fs.FS, name string) bool {
	_, err := fs.Lstat(root, name)
	return err == nil
}

// contents returns the text of a file, or "" if it cannot be read.
func contents(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}
