package inspect

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/files/planted"
)

// ReportCommand returns the command hb report.
func ReportCommand() *cli.Command {
	return &cli.Command{
		Name:      "report",
		Usage:     "collect data about a problem in one file, without secrets",
		ArgsUsage: "[FILE|-]",
		Description: `Writes a tar.gz file that you can give to whoever helps you with a problem. The
file has the cluster's status, members, voters, log positions, events and
metrics. It also has this machine's configuration, hb's version, facts from
/proc, and hb's messages from the system journal.

hb prints a list of the contents. The default FILE is hb-report-HOST-TIME.tar.gz
in the current directory. If FILE is "-", the report goes to stdout, and the
list to stderr.

The report omits each task's arguments, environment, input, output and --key. It
also omits join tokens and private keys. It lists the latest entries of the
replicated log, but without the text of notes and commands. In the copied
journal messages, hb masks whatever looks like a password. The report does
contain the names and addresses of members, and the names of tasks and tags.
Read it before you send it.

If no node is running, hb collects what it can, and the report lists what is
missing.

Examples:

    hb report`,
		Action: call.PlainAction(1, runReport),
	}
}

// collectTimeout limits the collection of each part of a report.
const collectTimeout = 10 * time.Second

// report holds the files of hb report while they are collected.
type report struct {
	files   []reportFile
	missing []string
	now     time.Time
}

type reportFile struct {
	name string
	text []byte
}

// add adds a file, with secrets redacted.
func (b *report) add(name string, text []byte) {
	b.files = append(b.files, reportFile{name, redact(text)})
}

// addMissing records why a file is missing, with secrets redacted.
func (b *report) addMissing(what string, why error) {
	b.missing = append(b.missing, string(redact([]byte(what+": "+render.Safe(why.Error())))))
}

// addJSON adds a document as JSON.
func (b *report) addJSON(name string, doc any, err error) {
	var text bytes.Buffer
	if err == nil {
		err = render.JSON(&text, doc)
	}
	if err != nil {
		b.addMissing(name, err)
		return
	}
	b.add(name, text.Bytes())
}

func runReport(c *call.Call) error {
	b := &report{now: time.Now().UTC()}
	cl, err := c.Client()
	if err != nil {
		b.addMissing("what the node says", err)
	} else {
		b.addNode(c.Context.Context, cl)
	}
	b.addConfig(c)
	b.addMachine()
	b.addJournal(c.Context.Context)
	b.addVersions(c)
	if len(b.missing) > 0 {
		b.add("missing.txt", []byte(strings.Join(b.missing, "\n")+"\n"))
	}
	return writeBundle(c, b)
}

// addNode adds everything that the node shows to a reader. It stops once the node is unreachable.
func (b *report) addNode(ctx context.Context, cl *client.Client) {
	cl.NoReconnect = true
	for _, q := range []struct {
		name string
		ask  func(context.Context) (any, error)
	}{
		{"status.json", func(ctx context.Context) (any, error) { return cl.Status(ctx) }},
		{"members.json", func(ctx context.Context) (any, error) { return cl.Members(ctx) }},
		{"leader.json", func(ctx context.Context) (any, error) { return cl.Leader(ctx, true) }},
		{"voters.json", func(ctx context.Context) (any, error) { return cl.Voters(ctx) }},
		{"log-positions.json", func(ctx context.Context) (any, error) { return cl.Positions(ctx) }},
		{"keys.json", func(ctx context.Context) (any, error) { return cl.Keys(ctx) }},
		{"locks.json", func(ctx context.Context) (any, error) { return cl.Locks(ctx) }},
		{"tasks-defined.json", func(ctx context.Context) (any, error) { return cl.Defined(ctx) }},
		{"tasks.json", func(ctx context.Context) (any, error) { return redactedTasks(ctx, cl) }},
		{"log.json", func(ctx context.Context) (any, error) { return redactedLog(ctx, cl) }},
		{"events.json", func(ctx context.Context) (any, error) { return lastEvents(ctx, cl) }},
	} {
		once, cancel := context.WithTimeout(ctx, collectTimeout)
		doc, err := q.ask(once)
		cancel()
		b.addJSON(q.name, doc, err)
		if err != nil && (client.IsTemporary(err) || errors.Is(err, client.ErrTimeout)) && q.name == "status.json" {
			return
		}
	}
	once, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	text, err := cl.Metrics(once)
	if err != nil {
		b.addMissing("metrics.txt", err)
		return
	}
	b.add("metrics.txt", text)
}

// reportTasks, reportEntries and reportEvents are how many of each are taken in.
const reportTasks, reportEntries, reportEvents = 500, 500, 5000

// redactedTasks returns the latest tasks without their arguments and environment.
func redactedTasks(ctx context.Context, cl *client.Client) (*api.Tasks, error) {
	list, err := cl.TaskPage(ctx, client.TaskQuery{Newest: reportTasks})
	if err != nil {
		return nil, err
	}
	for i := range list.Tasks {
		t := &list.Tasks[i]
		if t.Name = programOnly(t.Name); len(t.Argv) > 0 && programOnly(t.Argv[0]) != t.Argv[0] {
			t.Name = redacted // it is what follows the last slash of the line
		}
		t.Argv, t.Args, t.Key = nil, nil, nil
	}
	return list, nil
}

// redactedLog returns the kinds and times of the latest log entries.
func redactedLog(ctx context.Context, cl *client.Client) (any, error) {
	s, err := cl.Status(ctx)
	if err != nil {
		return nil, err
	}
	commit, _ := strconv.ParseUint(render.Index(s.Commit), 10, 64) // 0 reports the whole log
	from := commit - min(commit, reportEntries)
	entries := []*api.Entry{}
	err = call.ReadLog(ctx, cl, from, false, func(*client.GapError) {}, func(e *api.Entry) error {
		if e.Kind == "commands" { // other entries contain no text from users
			e.Text = ""
		}
		for i := range e.Commands {
			e.Commands[i].Text, e.Commands[i].Base64 = nil, nil
		}
		entries = append(entries, e)
		return nil
	})
	return struct {
		Entries []*api.Entry `json:"entries"`
	}{entries}, err
}

func lastEvents(ctx context.Context, cl *client.Client) (any, error) {
	events := []*api.Event{}
	err := cl.Events(ctx, client.EventQuery{Since: "0"}, func(e *api.Event, _ client.Place) error {
		events = append(events, redactEvent(e))
		return nil
	})
	return struct {
		Events []*api.Event `json:"events"`
	}{events[max(0, len(events)-reportEvents):]}, err
}

// redactEvent cuts from an event about a task what may quote its command, directory or input: the
// task's name, which tasks.json has, and the reason that follows the status.
func redactEvent(e *api.Event) *api.Event {
	switch e.Kind {
	case "task-submitted":
		e.Detail = redacted
	case "task-done":
		if status, _, found := strings.Cut(e.Detail, ": "); found {
			e.Detail = status + ": " + redacted
		}
	}
	return e
}

// addConfig adds the configuration without the arguments and environment of tasks.
func (b *report) addConfig(c *call.Call) {
	file, _ := c.ConfigPath()
	if file == "" {
		b.addMissing("hb.toml", errors.New("there is none; the defaults hold"))
		return
	}
	conf, findings := config.Load(file)
	for _, f := range findings {
		b.addMissing("hb.toml", errors.New(f.Key+": "+f.Problem)) // the value itself may be a secret
	}
	if len(findings) > 0 {
		return
	}
	for _, t := range conf.Tasks {
		redactArguments(t.Command)
		for i, kv := range t.Env {
			name, _, _ := strings.Cut(kv, "=")
			t.Env[i] = name + "=" + redacted
		}
	}
	redactArguments(conf.Node.Reboot)
	for i, seed := range conf.Cluster.Seeds {
		if words := strings.Fields(seed); strings.HasPrefix(seed, config.ExecSeed) {
			redactArguments(words)
			conf.Cluster.Seeds[i] = strings.Join(words, " ")
		}
	}
	b.add("hb.toml", []byte(conf.TOML()))
}

// redactArguments redacts all words of a command but the program. A command line that stands in
// the program's place is cut after its first word.
func redactArguments(command []string) {
	for i, word := range command {
		if command[i] = redacted; i == 0 {
			command[i] = programOnly(word)
		}
	}
}

// programOnly cuts the name of a task or program after its first word: a command that was typed
// as one quoted word has its arguments there.
func programOnly(name string) string {
	if at := strings.IndexFunc(name, unicode.IsSpace); at >= 0 {
		return name[:at] + " " + redacted
	}
	return name
}

// addMachine adds files of /proc. It omits the kernel's command line and the mount table, which may
// contain passwords.
func (b *report) addMachine() {
	for _, name := range []string{
		"/proc/version", "/proc/uptime", "/proc/loadavg", "/proc/meminfo", "/proc/stat",
		"/proc/pressure/cpu", "/proc/pressure/io", "/proc/pressure/memory",
		"/proc/net/dev", "/proc/net/snmp", "/proc/net/sockstat", "/proc/net/route", "/proc/net/if_inet6",
		"/proc/sys/net/core/rmem_max", "/proc/sys/kernel/hostname", "/proc/self/limits", "/etc/os-release",
	} {
		text, err := os.ReadFile(name)
		if err != nil {
			if !errors.Is(err, fs.ErrNotExist) {
				b.addMissing(name, err)
			}
			continue
		}
		b.add("machine"+strings.TrimPrefix(name, "/proc"), text)
	}
}

// addJournal adds the node's messages from systemd's journal.
func (b *report) addJournal(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	text, err := exec.CommandContext(ctx, "journalctl", "--unit=hb.service", "--lines=2000", "--no-pager", "--output=short-iso-precise").Output()
	if err != nil {
		b.addMissing("journal.txt", err)
		return
	}
	b.add("journal.txt", text)
}

func (b *report) addVersions(c *call.Call) {
	b.add("versions.txt", fmt.Appendf(nil, "hb %s\n%s %s/%s\nuid %d\nat %s\n", c.App.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH, os.Getuid(), b.now.Format(time.RFC3339)))
}

// writeBundle writes the report, readable only by its owner, and lists its contents.
func writeBundle(c *call.Call, b *report) error {
	name := fmt.Sprintf("hb-report-%s-%s", hostName(), b.now.Format("20060102T150405Z"))
	file, list := name+".tar.gz", c.Stdout
	if len(c.Words) > 0 {
		file = c.Words[0]
	}
	packed, err := b.pack(name)
	if err != nil {
		return core.Faultf(core.CodeInternal, "the report cannot be packed: %v", err)
	}
	if file == "-" {
		list = c.Stderr
		if c.Quiet {
			list = io.Discard
		}
		if _, err := c.Stdout.Write(packed); err != nil {
			return err
		}
	} else if err := writeNew(file, packed); err != nil {
		return err
	}
	if c.IsJSON() && file != "-" {
		return render.JSON(list, b.doc(file))
	}
	t := &render.Table{Header: []string{"FILE", "BYTES"}}
	for _, f := range b.files {
		t.Rows = append(t.Rows, []string{f.name, fmt.Sprint(len(f.text))})
	}
	if c.Format == "plain" {
		return t.Plain(list)
	}
	if err := t.Write(list, 0, false); err != nil {
		return err
	}
	for _, line := range b.missing {
		if c.Quiet {
			break
		}
		fmt.Fprintf(c.Stderr, "hb: not in it: %s\n", line)
	}
	if file != "-" {
		_, err = fmt.Fprintf(list, "written to %s\n", render.Safe(file))
	}
	return err
}

// doc returns the JSON output of hb report (schema hb.report/1).
func (b *report) doc(file string) any {
	type entry struct {
		Name  string `json:"name"`
		Bytes int    `json:"bytes"`
	}
	doc := struct {
		Schema  string   `json:"schema"`
		File    string   `json:"file"`
		Files   []entry  `json:"files"`
		Missing []string `json:"missing"`
	}{"hb.report/1", file, []entry{}, append([]string{}, b.missing...)}
	for _, f := range b.files {
		doc.Files = append(doc.Files, entry{f.name, len(f.text)})
	}
	return doc
}

// pack makes the tar.gz, in a directory of the report's name.
func (b *report) pack(name string) ([]byte, error) {
	var out bytes.Buffer
	zip := gzip.NewWriter(&out)
	pack := tar.NewWriter(zip)
	for _, f := range b.files {
		head := &tar.Header{Name: path.Join(name, f.name), Mode: 0o600, Size: int64(len(f.text)), ModTime: b.now, Format: tar.FormatPAX}
		if err := pack.WriteHeader(head); err != nil {
			return nil, err
		}
		if _, err := pack.Write(f.text); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(pack.Close(), zip.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// writeNew writes a file, and fails if it exists.
func writeNew(name string, text []byte) error {
	if link := planted.Examine(name).Link; link != nil {
		return core.Faultf(core.CodeDenied, "hb does not follow this link: %v", link)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		_, err = f.Write(text)
		err = errors.Join(err, f.Close())
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return core.Faultf(core.CodeIO, "%s is there already", name).WithHint("name another file")
	case err != nil:
		return core.Faultf(core.CodeIO, "cannot write the report: %v", err)
	}
	return nil
}

// hostName returns the host name in a form that suits a file name.
func hostName() string {
	host, _ := os.Hostname()
	host = strings.Map(func(r rune) rune {
		if r == '/' || r <= ' ' || r > '~' {
			return '_'
		}
		return r
	}, host)
	if host == "" {
		return "unnamed"
	}
	return host
}
