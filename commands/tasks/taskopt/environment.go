package taskopt

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hb/commands/console"
	"hb/core/client"
)

// LocalVariables lists the variables that --all-env leaves out, because they belong to the caller's
// login, shell, service or machine. A name that ends in * stands for all that begin with it.
const LocalVariables = `    HB_* HOME USER LOGNAME MAIL SSH_* SUDO_* KRB5CCNAME GPG_TTY GPG_AGENT_INFO
    DISPLAY WAYLAND_DISPLAY XAUTHORITY DBUS_SESSION_BUS_ADDRESS XDG_RUNTIME_DIR
    XDG_SESSION_* XDG_SEAT* XDG_VTNR TERM TMUX TMUX_PANE STY PWD OLDPWD SHLVL _
    HOSTNAME HOST TMPDIR CUDA_VISIBLE_DEVICES ROCR_VISIBLE_DEVICES INVOCATION_ID
    JOURNAL_STREAM NOTIFY_SOCKET LISTEN_FD* LISTEN_PID WATCHDOG_PID WATCHDOG_USEC
    SYSTEMD_EXEC_PID MEMORY_PRESSURE_* CREDENTIALS_DIRECTORY RUNTIME_DIRECTORY`

// isLocal reports whether a variable is among LocalVariables.
func isLocal(name string) bool {
	for pattern := range strings.FieldsSeq(LocalVariables) {
		prefix, open := strings.CutSuffix(pattern, "*")
		if name == pattern || open && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// wasSetByHB reports whether this process is part of a task for whose processors hb has set the
// variable. A task that it submits has processors of its own.
func wasSetByHB(name, value string) bool {
	cpus, err := strconv.ParseFloat(os.Getenv("HB_CPUS"), 64)
	return name == "OMP_NUM_THREADS" && err == nil && value == strconv.Itoa(int(math.Ceil(cpus)))
}

// callerEnvironment returns the variables that --all-env passes on. They are sorted, so that a
// repeated command with --key means the same task.
func callerEnvironment() []string {
	variables := []string{}
	for _, variable := range os.Environ() {
		name, value, ok := strings.Cut(variable, "=")
		if ok && name != "" && !isLocal(name) && !wasSetByHB(name, value) {
			variables = append(variables, variable)
		}
	}
	slices.Sort(variables)
	return variables
}

// passes reports whether --here or --env gives the task a variable.
func (o *Options) passes(name string) bool {
	return slices.ContainsFunc(o.Env, func(kv string) bool { return strings.HasPrefix(kv, name+"=") })
}

// warnOfLeftVariables warns if --here leaves behind variables of a conda environment or of modules.
func (o *Options) warnOfLeftVariables(c *console.Console, job *client.Job) {
	if !o.Here || o.AllEnv {
		return
	}
	const hint = "--all-env passes on your whole environment, as sbatch does"
	if left := slices.DeleteFunc(condaVariables(), o.passes); len(left) > 0 {
		names := strings.Join(left[:min(len(left), 4)], ", ")
		if len(left) > 4 {
			names += " and " + strconv.Itoa(len(left)-4) + " more"
		}
		c.Warn("--here does not pass on variables that your conda environment has set: "+names, hint)
	}
	switch loaded := os.Getenv("LOADEDMODULES"); {
	case loaded != "" && !o.passes("LOADEDMODULES"):
		c.Warn("--here passes on only some of the variables that your modules have set: "+strings.ReplaceAll(loaded, ":", ", "), hint)
	case os.Getenv("MODULEPATH") != "" && !o.passes("MODULEPATH") && callsModule(o.programText(job)):
		c.Warn("the job calls module, but --here passes on neither that shell function nor MODULEPATH", hint)
	}
}

// callsModule reports whether a script uses the command of Lmod and Environment Modules.
func callsModule(script string) bool {
	return regexp.MustCompile(`(?m)(^|[;&|(])[ \t]*(module|ml)[ \t]+[-\w]`).MatchString(script)
}

// condaVariables returns the names of this process's variables that the active conda environment
// mentions in its activation scripts or settings.
func condaVariables() (names []string) {
	prefix := os.Getenv("CONDA_PREFIX")
	if prefix == "" {
		return nil
	}
	text := fileHead(filepath.Join(prefix, "conda-meta", "state")) // of conda env config vars
	for _, dir := range []string{"etc/conda/activate.d", "etc/conda/env_vars.d"} {
		entries, _ := os.ReadDir(filepath.Join(prefix, dir)) // most environments have none
		for _, entry := range entries {
			text += "\n" + fileHead(filepath.Join(prefix, dir, entry.Name()))
		}
	}
	for _, word := range regexp.MustCompile(`[$]?[{]?\w+`).FindAllString(text, -1) {
		word = strings.TrimPrefix(word, "{")
		_, set := os.LookupEnv(word) // a name after $ is only read
		if set && !isLocal(word) && !strings.HasPrefix(word, "CONDA_") {
			names = append(names, word)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
