package manual_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/cpuguy83/go-md2man/v2/md2man"
	"github.com/urfave/cli/v2"

	"hb/commands"
	"hb/commands/apptest"
	"hb/commands/cmdline"
	"hb/core/config"
)

var update = flag.Bool("update", false, "rewrite the generated files of the manual")

const manDir = "../../man"

// exitStatus is the part of hb(1) that every script needs.
func exitStatus() string {
	text := "# EXIT STATUS\n"
	for _, c := range append([][2]string{{"0", "yes, or success"}}, apptest.ExitCodes("../..")...) {
		text += "**" + c[0] + "**\n:   " + c[1] + "\n\n"
	}
	return text + "Commands that wait for a task (**run**, **submit --wait**, **task wait**) pass on the task's exit code. If a signal killed the task, the code is 128 plus the signal's number. If the result is unknown, the code is never 0.\n\n" +
		"If you press ^C, these commands end with the signal SIGINT, which a shell shows as exit code 130. A bash script that called them therefore stops too. If one of these commands writes to a closed pipe, as when you pipe its output into **head**, it exits 141.\n"
}

const durationWords = "Write a *DURATION* like 500ms, 10s, 5m, 1h30m, 7d or 2w, both in flags and in hb.toml. A day always counts as 24 hours.\n\n"

const environmentWords = `# ENVIRONMENT
**HB_SOCKET**, **HB_VIA**, **HB_CONFIG**, **HB_TIMEOUT**
:   defaults for the flags --socket, --via, --config and --timeout. HB_TIMEOUT does not apply to commands whose purpose is to wait, such as **wait**, **run** and **lock**.

**NO_COLOR**
:   if set and not empty: do not use colours.

**HB_LOCK_CODE**
:   set to 1 by hb.service. The node then locks its program code in RAM, so that it stays responsive when the machine runs out of memory.

**HB_TASK_ID**, **HB_ATTEMPT**, **HB_FENCE**, **HB_NODE**, **HB_NODE_ID**
:   set by hb for each task. HB_FENCE is a fencing token, a number that rises with each new attempt.
`

const fileWords = `# FILES
/etc/hb/hb.toml, /run/hb/hb.sock, /var/lib/hb
:   configuration, socket and data of a node that root runs

$XDG_CONFIG_HOME/hb/hb.toml, $XDG_RUNTIME_DIR/hb/hb.sock, $XDG_STATE_HOME/hb
:   configuration, socket and data of a node that another user runs

You can name a socket with --socket, with HB_SOCKET, or in hb.toml. If you name none, a command first looks for a node that you run yourself, and then tries /run/hb/hb.sock.
`

const viaWords = `# FROM ANOTHER MACHINE
With --via, a command talks to the node of another machine through ssh. The command has the rights of the user that you log in as:

    hb --via alice@web1 members
    export HB_VIA=alice@web1

If you forget that HB_VIA is set, you could change the wrong machine. So with
--via, you must name the member when you use **hb drain**, **hb resume**,
**hb tag** or **hb leave**:

    hb --via alice@web1 drain web1

Input, output and files also go through ssh. hb must be installed on the remote machine. Your first command with --via opens an ssh connection, which later commands reuse for ten minutes. **hb-relay**(1) shows how to restrict an ssh key so that it works only for --via.
`

const apiWords = "# LOCAL API\nThe node's socket speaks HTTP/1.1, and answers with the same JSON that --json prints. **hb-api**(7) lists the requests:\n\n" +
	"    curl --unix-socket /run/hb/hb.sock http://hb/v1/members\n\n" +
	"The section [socket] in **hb.toml**(5) says what each user may do. The same rights apply to the API and to hb's commands. The files that a task receives or produces are private. " +
	"You may read them only if you submitted the task, if it ran as your user, or if you are an administrator.\n"

// guides are the pages that are written by hand, as Markdown.
var guides = []string{"hb-alerts.7", "hb-batch.7", "hb-benchmarks.7", "hb-concepts.7", "hb-design.7", "hb-guarantees.7", "hb-jobs.7", "hb-library.7", "hb-operations.7", "hb-security.7", "hb-tutorial.7", "hb-workers.7"}

// manFiles returns the files of the manual by name: each page as roff and as Markdown, and the index.
var manFiles = sync.OnceValue(func() map[string][]byte {
	app := commands.App("")
	sources := map[string]string{"hb.1": hbPage(app), "hb.toml.5": config.Manual(), "hb-api.7": apiPage(), "hb-limits.7": limitsPage(), "hb-problems.7": problemsPage()}
	for _, c := range app.Commands {
		sources["hb-"+c.Name+".1"] = commandPage(c)
	}
	hosted := map[string]string{}
	for name, source := range sources {
		hosted[name] = toHosted(source)
	}
	for _, name := range guides {
		text, err := os.ReadFile(filepath.Join(manDir, name+".md"))
		if err != nil {
			panic(err)
		}
		hosted[name] = contentsSection().ReplaceAllString(string(text), "")
		sources[name] = toMd2man(hosted[name])
	}
	for name, text := range hosted {
		hosted[name] = withContents(text)
	}
	files := map[string][]byte{"README.md": []byte(manIndex(hosted))}
	for name, source := range sources {
		files[name], files[name+".md"] = []byte(wrapTables(string(md2man.Render([]byte(source))))), []byte(hosted[name])
	}
	for _, c := range app.Commands {
		for _, alias := range c.Aliases { // man finds these without the index of mandb
			files["hb-"+alias+".1"] = []byte(".so man1/hb-" + c.Name + ".1\n")
		}
	}
	return files
})

func hbPage(app *cli.App) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hb 1 \"\" \"hb\" \"User Commands\"\n==================================================\n\n")
	fmt.Fprintf(&b, "# NAME\nhb - %s\n\n# SYNOPSIS\n**hb** [*FLAGS*] *COMMAND* [*ARGUMENTS*]\n\n# DESCRIPTION\n", app.Usage)
	b.WriteString("hb turns Linux machines into one cluster. The members of the cluster find each other, detect failures and elect a leader. hb runs each task on the member that is likely to finish it first. " +
		"If that member fails, hb runs the task again elsewhere. All members hold the same replicated log of members, tasks, schedules, locks and values. " +
		"You can add notes of your own to that log (**hb log append**). " +
		"**hb demo** shows a cluster at work on one machine.\n\n" +
		"Each command talks to one node, which these pages call *this node*. Normally that is the node on the machine where you type the command. To use another node, give --socket or --via.\n\n" +
		"Commands print results on stdout and messages on stderr. Warnings are always printed, but tips appear only if stderr is a terminal. You can put flags anywhere on the command line, but hb stops looking for flags at a double dash (--).\n\n" +
		"Tables and messages are for people, and their wording may change. Scripts can rely on exit codes, the keys in **--json** and **-o jsonl**, " +
		"the order of the fields in **-o plain**, the kinds of events, and the names of metrics. Later versions may add keys, fields, events and metrics, but do not change the existing ones.\n\n# COMMANDS\n")
	cmdline.EachCategory(app.Commands, func(title string, commands []*cli.Command) {
		fmt.Fprintf(&b, "## %s\n", title)
		for _, c := range commands {
			fmt.Fprintf(&b, "**hb-%s**(1)\n:   %s\n\n", c.Name, marked(c.Usage))
		}
	})
	b.WriteString("# FLAGS\n" + flagList(app.Flags) + durationWords + exitStatus() + "\n" + environmentWords + "\n" + fileWords + "\n" + viaWords + "\n" + apiWords)
	b.WriteString("\n# SEE ALSO\n**hb-tutorial**(7), **hb-concepts**(7), **hb-operations**(7), **hb-problems**(7), **hb-jobs**(7), **hb-alerts**(7), **hb-batch**(7), **hb-workers**(7), **hb-design**(7), **hb-guarantees**(7), **hb-security**(7), **hb-limits**(7), **hb-benchmarks**(7), **hb-library**(7), **hb-api**(7), **hb.toml**(5)\n")
	return b.String()
}

func commandPage(c *cli.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hb-%s 1 \"\" \"hb\" \"User Commands\"\n==================================================\n\n", c.Name)
	// mandb finds a page by each name in this line.
	fmt.Fprintf(&b, "# NAME\nhb-%s - %s\n\n# SYNOPSIS\n", strings.Join(c.Names(), ", hb-"), marked(c.Usage))
	for _, path := range cmdline.Paths(c) {
		for line := range strings.SplitSeq(cmdline.Synopsis(path), "\n") {
			fmt.Fprintf(&b, "%s\n\n", marked(line))
		}
	}
	description, examples, _ := strings.Cut(c.Description, "\nExamples:\n")
	fmt.Fprintf(&b, "# DESCRIPTION\n%s\n\n", prose(description))
	if len(c.Flags) > 0 {
		b.WriteString("# FLAGS\n" + flagList(c.Flags))
	}
	if examples != "" {
		b.WriteString("# EXAMPLES" + prose(examples) + "\n\n")
	}
	for _, path := range cmdline.Paths(c)[1:] {
		sub := path[len(path)-1]
		description, examples, _ := strings.Cut(sub.Description, "\nExamples:\n")
		fmt.Fprintf(&b, "# %s\n%s: %s.\n\n", strings.ToUpper(cmdline.FullName(path)), cmdline.FullName(path), marked(sub.Usage))
		if strings.HasPrefix(c.Description, description) { // hb task list is hb tasks
			description = "Prints the same list as hb " + c.Name + " without a subcommand."
		}
		b.WriteString(prose(description) + "\n\n")
		if flags := flagList(sub.Flags); flags != flagList(c.Flags) {
			b.WriteString(flags)
		}
		if examples != "" {
			b.WriteString("Examples:\n" + prose(examples) + "\n\n")
		}
	}
	b.WriteString("# SEE ALSO\n**hb**(1) has the flags of all commands and the exit codes.\n")
	return b.String()
}

func flagList(flags []cli.Flag) string {
	var b strings.Builder
	cmdline.EachGroup(flags, func(title string, flags []cli.Flag) {
		if title != "" {
			fmt.Fprintf(&b, "## %s\n", title)
		}
		for _, f := range flags {
			form, meaning := cmdline.Describe(f)
			fmt.Fprintf(&b, "**%s**\n:   %s\n\n", marked(form), marked(meaning))
		}
	})
	return b.String()
}

// marked keeps Markdown from reading something into plain words.
func marked(s string) string {
	return strings.NewReplacer("*", `\*`, "_", `\_`, "<", `\<`, "[", `\[`, "]", `\]`, "|", `\|`, "`", "\\`").Replace(s)
}

// helpHeading matches a heading in the description of a command.
var helpHeading = lazyRegexp(`^[A-Z][A-Z ,()]+$`)

// prose marks a description, but for its indented examples.
func prose(s string) string {
	var out []string
	for line := range strings.SplitSeq(s, "\n") {
		if helpHeading().MatchString(line) {
			line = "## " + line
		} else if !strings.HasPrefix(line, "    ") {
			line = marked(line)
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n")
}

// pathOf returns where a file of the manual belongs. A roff page is in the directory of its section.
func pathOf(name string) string {
	if strings.HasSuffix(name, ".md") {
		return filepath.Join(manDir, name)
	}
	return filepath.Join(manDir, "man"+name[len(name)-1:], name)
}

func TestManPagesSayWhatTheHelpSays(t *testing.T) {
	pages := manFiles()
	for name, want := range pages {
		file := pathOf(name)
		if *update {
			if err := os.WriteFile(file, want, 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is not what the commands say now (go test ./commands/manual -update mends it): %v", file, err)
		}
	}
	present, err := filepath.Glob(manDir + "/*.[157]*")
	if err != nil {
		t.Fatal(err)
	}
	roff, err := filepath.Glob(manDir + "/man[157]/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range append(present, roff...) {
		name := filepath.Base(file)
		if pages[name] == nil || file != pathOf(name) {
			t.Errorf("%s belongs to no command", file)
		}
	}
}

func TestManPagesRenderWithoutWarnings(t *testing.T) {
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("SKIPPED: groff is not installed, so how the man pages render is NOT tested in this run")
	}
	for name, text := range manFiles() {
		if strings.HasSuffix(name, ".md") {
			continue
		}
		cmd := exec.Command("groff", "-t", "-man", "-Tutf8", "-ww", "-z", "-P-c")
		cmd.Dir = manDir // as man does, for the pages of aliases
		cmd.Stdin = bytes.NewReader(text)
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestEveryCommandAndFlagIsExplained(t *testing.T) {
	app := commands.App("")
	for _, c := range app.Commands {
		for _, path := range cmdline.Paths(c) {
			last := path[len(path)-1]
			if last.Usage == "" || last.Description == "" {
				t.Errorf("%s is not explained", cmdline.FullName(path))
			}
			for _, f := range last.Flags {
				if _, meaning := cmdline.Describe(f); meaning == "" {
					t.Errorf("%s %v is not explained", cmdline.FullName(path), f.Names())
				}
			}
		}
	}
}
