#!/bin/bash
# What compare and kernel share. They run as root, on a machine with systemd that they may ruin.
set -u
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8
exec </dev/null
passed=0 failed=0

# expect WHAT WANT GOT counts a comparison.
expect() {
	if [ "$2" = "$3" ]; then
		passed=$((passed + 1))
		return
	fi
	failed=$((failed + 1))
	echo "DIFFERS: $1"
	diff <(echo "$2") <(echo "$3") | head -n 20
}

# expect_between WHAT LOW HIGH GOT compares a whole number.
expect_between() {
	echo "$1: $4"
	expect "$1: $4 is between $2 and $3" 1 $((${4:--1} >= $2 && ${4:--1} <= $3))
}

# await COMMAND... repeats a command until it succeeds, and gives up after three minutes.
await() {
	local deadline=$((SECONDS + 180))
	until "$@" >/dev/null 2>&1; do
		((SECONDS < deadline)) || { echo "never: $*" >&2; exit 1; }
		sleep 0.1
	done
}

# job NAME [TOML] installs standard input as the program /srv/jobs/NAME, and defines a task for it.
job() {
	install -D /dev/stdin "/srv/jobs/$1"
	mkdir -p /etc/hb/hb.d
	printf '[tasks.%s]\ncommand = ["/srv/jobs/%s"]\n%s\n' "${1%.*}" "$1" "${2-}" >>/etc/hb/hb.d/jobs.toml
}

start_node() {
	systemd-sysusers hb.conf 2>/dev/null
	hb init --name n1 --bind 127.0.0.1:7117 --advertise 127.0.0.1 --allow-exec --slots 8 >/tmp/init 2>&1
	hb wait ready leader --timeout 3m || { cat /tmp/init; exit 1; }
}

# as_service ARG... runs a command as a service of the user hb. It is what hb is compared with.
as_service() { systemd-run -q --collect --pipe --wait --uid hb -E LANG -E HOME=/ -p IgnoreSIGPIPE=no "$@"; }

summarize() {
	echo "$passed passed, $failed failed"
	((passed > 0 && failed == 0))
}
