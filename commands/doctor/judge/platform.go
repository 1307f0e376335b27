package judge

import "fmt"

// platform judges the versions of Linux and systemd. Facts.cgroups says what Linux lacks before 5.14.
func (f *Facts) platform() (findings []Finding) {
	var major, minor int
	if n, _ := fmt.Sscanf(f.Kernel, "%d.%d", &major, &minor); n == 2 && (major < 4 || major == 4 && minor < 18) {
		findings = append(findings, warn("old-kernel", "Linux %s is older than 4.18, the oldest that hb supports", f.Kernel).
			because("before 4.13 the node cannot tell who calls it, and tasks get no cgroups").
			mend("upgrade the kernel"))
	}
	if !f.NoUnit && f.Systemd != 0 && f.Systemd < 244 {
		findings = append(findings, warn("old-systemd", "with systemd %d, systemctl restart hb ends the running tasks", f.Systemd).
			because("RestartKillSignal= needs systemd 244; an upgrade of the package keeps the tasks all the same").
			mend("to keep them: systemctl kill --kill-who=main -s USR1 hb, and once the node has ended, systemctl start hb"))
	}
	return findings
}
