package commands

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/cluster"
	"hb/commands/cmdline"
	"hb/commands/guide"
	"hb/commands/tasks"
)

func completionCommand() *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "complete commands, flags and names in bash, zsh or fish",
		ArgsUsage: "SHELL",
		Description: `Prints a script for tab completion in bash, zsh or fish. The script completes
hb's commands and flags. It also completes the names of members, tags, tasks,
schedules, locks and keys. Each time you press Tab, the script gets the names
from this node, and waits at most a second for them.

hb's packages install the script for you. Without a package, add one line to the
configuration of your shell. In ~/.bashrc:

    source <(hb completion bash)

In ~/.zshrc, after compinit:

    source <(hb completion zsh)

In ~/.config/fish/config.fish:

    hb completion fish | source

To get the same completions in another program, run "hb completion words --
WORDS...". WORDS is the command line so far, without the leading hb. hb prints
the possible completions of the last word, one per line. Each is followed by a
tab and a description. The special line ":files" means that a file name is
possible, too.`,
		Action: call.Action(1, runCompletion),
	}
}

func runCompletion(c *call.Call) error {
	if len(c.Words) == 0 {
		return call.Usagef("hb completion needs a shell: bash, zsh or fish")
	}
	scripts := map[string]string{"bash": bashCompletion, "zsh": zshCompletion, "fish": fishCompletion}
	if script, known := scripts[c.Words[0]]; known && !c.HasDashes {
		_, err := fmt.Fprint(c.Stdout, script)
		return err
	}
	if c.Words[0] != "words" {
		return call.Usagef("hb completion %s: must be bash, zsh or fish", c.Words[0])
	}
	from := cmdline.Sources{MemberStatuses: cluster.MemberStatuses(), TaskStatuses: tasks.TaskStatuses(), Sockets: func() []string {
		sockets, _ := c.Sockets() // without a socket the node offers no candidates
		return sockets
	}}
	from.Guides = guide.Names()
	for _, line := range cmdline.Complete(withAllCommands(c.App), from, c.Rest) {
		if _, err := fmt.Fprintln(c.Stdout, line); err != nil {
			return err
		}
	}
	return nil
}

const bashCompletion = `# bash completion of hb
_hb() {
	local line files=
	COMPREPLY=()
	while IFS= read -r line; do
		case $line in
		:files) files=yes ;;
		*)
			line=${line%%$'\t'*}
			# What goes into the line must be read as one word.
			[[ $line != *[!A-Za-z0-9._:/@%+=,-]* ]] || printf -v line %q "$line"
			COMPREPLY+=("$line")
			;;
		esac
	done < <("${COMP_WORDS[0]/#\~/$HOME}" completion words -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
	[ -z "$files" ] || compopt -o default 2>/dev/null
	# A name that is not whole yet, like members=, takes no space behind it.
	[[ ${#COMPREPLY[@]} != 1 || ${COMPREPLY[0]} != *= ]] || compopt -o nospace 2>/dev/null
}
complete -F _hb hb
`

const zshCompletion = `#compdef hb
_hb() {
	local line files= tab=$'\t'
	local -a candidates
	for line in "${(@f)$("${(Q)words[1]}" completion words -- "${(@Q)words[2,CURRENT]}" 2>/dev/null)}"; do
		case $line in
		'') ;;
		:files) files=yes ;;
		*$tab*) candidates+=("${${line%%$tab*}//:/\\:}:${line#*$tab}") ;;
		*) candidates+=("${line//:/\\:}") ;;
		esac
	done
	[[ -n $candidates ]] && _describe -V hb candidates
	[[ -n $files ]] && _files
}
if [[ $funcstack[1] == _hb ]]; then
	_hb "$@"
else
	compdef _hb hb
fi
`

const fishCompletion = `# fish completion of hb
function __hb_complete
	set -l words (commandline -opc)
	set -l current (commandline -ct)
	for line in (command $words[1] completion words -- $words[2..-1] "$current" 2>/dev/null)
		if test "$line" = :files
			__fish_complete_path "$current"
		else
			echo $line
		end
	end
end
complete -c hb -f -k -a '(__hb_complete)'
`
