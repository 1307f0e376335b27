package taskopt

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/client"
)

// A slurmForm is an option of sbatch, and what hb has in its place.
type slurmForm struct {
	option string // a regular expression for the option's names
	flags  string
	given  bool // the user has given those flags
}

// slurmForms returns the options of sbatch that hb has flags for, and whether spec has each flag. A
// spec omits amounts and limits of zero, so those are looked up in o.
func (o *Options) slurmForms(spec *api.Spec) []slurmForm {
	amounts := slices.Concat(spec.Need, splitNeeds(o.Need))
	needs := func(name string) bool {
		return slices.ContainsFunc(amounts, func(word string) bool { return strings.HasPrefix(word, name+"=") })
	}
	isPlaced := len(spec.Where) > 0 || spec.On != "" || spec.Pool != ""
	impliesOnce := (spec.On != "" || spec.All) && !spec.Rerun
	return []slurmForm{
		{"--cpus-per-task|-c", "--need cpus=N", needs("cpus")},
		{"--mem|--mem-per-cpu|--mem-per-gpu", "--need mem=SIZE", needs("mem")},
		{"--gres|--gpus.*|-G", "--need gpu=N", needs("gpu")},
		{"--time|-t", "--time-limit DURATION", spec.TimeLimit > 0 || o.Given["time-limit"]},
		{"--array|-a", "--array 1-N", spec.Array > 0},
		{"--partition|-p|--constraint|-C", "--where TAG=VALUE", isPlaced},
		{"--nodelist|-w", "--on NODE", isPlaced},
		{"--dependency|-d", "--after ID", len(spec.After)+len(spec.AfterEnded) > 0},
		{"--begin|-b", "--at TIME", spec.At != nil},
		{"--chdir|-D", "--cwd DIR", spec.Cwd != ""},
		{"--signal", "--signal USR1 --grace DURATION", spec.Signal != ""},
		{"--no-requeue", "--once", spec.Once || impliesOnce},
	}
}

// harmlessDirective matches the options of sbatch that change neither what a job does nor what it gets.
const harmlessDirective = `^(--(job-name|account|comment|mail-type|mail-user|qos|wckey|nice|requeue)|-[JAq])=` +
	`|^(--nodes|--ntasks|--ntasks-per-node|-N|-n)=1$|^--export=ALL$`

// directives returns the options in the #SBATCH lines of a script, each as NAME=VALUE. Like sbatch, it
// reads only the comments before the first command.
func directives(script string) (options []string) {
	for line := range strings.Lines(script) {
		if text := strings.TrimSpace(line); text != "" && text[0] != '#' {
			break
		}
		rest, found := strings.CutPrefix(line, "#SBATCH")
		if !found {
			continue
		}
		rest = regexp.MustCompile(`"[^"]*"|'[^']*'|\s#.*`).ReplaceAllString(rest, "")
		// Each option gets a line of its own, so that none is taken for the value of the one before.
		rest = regexp.MustCompile(`\s+-`).ReplaceAllString(rest, "\n-")
		for _, m := range regexp.MustCompile(`\n(--[\w-]+|-\w)[= \t]*(\S*)`).FindAllStringSubmatch(rest, -1) {
			options = append(options, m[1]+"="+m[2])
		}
	}
	return options
}

// programTexts returns the words of a prepared job's command, and the beginning of each script that it runs.
func (o *Options) programTexts(job *client.Job) []string {
	texts := append(slices.Clone(job.Spec.Argv), fileHead(o.Script)) // Argv has a script from stdin
	for _, word := range o.Command[:min(2, len(o.Command))] {        // ./job.sh, or bash job.sh
		if !filepath.IsAbs(word) {
			word = filepath.Join(o.Cwd, word)
		}
		texts = append(texts, fileHead(word))
		if !strings.HasSuffix(word, "sh") && !strings.HasPrefix(filepath.Base(word), "python") {
			break
		}
	}
	return texts
}

// programText returns all of programTexts as one text.
func (o *Options) programText(job *client.Job) string { return strings.Join(o.programTexts(job), "\n") }

// checkSlurm returns an error if a prepared job was written for Slurm and would behave differently
// under hb. If stored is not nil and runs the same command, what it already lacks causes only a
// warning.
func (o *Options) checkSlurm(c *console.Console, job *client.Job, stored *api.Spec) error {
	if !keepsCommand(&job.Spec, stored) {
		stored = nil
	}
	var options []string
	for _, text := range o.programTexts(job) {
		options = append(options, directives(text)...)
	}
	if err := o.checkDirectives(c, options, &job.Spec, stored); err != nil {
		return err
	}
	text := o.programText(job)
	for _, pair := range [][2]string{{"SLURM_ARRAY_TASK_ID", "HB_ARRAY_INDEX"}, {"SLURM_CPUS_PER_TASK", "HB_CPUS"}, {"SLURM_JOB_ID", "HB_TASK_ID"}, {"SLURM_SUBMIT_DIR", "PWD"}} {
		sets := func(s string) bool { return strings.Contains(s, pair[0]+"=") }
		if !strings.Contains(text, pair[0]) || sets(text) || slices.ContainsFunc(o.Env, sets) {
			continue
		}
		needsIndex := pair[1] == "HB_ARRAY_INDEX" && o.Array != "" && !strings.Contains(text, pair[1])
		hasLacked := stored != nil && keepsElements(&job.Spec, stored) && !slices.ContainsFunc(stored.Env, sets)
		if needsIndex && !hasLacked {
			return call.Usagef("hb does not set %s, so all elements would do the same", pair[0]).WithHint("use %s", pair[1])
		}
		c.Warn("hb does not set "+pair[0], "use "+pair[1])
	}
	return nil
}

// checkDirectives returns an error for #SBATCH options that affect the job and that no flag replaces.
// An option that stored already runs without causes only a warning. stored may be nil.
func (o *Options) checkDirectives(c *console.Console, options []string, spec, stored *api.Spec) error {
	forms := o.slurmForms(spec)
	var ignored, unmet, flags, foreign []string
	for _, option := range options {
		name, _, _ := strings.Cut(option, "=")
		i := slices.IndexFunc(forms, func(f slurmForm) bool { return regexp.MustCompile("^(" + f.option + ")$").MatchString(name) })
		switch {
		case regexp.MustCompile(harmlessDirective).MatchString(option):
			ignored = addOnce(ignored, name)
		case i >= 0 && forms[i].given:
		case stored != nil && (i < 0 || !o.slurmForms(stored)[i].given):
			ignored = addOnce(ignored, name)
		case i < 0:
			unmet = addOnce(unmet, name)
			foreign = addOnce(foreign, name)
		default:
			unmet = addOnce(unmet, name)
			flags = addOnce(flags, forms[i].flags)
		}
	}
	if len(unmet) == 0 {
		if len(ignored) > 0 {
			c.Warn("hb ignores these options of #SBATCH lines: "+strings.Join(ignored, ", "), "")
		}
		return nil
	}
	var hints []string
	if len(flags) > 0 {
		hints = append(hints, "give them as flags: --here --all-env "+strings.Join(flags, " "))
	}
	if len(foreign) > 0 {
		hints = append(hints, "hb has no flag for "+strings.Join(foreign, ", "))
	}
	hints = append(hints, "to do without a line, begin it with ##SBATCH", "see hb-batch(7)")
	return call.Usagef("hb does not obey #SBATCH lines, so the job would run without %s", strings.Join(unmet, ", ")).
		WithHint("%s", strings.Join(hints, "; "))
}

// addOnce appends a word to a list that lacks it.
func addOnce(list []string, word string) []string {
	if slices.Contains(list, word) {
		return list
	}
	return append(list, word)
}

// fileHead returns the beginning of a regular text file, or "".
func fileHead(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 16<<10))
	if err != nil || slices.Contains(head, 0) {
		return ""
	}
	return string(head)
}
