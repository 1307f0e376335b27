package taskopt

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"hb/commands/call"
	"hb/core"
)

// HereVariables lists the variables that --here copies. Other users can read a task's
// variables, so none of these usually holds a password.
const HereVariables = `    PATH LD_LIBRARY_PATH LIBRARY_PATH CPATH PKG_CONFIG_PATH OMP_NUM_THREADS
    PYTHONPATH PYTHONHOME VIRTUAL_ENV CONDA_PREFIX CONDA_DEFAULT_ENV
    R_LIBS R_LIBS_USER PERL5LIB JAVA_HOME CLASSPATH JULIA_PROJECT CUDA_HOME
    TZ LANG LANGUAGE LC_ALL LC_COLLATE LC_CTYPE LC_MESSAGES LC_MONETARY
    LC_NUMERIC LC_TIME`

// Inherit fills in what --here, --env NAME and a relative --cwd take from this process.
// The file of a schedule does not use it, so that it means the same whoever applies it.
func (o *Options) Inherit() error {
	for i, name := range o.Env {
		if strings.Contains(name, "=") {
			continue
		}
		value, ok := os.LookupEnv(name)
		if !ok {
			return call.Usagef("--env %s: there is no such variable to pass on", name).WithHint("export it, or give it a value: --env K=V")
		}
		o.Env[i] += "=" + value
	}
	switch {
	case o.Here && o.Defined != "":
		return call.Usagef("--here is for a command or a script, not for the task %s of hb.toml", o.Defined).WithHint("put a command after --")
	case o.AllEnv && o.Defined != "":
		return call.Usagef("--all-env is for a command or a script, not for the task %s of hb.toml", o.Defined).WithHint("put a command after --")
	case o.Here && len(o.From) > 0:
		return call.Usagef("--here uses a shared directory, but a task with --from runs in a directory of its own").WithHint("in a shared directory, --after is enough")
	case o.Here && len(o.Send)+len(o.Fetch) > 0:
		return call.Usagef("--here uses a shared directory, but a task with --send or --fetch runs in a directory of its own")
	case strings.HasPrefix(o.Cwd, "~"):
		return call.Usagef("--cwd %s: the shell has not expanded the ~", o.Cwd).WithHint("write an absolute path")
	}
	if (o.Here || o.Cwd != "") && !filepath.IsAbs(o.Cwd) {
		dir, err := filepath.Abs(cmp.Or(o.Cwd, "."))
		if err != nil {
			return core.Faultf(core.CodeIO, "cannot find the current directory: %v", err)
		}
		o.Cwd = dir
	}
	if !o.Here {
		return nil
	}
	mask := syscall.Umask(0o077)
	syscall.Umask(mask)
	o.Umask = uint32(mask)
	o.setDefault("PWD", o.Cwd)
	if o.AllEnv {
		return nil // the variables travel with all others, hidden from other users
	}
	for name := range strings.FieldsSeq(HereVariables) {
		if value, ok := os.LookupEnv(name); ok && !wasSetByHB(name, value) {
			o.setDefault(name, value)
		}
	}
	return nil
}

// setDefault sets a variable unless --env has set it.
func (o *Options) setDefault(name, value string) {
	if !o.passes(name) {
		o.Env = append(o.Env, name+"="+value)
	}
}
