package taskopt

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/core/client"
)

// slurmForms has options of sbatch, and what hb has in their place.
var slurmForms = [][2]string{
	{"--job-name|-J", "--name NAME"},
	{"--cpus-per-task|-c", "--need cpus=N"},
	{"--mem", "--need mem=SIZE"},
	{"--gres|--gpus|-G", "--need gpu=N"},
	{"--time|-t", "--time-limit DURATION"},
	{"--array|-a", "--array 1-N"},
	{"--partition|-p|--constraint|-C", "--where TAG=VALUE"},
	{"--nodelist|-w", "--on NODE"},
	{"--dependency|-d", "--after ID"},
	{"--chdir|-D", "--cwd DIR"},
	{"--signal", "--signal USR1 --grace DURATION"},
}

// programText returns the command of a prepared job, and the beginning of the scripts that it runs.
func (o *Options) programText(job *client.Job) string {
	text := strings.Join(job.Spec.Argv, "\n") + "\n" + fileHead(o.Script) // Argv has a script from stdin
	for _, word := range o.Command[:min(2, len(o.Command))] {             // ./job.sh, or bash job.sh
		if !filepath.IsAbs(word) {
			word = filepath.Join(o.Cwd, word)
		}
		text += "\n" + fileHead(word)
		if !strings.HasSuffix(word, "sh") && !strings.HasPrefix(filepath.Base(word), "python") {
			break
		}
	}
	return text
}

// warnOfDirectives warns if the command or script of a prepared job was written for Slurm.
func (o *Options) warnOfDirectives(c *console.Console, job *client.Job) {
	text := o.programText(job)
	if strings.Contains(text, "\n#SBATCH") {
		flags := "--here --all-env"
		for _, form := range slurmForms {
			if regexp.MustCompile(`\n#SBATCH.*[ \t](` + form[0] + `)`).MatchString(text) {
				flags += " " + form[1]
			}
		}
		c.Warn("hb ignores #SBATCH lines", "give them as flags: "+flags+"; see hb-batch(7)")
	}
	for _, pair := range [][2]string{{"SLURM_ARRAY_TASK_ID", "HB_ARRAY_INDEX"}, {"SLURM_CPUS_PER_TASK", "HB_CPUS"}, {"SLURM_JOB_ID", "HB_TASK_ID"}, {"SLURM_SUBMIT_DIR", "PWD"}} {
		sets := func(s string) bool { return strings.Contains(s, pair[0]+"=") }
		if strings.Contains(text, pair[0]) && !sets(text) && !slices.ContainsFunc(o.Env, sets) {
			c.Warn("hb does not set "+pair[0], "use "+pair[1])
		}
	}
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
