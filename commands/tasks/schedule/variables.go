package schedule

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/text/cron"
	"hb/core/text/shellwords"
)

// warnOfIdleVariables warns of changed variables that cron would obey, but the schedule does not.
func (c *Command) warnOfIdleVariables(old, now *api.Schedule) {
	changed := func(name string) bool {
		before, _ := (&cron.Entry{Env: old.Spec.Env}).Getenv(name)
		after, _ := (&cron.Entry{Env: now.Spec.Env}).Getenv(name)
		return before != after
	}
	script := strings.Join(now.Spec.Argv, " ")
	prefix := "schedule " + now.Name + ": "
	for _, name := range []string{"MAILTO", "MAILFROM"} {
		reads := strings.Contains(script, "$"+name) || strings.Contains(script, "${"+name)
		switch {
		case reads || !changed(name) || hasMailHeader(script, now, name):
		case strings.Contains(script, "'To: "): // hb 0.9 and earlier have imported it
			c.Warn(prefix+name+" does not change its mail, because the addresses are written into its command",
				"change them there, too, or import the crontab again")
		default:
			c.Warn(prefix+"its command gets "+name+", but hb does not mail its output",
				"only a job that is imported from a crontab with MAILTO mails its output")
		}
	}
	last := map[string]string{}
	for _, variable := range now.Spec.Env {
		name, value, _ := strings.Cut(variable, "=")
		last[name] = value
	}
	for _, variable := range now.Spec.Env {
		name, value, _ := strings.Cut(variable, "=")
		if last[name] != value && !slices.Contains(old.Spec.Env, variable) {
			c.Warn(prefix+"the new value of "+name+" has no effect, because env sets it again later", "keep only one of the two")
		}
	}
	if changed("CRON_TZ") {
		c.Warn(prefix+"CRON_TZ does not change its times", "the key tz does")
	}
	if changed("SHELL") && keepsImportedScript(old, now) {
		c.Warn(prefix+"SHELL does not change the shell that runs the job", "name that shell in the command, or import the crontab again")
	}
}

// hasMailHeader reports whether a script has the value of the variable MAILTO or MAILFROM as a literal header.
func hasMailHeader(script string, sc *api.Schedule, name string) bool {
	header := "To"
	if name == "MAILFROM" {
		header = "From"
	}
	address, _ := (&cron.Entry{Env: sc.Spec.Env}).Getenv(name)
	return strings.Contains(script, shellwords.SingleQuote(header+": "+address))
}

// keepsImportedScript reports whether two versions of a schedule run the same result of jobScript.
func keepsImportedScript(old, now *api.Schedule) bool {
	argv := now.Spec.Argv
	if len(argv) < 3 || !slices.Equal(old.Spec.Argv, argv) {
		return false
	}
	first, _, _ := strings.Cut(argv[2], "\n")
	return first == enterHome || first == tryHome
}

// withoutSharedVariables returns a copy of sc without the variables that other has, too. Their values may be secret.
// A variable that is set several times is shared only if its values have the same order, because the last counts.
func withoutSharedVariables(sc, other *api.Schedule) *api.Schedule {
	own := *sc
	own.Spec.Env = slices.DeleteFunc(slices.Clone(sc.Spec.Env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Equal(valuesOf(sc, name), valuesOf(other, name))
	})
	return &own
}

// valuesOf returns the values that a schedule gives a variable, in their order.
func valuesOf(sc *api.Schedule, name string) (values []string) {
	for _, variable := range sc.Spec.Env {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

// printVariableOrder prints a line if two versions of a schedule have the same variables in different orders.
func (c *Command) printVariableOrder(old, now *api.Schedule) {
	same := len(old.Spec.Env) == len(now.Spec.Env) && len(withoutSharedVariables(now, old).Spec.Env) == 0
	if same && !slices.Equal(old.Spec.Env, now.Spec.Env) {
		_, _ = fmt.Fprintln(c.Stdout, "  env has the same variables in another order")
	}
}
