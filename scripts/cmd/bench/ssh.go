package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// machines are ssh servers on loopback addresses of this machine, as peers of as many nodes.
type machines struct {
	dir     string
	servers []*exec.Cmd
}

const sshPort = 22022

// sshMachines starts n of them; nil: this machine lacks one of the programs, or has no network
// of its own for them.
func (b *bench) sshMachines(n int, needs ...string) (*machines, error) {
	for _, program := range append(needs, "ssh", "ssh-keygen", "/usr/sbin/sshd") {
		if _, err := exec.LookPath(program); err != nil {
			return nil, nil
		}
	}
	if os.Getenv(ownNetwork) == "" || os.Getuid() != 0 {
		return nil, nil
	}
	dir, err := os.MkdirTemp(b.dir, "ssh")
	if err != nil {
		return nil, err
	}
	m := &machines{dir: dir}
	for _, name := range []string{"host", "id"} {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", m.path(name)).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("ssh-keygen: %w: %s", err, out)
		}
	}
	if err := os.MkdirAll("/run/sshd", 0o755); err != nil { // sshd insists on it
		return nil, err
	}
	config := fmt.Sprintf("Port %d\nUser root\nIdentityFile %s\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n", sshPort, m.path("id"))
	clush := fmt.Sprintf("[Main]\nfanout: 64\nssh_options: -F %s\n", m.path("config"))
	for name, text := range map[string]string{"config": config, "clush.conf": clush} {
		if err := os.WriteFile(m.path(name), []byte(text), 0o600); err != nil {
			return nil, err
		}
	}
	for i := range n {
		if err := m.serve(sshAddress(i)); err != nil {
			m.end()
			return nil, err
		}
	}
	return m, nil
}

// serve starts one more server, in the network of the calling thread. Flags are further ones for sshd.
func (m *machines) serve(address string, flags ...string) error {
	server := exec.Command("/usr/sbin/sshd", "-D", "-f", "/dev/null", "-h", m.path("host"), "-o", fmt.Sprint("Port=", sshPort),
		"-o", "ListenAddress="+address, "-o", "AuthorizedKeysFile="+m.path("id.pub"), "-o", "StrictModes=no",
		"-o", "PermitRootLogin=yes", "-o", "PidFile=none", "-o", "MaxStartups=100", "-o", "UsePAM=no", "-o", "Subsystem=sftp internal-sftp")
	server.Args = append(server.Args, flags...)
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		return err
	}
	m.servers = append(m.servers, server)
	return nil
}

func sshAddress(i int) string { return fmt.Sprintf("127.0.3.%d", i+1) }

func (m *machines) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machines) end() {
	for _, server := range m.servers {
		server.Process.Kill()
		server.Wait()
	}
}

// time runs a shell command with the paths of these machines in its environment, as soon as
// they answer, and returns how long it took.
func (m *machines) time(ctx context.Context, command string) (time.Duration, error) {
	environment := append(os.Environ(), "DIR="+m.dir, "ALL="+strings.TrimSuffix(sshAddress(0), "1")+fmt.Sprintf("[1-%d]", len(m.servers)), "ONE="+sshAddress(0))
	for {
		probe := exec.CommandContext(ctx, "ssh", "-F", m.path("config"), sshAddress(len(m.servers)-1), "true")
		if probe.Run() == nil {
			break
		}
		if err := ctx.Err(); err != nil {
			return 0, fmt.Errorf("the ssh servers do not answer: %w", err)
		}
	}
	syscall.Sync() // earlier writes must not count
	from := time.Now()
	run := exec.CommandContext(ctx, "sh", "-c", command)
	run.Env = environment
	if out, err := run.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w: %s", command, err, out)
	}
	return time.Since(from), nil
}
