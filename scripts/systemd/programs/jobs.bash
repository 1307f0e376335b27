#!/bin/bash
# The programs that compare runs. They write files only to /srv/out.
# Those called stop-* create /srv/out/ready, and then run until they are stopped.

job python-pools.py <<'END'
#!/usr/bin/python3
import csv, multiprocessing, os, sys
from concurrent.futures import ProcessPoolExecutor
def square(n): return n * n
if __name__ == "__main__":
    with open("/srv/out/squares.csv", "w") as f:
        for method in "fork", "spawn", "forkserver":
            with ProcessPoolExecutor(2, multiprocessing.get_context(method)) as pool:
                csv.writer(f).writerow(pool.map(square, range(9)))
    print(os.path.basename(__file__), len(open(__file__).read()), "é")
    sys.exit(3)
END
job python-signals.py <<'END'
#!/usr/bin/env python3
import os, resource, subprocess, sys
print(oct(os.umask(0)), resource.getrlimit(resource.RLIMIT_NOFILE), repr(sys.stdin.read()), os.getcwd(), flush=True)
subprocess.run("grep SigBlk /proc/self/status; yes | head -n 1", shell=True)
END
job perl.pl <<'END'
#!/usr/bin/perl -w
use FindBin qw($RealBin $RealScript);
print "$RealScript is a file\n" if -f "$RealBin/$RealScript";
print sort <DATA>;
exit 4;
__DATA__
pear
apple
END
job node-fork.js <<'END'
#!/usr/bin/node
try { require("stray") } catch (e) { console.log(e.code) }
if (process.send) process.send(6 * 7);
else require("child_process").fork(__filename).on("message", n => console.log(n));
END
job node-module.mjs <<'END'
#!/usr/bin/node
import { Worker, isMainThread, parentPort } from "worker_threads";
if (isMainThread) new Worker(new URL(import.meta.url)).on("message", console.log);
else parentPort.postMessage("from a thread");
END
job ruby.rb <<'END'
#!/usr/bin/ruby
Process.wait(fork { File.write("/srv/out/data", DATA.read) })
puts File.basename(File.realpath(__FILE__)) if __FILE__ == $0
__END__
the rest
END
job php.php <<'END'
#!/usr/bin/php
<?php echo basename(__FILE__), " ", md5_file(__FILE__), "\n"; exit(5);
END
job tcl.tcl <<'END'
#!/usr/bin/tclsh
puts "[file tail [info script]] [exec seq 3 | tac]"
END
job gawk.awk <<'END'
#!/usr/bin/gawk -f
BEGIN { print "b\na" |& "sort"; close("sort", "to"); while (("sort" |& getline) > 0) print toupper($0 "é") >"/dev/stderr" }
END
job make.mk <<'END'
#!/usr/bin/make -sf
all:; $(MAKE) -j3 -f $(MAKEFILE_LIST) /srv/out/a /srv/out/b /srv/out/c && echo made
/srv/out/%:; echo $* >$@
END
job bash-logger.sh <<'END'
#!/bin/bash
exec > >(while read -r line; do sleep 0.01; echo "log: $line"; done >/srv/out/log; touch /srv/out/ready)
seq 60
END
job sh-again.sh <<'END'
#!/bin/sh
[ -n "$LOCKED" ] || LOCKED=1 exec flock /srv/out/lock "$0"
echo "${0##*/} has run itself" >/dev/stdout
END
job no-shebang.sh <<'END'
echo "a shell reads this"; exit 6
END
job gcc.sh <<'END'
#!/bin/sh -e
cd /srv/out; echo 'int main(void) { return 7; }' | gcc -xc -; ./a.out
END
job git.sh <<'END'
#!/bin/sh -e
export GIT_AUTHOR_DATE='@1000000000 +0000' GIT_COMMITTER_DATE='@1000000000 +0000'
cd /srv/out; git init -qb main; seq 9 >file; git add file
git -c user.name=hb -c user.email=hb@example.com commit -qm first; git log --stat; rm -rf .git
END
job sqlite-jq.sh <<'END'
#!/bin/sh
sqlite3 -json /srv/out/db 'create table t as select value from generate_series(1, 999); select * from t' | jq 'map(.value) | add'
END
job rsync-tar-xz.sh <<'END'
#!/bin/sh -e
rsync -r /srv/jobs /srv/out; tar -C /srv/out --sort=name --mtime=@0 -c jobs | xz -T2 | xz -d | cksum
END
job openssl.sh <<'END'
#!/bin/sh
head -c 300000 /dev/zero | openssl enc -aes-128-ctr -nosalt -pbkdf2 -k key -a
END
job parallel.sh <<'END'
#!/bin/sh
seq 4 | PARALLEL_HOME=/tmp parallel --will-cite -k 'echo job $PARALLEL_SEQ; false'
END

job stop-python.sh <<'END'
#!/bin/bash
/usr/bin/python3 -c '
import signal, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
open("/srv/out/ready", "w")
signal.sigwait([signal.SIGTERM])
time.sleep(1)
open("/srv/out/checkpoint", "w").write("whole")
print("saved")'
echo "not stopped"
END
job stop-node.sh <<'END'
#!/bin/sh
setsid /usr/bin/node -e '
process.on("SIGTERM", () => setTimeout(() => { fs.writeFileSync("/srv/out/state", "saved"); process.exit() }, 1000));
fs.writeFileSync("/srv/out/ready", ""); setInterval(() => 0, 1000)' &
wait
END
job stop-make.sh <<'END'
#!/bin/sh
cd /srv/out; echo 'half:; echo begun >$@; touch ready; exec sleep 600' | make -sf - 2>/dev/null
END
