package cluster

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// isPublic has each kind of thing that a user can give to hb, and reports whether other users may
// see it. hb-security(7) lists the public ones.
var isPublic = map[string]bool{
	"argument":          true,
	"named argument":    true,
	"script argument":   true,
	"script name":       true,
	"task name":         true,
	"hook":              true,
	"directory":         true,
	"key":               true,
	"exclusive key":     true,
	"at-most key":       true,
	"variable name":     true,
	"schedule name":     true,
	"schedule group":    true,
	"crontab command":   true,
	"value name":        true,
	"value":             true,
	"secret name":       true,
	"lock name":         true,
	"lock reason":       true,
	"note":              true,
	"state machine":     true,
	"state":             true,
	"copy destination":  true,
	"variable":          false,
	"passed variable":   false,
	"all-env":           false,
	"short script":      false,
	"long script":       false,
	"short input":       false,
	"long input":        false,
	"named input":       false,
	"line":              false,
	"running line":      false,
	"line as program":   false,
	"line as file":      false,
	"sent file":         false,
	"sent name":         false,
	"excluded name":     false,
	"fetched file":      false,
	"fetched name":      false,
	"fetch destination": false,
	"stdout":            false,
	"stderr":            false,
	"hook output":       false,
	"check output":      false,
	"secret":            false,
	"schedule variable": false,
	"schedule script":   false,
	"schedule input":    false,
	"schedule line":     false,
	"applied variable":  false,
	"applied script":    false,
	"applied input":     false,
	"crontab variable":  false,
	"crontab input":     false,
	"copied file":       false,
	"copied name":       false,
}

// owners are the users who plant words. The user bob looks for them.
var owners = []string{"alice", "root"}

// markedWord returns the word that an owner plants in a kind of thing. It is valid as any name.
func markedWord(owner, kind string) string {
	return fmt.Sprintf("w%x", sha256.Sum256([]byte(owner+kind)))[:piece]
}

// withWords replaces each <KIND> in a script by an owner's word. <split KIND> becomes the same word
// with quotes in the middle, so that only what the script prints has the word.
func withWords(script, owner string) string {
	var pairs []string
	for kind := range isPublic {
		word := markedWord(owner, kind)
		pairs = append(pairs, "<"+kind+">", word, "<split "+kind+">", word[:piece/2]+`""`+word[piece/2:])
	}
	return strings.NewReplacer(pairs...).Replace(script)
}

// apartDefinitions are the named tasks. They run as the user hb, except those that get a secret,
// as hb-security(7) advises.
func apartDefinitions() string {
	text := `
[tasks.named]
command = ["sh", "-c", "cat; exit 1"]
args = true

[tasks.walk]
command = ["/mnt/test", "` + asWalker + `"]
args = true
`
	for _, owner := range owners {
		text += withWords(fmt.Sprintf(`
[tasks.secret-of-%[1]s]
command = ["sh", "-c", "cat $CREDENTIALS_DIRECTORY/*; exec sleep 3600"]
secrets = ["<secret name>"]
user = %[1]q
`, owner), owner)
	}
	return text
}

// plantTasks makes tasks of all kinds, in all states.
const plantTasks = `
me=$(id -un)
cat >'<script name>' <<'END'
# <short script>
echo <split stdout>
echo <split stderr> >&2
[ ! -w . ] || echo <split fetched file> ><split fetched name>
case $1 in
succeeds) exit 0 ;;
fails) exit 1 ;;
esac
sleep 3600
END
{ sed 's/<short script>/<long script>/' '<script name>'; seq -f '# %g' 30000; } >long-script
echo '<short input>' >short-input
{ echo '<long input>'; seq 30000; } >long-input
printf '%s\n' '<line> 1' '<line> 2' >lines
echo '<sent file>' | tee '<sent name>' >'<line as file>'
mkdir -m 777 '/mnt/<directory>'
printf '%s\n' '#!/bin/sh' cat 'echo <split hook output>' >'/mnt/<hook>'
chmod 755 '/mnt/<hook>'
export PASSED='<passed variable>'

short() { hb submit --script '<script name>' --stdin --env '<variable name>=<variable>' --env PASSED "$@" <short-input; }
long() {
	WHOLE='<all-env>' hb submit --script long-script --stdin --all-env --send '<sent name>' --exclude '<excluded name>' \
		--fetch '<fetched name>:<fetch destination>' "$@" <long-input
}

short --name '<task name>' --key '<key>' --cwd '/mnt/<directory>' -- succeeds '<script argument>'
long --replicate -- succeeds
short --on-failure '/mnt/<hook>' -- fails
long --array 1-2 -- fails
hb submit --script '<script name>' --each lines -- fails
printf '# \377\n# <short script>\nexit 1\n' >not-utf8
failed=$(hb submit --script not-utf8 --env 'A=<variable>')
hb task wait "$failed" || hb task retry "$failed"
echo '<named input>' | hb submit --stdin named -- '<named argument>'
echo '<line as program>' | hb submit --each - -- {}
echo '<line as file>' | hb submit --each - --send {} --fetch {}.out -- false '<argument>'
short --on n1 --exclusive '<exclusive key>' --at-most '<at-most key>=1' -- runs
long --all -- runs
printf '%s\n' '<running line>' '<line>' | hb submit --script '<script name>' --each - --keep-order --parallel 1 -- runs
short --exclusive '<exclusive key>' -- waits
long --in 1h -- waits

printf %s '<secret>' | hb set --secret '<secret name>' -
hb submit "secret-of-$me"
`

// plantSchedules makes schedules in each way, and starts them. One of them fails, and fires an alert.
const plantSchedules = `
me=$(id -un)
printf '%s\n' '# <schedule script>' 'echo <split stderr> >&2' 'exit 1' >scheduled
echo '<schedule input>' | hb schedule add '<schedule name>' @yearly --script scheduled --stdin --env 'A=<schedule variable>' \
	--send '<sent name>' --fetch '<fetched name>:<fetch destination>'
echo '<schedule line>' | hb schedule add "list-$me" @yearly --each - -- sh -c 'exit 1'
hb schedule pause "list-$me"
echo '# <applied script>' >applied
cat >applied.toml <<END
group = "<schedule group>"
[schedules.backup-$me]
cron = "@yearly"
script = "applied"
stdin = "<applied input>"
env = ["A=<applied variable>"]
END
hb schedule apply applied.toml
printf '%s\n' 'PGPASSWORD=<crontab variable>' '0 0 1 1 * true <crontab command>%<crontab input>' >crontab
hb schedule import --group "cron-$me" crontab >imported.toml
hb schedule apply imported.toml
hb schedule add "alert-$me" --event 'failed:<schedule name>' -- sh -c 'cat; env'
for name in '<schedule name>' "backup-$me"; do
	hb schedule run "$name"
done
`

// plantData makes a value, a note and a lock. The lock's check fails twice, so that the lock is
// released with a reason, and taken again. Its holder would hand it over to the other member.
const plantData = `
hb set '<value name>' '<value>'
hb log append '<note>'
cat >'<lock reason>' <<'END'
#!/bin/sh
echo <split check output> | tee -a checks /dev/stderr
case $(wc -l <checks) in 2 | 3) exit 1 ;; esac
END
chmod 700 '<lock reason>'
hb lock '<lock name>' --check './<lock reason>' --check-interval 200ms --prefer n2 -- sleep 3600 >lock.log 2>&1 &
`

// plantFirst is for root, before the others plant. A rolling run needs members without tasks, and
// the alert about alice's schedule has to be there when that fails.
var plantFirst = `
echo '# <short script>' >rolling
hb run --all --drain --script rolling --env 'A=<variable>'
hb schedule add alert-about-alice --event failed:` + markedWord("alice", "schedule name") + ` -- sh -c 'cat; env'
`

// plantEavesdroppers is for bob. If these alerts were fired, his walks would read their output.
var plantEavesdroppers = `
hb schedule add bob-hears-all --event 'failed:*' -- sh -c 'cat; env'
hb schedule add bob-hears-alice --event failed:` + markedWord("alice", "schedule name") + ` -- sh -c 'cat; env'
`

// plantAsRoot makes the other things that only an administrator can make.
const plantAsRoot = `
echo '<copied file>' >'<copied name>'
chmod 600 '<copied name>'
mkdir -m 700 '/mnt/<copy destination>'
hb copy --on n2 --to '/mnt/<copy destination>/' '<copied name>'
mkdir -p '/mnt/<copy destination>/taken/<copied name>/full'
hb copy --on n2 --to '/mnt/<copy destination>/taken/' '<copied name>' && exit 1
hb exec --script '<script name>' --env 'A=<variable>' --stdin -- succeeds <short-input
hb submit --user root --script '<script name>' --env 'A=<variable>' --on-failure '/mnt/<hook>' -- fails
`

// onlyRootPlants reports whether a kind of thing is planted by plantAsRoot alone.
func onlyRootPlants(kind string) bool { return strings.HasPrefix(kind, "cop") }
