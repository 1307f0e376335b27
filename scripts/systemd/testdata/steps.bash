# shellcheck shell=bash
# Every step begins with this file.
set -euo pipefail
shopt -s inherit_errexit
trap 'echo "failed: $BASH_COMMAND" >&2' ERR
files=/var/hb-packages
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8
if [ "$UID" = 0 ]; then
	export HOME=/home/admin # root's own home is shared with the host
	mkdir -p "$HOME"
fi
[ ! -d "/run/user/$UID" ] || export XDG_RUNTIME_DIR=/run/user/$UID
cd

# run EXAMPLE runs an example in a shell of its own. Its words in capitals are variables.
run() {
	local word text=$1
	for word in NODE ID NAME USER TOKEN PACKAGE; do
		text=${text// $word/ ${!word-$word}}
	done
	bash -e -o pipefail -c "$text"
}

# says PATTERN COMMAND… fails unless the command succeeds and prints a line that matches.
says() {
	local out
	out=$("${@:2}" 2>&1) && grep -qE -e "$1" <<<"$out" && return
	printf '%s: want success and %s, got:\n%s\n' "${*:2}" "$1" "$out" >&2
	return 1
}

# exits CODE COMMAND… fails unless the command exits with that code.
exits() {
	local code=0
	"${@:2}" 2>&1 || code=$?
	[ "$code" = "$1" ] && return
	echo "${*:2}: exit code $code, want $1" >&2
	return 1
}

# same WANT GOT fails unless the two are equal.
same() { diff <(echo "$1") <(echo "$2") >&2; }

# soon COMMAND… repeats a command until it succeeds, for up to 90 seconds.
soon() {
	local end=$((SECONDS + 90))
	while [ $SECONDS -lt $end ]; do
		"$@" >/dev/null 2>&1 && return
		sleep 0.3
	done
	"$@"
}

# define NAME TOML configures this machine as hb-jobs(7) says.
define() {
	mkdir -p /etc/hb/hb.d
	echo "$2" >"/etc/hb/hb.d/$1.toml"
	hb config reload >/dev/null
}

# program NAME LINE writes a script that stands for one of the reader's own.
program() {
	printf '#!/bin/sh\n%s\n' "$2" >"/usr/local/bin/$1"
	chmod 755 "/usr/local/bin/$1"
}

# ended NAME prints the output of all tasks of that name that have succeeded.
ended() {
	hb tasks --name "$1" --status succeeded -o plain | cut -f1 | xargs -rn1 hb logs
}

# heard NAME LINE… fails unless these lines are, in any order, all that the tasks of that name have printed.
heard() { same "$(printf '%s\n' "${@:2}" | sort)" "$(ended "$1" | sort)"; }

# upgraded fails while the cluster waits for a member's upgrade.
upgraded() { hb status --json | jq -e '.features.cluster == .features.here'; }

# start UNIT… starts units now and at each boot of a test machine.
start() {
	systemctl -q add-wants hb-test.target "$@"
	systemctl start "$@"
}

# start_slack serves an incoming webhook on port 8081, and writes its messages to /var/log/slack. As
# Slack documents it, it takes only a POST of a JSON object with a text, in which &, < and > are escaped.
start_slack() {
	systemd-run -u slack python3 -c '
import http.server, json, re
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        try:
            assert self.path == "/services/T0/B0/XXXX" and self.headers.get_content_type() == "application/json"
            text = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["text"]
            assert 0 < len(text) <= 40000 and not re.search("[<>]|&(?!amp;|lt;|gt;)", text)
        except Exception:
            return self.send_error(400, "invalid_payload")
        with open("/var/log/slack", "a") as log:
            print(json.dumps(text), file=log)
        self.send_response(200)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", 8081), Hook).serve_forever()'
}

# prepare_machine installs the programs that the examples use, and adds the user alice.
prepare_machine() {
	printf '127.0.0.1 localhost\n10.0.0.1 web1\n10.0.0.2 web2\n10.0.0.3 web3\n' >/etc/hosts
	printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d # steps start the services that they need
	chmod 755 /usr/sbin/policy-rc.d
	rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/* /usr/local/bin/hb /run/nologin
	rm -f /var/lib/man-db/auto-update # else each dpkg indexes all man pages
	ln -sf true /usr/bin/py3compile   # else each machine compiles all of Ansible, for minutes
	if compgen -G "$files/debian/*.deb"; then
		DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "$files"/debian/*.deb
	fi
	nginx -t # creates its directories
	install -d -o prometheus /var/lib/prometheus # missing if the package is the host's
	# A test machine is a chroot, in which Linux creates no user namespaces.
	mkdir -p /etc/systemd/system/prometheus.service.d
	printf '[Service]\nPrivateUsers=false\n' >/etc/systemd/system/prometheus.service.d/chroot.conf
	systemctl daemon-reload
	useradd --create-home --shell /bin/bash --password '*' alice
}

# on_terminal EXAMPLE runs an example on a terminal, and answers its question with yes.
on_terminal() { script --quiet --return --command "stty cols 80 rows 24; NO_COLOR=1 $1" /dev/null <<<y | tr -d '\r' | grep -vx y; }

# source_tree enters a copy of hb's source. Go uses the host's caches, since there is no network.
source_tree() {
	{ read -r GOROOT && read -r GOCACHE && read -r GOMODCACHE; } <$files/go.env
	export PATH=$GOROOT/bin:$PATH GOCACHE GOMODCACHE GOFLAGS=-trimpath GOPROXY=off
	mkdir -p source
	cd source
	tar -xf $files/source.tar
}

# task_in FILE prints the first task ID in a file.
task_in() { grep -oE '\b[0-9a-v]{26}\b' "$1" | sed -n 1p; }

# project NAME enters a directory that all machines share.
project() { mkdir -p "/srv/shared/$1" && cd "/srv/shared/$1"; }

# background EXAMPLE starts an example in a process group of its own, as a terminal would.
background() {
	rm -f job.exit
	# shellcheck disable=SC2016 # the inner shell expands it
	setsid -f env --default-signal=INT bash -c 'echo $$ >job.pid; trap : INT; bash -ec "$0"; echo $? >job.exit' "$1" >job.log 2>&1 </dev/null
}

# outcome waits for the end of that example, and prints its exit code.
outcome() {
	timeout 300 sh -c 'until test -s job.exit; do sleep 0.3; done' || true
	tail -n 40 job.log >&2
	cat job.exit
}

# idle fails if some task has not ended.
idle() { same '' "$(hb tasks --status queued,held,assigned,running,cancelling -o plain)"; }

# interrupt types Ctrl-C at that example, and fails if it leaves a task behind.
interrupt() {
	exits 1 idle >/dev/null
	kill -INT -- "-$(cat job.pid)"
	outcome
	soon idle
}
