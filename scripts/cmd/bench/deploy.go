package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

const (
	deployMembers = 10
	deployBytes   = 50_000_000
	deployTrials  = 5
	deployGoal    = 0.2 // of Ansible's time
)

// These commands run in a directory that has the release in app. Both run the release's programs in a
// directory that has a copy of app, with the machine's name in HB_NODE.
const (
	deployWithHB      = `exec --parallel 1 --exclusive deploy --name deploy --send app --check ./app/healthy -- ./app/install`
	deployWithAnsible = `LC_ALL=C.UTF-8 ANSIBLE_CONFIG="$DIR/ansible.cfg" ansible-playbook -i inventory deploy.yml`
)

// ansibleConfig reuses the ssh connections, and keeps all of Ansible's files in the directory of the machines.
const ansibleConfig = `[defaults]
interpreter_python = /usr/bin/python3
local_tmp = %[1]s/tmp
remote_tmp = %[1]s/tmp
[ssh_connection]
pipelining = true
ssh_args = -F %[1]s/config -o ControlMaster=auto -o ControlPersist=5m -o ControlPath=%[1]s/%%h.ssh
control_path_dir = %[1]s
`

// ansiblePlaybook copies only the large file, because Ansible needs several round trips for each file.
// The two programs are on the machines already.
const ansiblePlaybook = `- hosts: all
  serial: 1
  gather_facts: false
  environment: {HB_NODE: "{{ inventory_hostname }}"}
  tasks:
    - copy: {src: app/payload, dest: "{{ stage }}/app/payload"}
    - command: {cmd: ./app/install, chdir: "{{ stage }}"}
    - command: {cmd: ./app/healthy, chdir: "{{ stage }}"}
`

// deploy compares a rollout of hb exec with one of Ansible. The two take turns, so that other load on the
// machine slows both.
func (b *bench) deploy(ctx context.Context) ([]row, error) {
	name := fmt.Sprintf("a rollout of %d MB to %d members in turn (median of %d)", deployBytes/1_000_000, deployMembers, deployTrials)
	m, err := b.sshMachines(0, "ansible-playbook", "/usr/bin/python3")
	if err != nil {
		return nil, err
	}
	if m == nil {
		return []row{{name, "not measured: Ansible or sshd is not installed, or not root", "", true}}, nil
	}
	defer m.end()
	nodes, end, err := b.cluster(deployMembers)
	if err != nil {
		return nil, err
	}
	defer end()
	err = settled(ctx, nodes)
	if err != nil {
		return nil, err
	}
	defer m.closeConnections()
	err = m.prepareDeploy(nodes)
	if err != nil {
		return nil, err
	}
	var ours, theirs []time.Duration
	for range 1 + deployTrials {
		took, err := m.timeRollout(ctx, nodes, fmt.Sprintf("%q --socket %q %s", b.hb, nodes[0].socket(), deployWithHB))
		if err != nil {
			return nil, err
		}
		ours = append(ours, took)
		took, err = m.timeRollout(ctx, nodes, deployWithAnsible)
		if err != nil {
			return nil, err
		}
		theirs = append(theirs, took)
	}
	// The first trial opens the connections, and does not count.
	hb := summarizeTimes(ours[1:])
	ansible := summarizeTimes(theirs[1:])
	ratio := hb.median / ansible.median
	return []row{
		{name, fmt.Sprintf("%s; %.2f × Ansible", hb.format(inTime), ratio), fmt.Sprintf("≤ %.1f ×", deployGoal), ratio <= deployGoal},
		{"  Ansible with serial: 1, over reused connections", ansible.format(inTime), "", true},
	}, nil
}

// prepareDeploy starts an ssh server for each node, and writes the release's programs and Ansible's files.
func (m *machines) prepareDeploy(nodes []*instance) error {
	installed := fmt.Sprintf(`%q/"$HB_NODE"`, m.path("installed"))
	install := "#!/bin/sh\nexec cp app/payload " + installed + "\n"
	healthy := "#!/bin/sh\nexec cmp -n 4096 app/payload " + installed + "\n"
	files := map[string]string{
		"ansible.cfg": fmt.Sprintf(ansibleConfig, m.dir),
		"deploy.yml":  ansiblePlaybook,
		"app/install": install,
		"app/healthy": healthy,
	}
	for k, node := range nodes {
		// With this home, root's .bashrc does not slow each of Ansible's commands.
		err := m.serve(sshAddress(k), "-o", "SetEnv=HOME="+m.dir)
		if err != nil {
			return err
		}
		files["inventory"] += fmt.Sprintf("%s ansible_host=%s stage=%s\n", node.name, sshAddress(k), m.path(node.name))
		files[node.name+"/app/install"] = install
		files[node.name+"/app/healthy"] = healthy
		files["installed/"+node.name] = ""
	}
	for name, text := range files {
		err := os.MkdirAll(filepath.Dir(m.path(name)), 0o755)
		if err != nil {
			return err
		}
		err = os.WriteFile(m.path(name), []byte(text), 0o755)
		if err != nil {
			return err
		}
	}
	return nil
}

// timeRollout puts new random bytes into the release, and times a command that rolls it out.
// It returns an error unless each node has those bytes afterwards.
func (m *machines) timeRollout(ctx context.Context, nodes []*instance, command string) (time.Duration, error) {
	payload := make([]byte, deployBytes)
	rand.Read(payload)
	err := os.WriteFile(m.path("app/payload"), payload, 0o644)
	if err != nil {
		return 0, err
	}
	took, err := m.time(ctx, `cd "$DIR" && `+command)
	if err != nil {
		return 0, err
	}
	for _, node := range nodes {
		got, err := os.ReadFile(m.path("installed/" + node.name))
		if err != nil {
			return 0, err
		}
		if !bytes.Equal(got, payload) {
			return 0, fmt.Errorf("%s: it has succeeded, but %s lacks the release", command, node.name)
		}
	}
	return took, nil
}

// closeConnections ends the ssh processes that Ansible has left behind. They would outlive the servers.
func (m *machines) closeConnections() {
	for k := range m.servers {
		address := sshAddress(k)
		// This fails if Ansible has not reached that server.
		_ = exec.Command("ssh", "-F", m.path("config"), "-S", m.path(address+".ssh"), "-O", "exit", address).Run()
	}
}
