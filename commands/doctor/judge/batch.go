package judge

import "strings"

// Batch has the settings of a machine that jobs in a shared directory depend on.
type Batch struct {
	// CachingMounts are the writable NFS mounts that remember for a while that a file is missing.
	CachingMounts []string
	// RemoveIPC says that tasks run as their submitters, whose shared memory logind removes.
	RemoveIPC bool
}

// batch names the settings that hb-batch(7) asks for. They are notes, since not every cluster runs
// such jobs.
func (f *Facts) batch() (found []Finding) {
	if dirs := f.Batch.CachingMounts; len(dirs) > 0 {
		found = append(found, Finding{ID: "nfs-lookupcache", Severity: Note, What: "NFS is mounted without lookupcache=positive: " + strings.Join(dirs, ", ")}.
			because("a file that a task has made on another machine can seem to be missing here for up to a minute").
			mend("add lookupcache=positive to the options in /etc/fstab, then unmount and mount it; see hb-batch(7)"))
	}
	if f.Batch.RemoveIPC {
		found = append(found, Finding{ID: "remove-ipc", Severity: Note, What: "logind has RemoveIPC=yes, and tasks run as their submitters"}.
			because("when a user logs out of this machine, that user's tasks lose their semaphores and files in /dev/shm").
			mend("under [Login] in /etc/systemd/logind.conf: RemoveIPC=no; then systemctl restart systemd-logind"))
	}
	return found
}
