package tasks_test

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/api"
)

func TestAStoredMistakeStaysUntilItsOptionChanges(t *testing.T) {
	n := startNode(t, "--name", "a", "--tag", "role=db")
	script := []string{"sh", "-c", "#SBATCH -o x\n#SBATCH -t 5\ntrue"}
	for i, c := range []struct {
		spec  api.Spec
		other string // a script of sed that changes the option, and leaves it a mistake
	}{
		{api.Spec{OnFailure: "$HOME/x"}, "s,HOME/x,HOME/y,"},
		{api.Spec{Where: []string{"rack="}}, `s/^where.*/where = ["row="]/`},
		{api.Spec{Where: []string{"role!=db,web"}}, "s/db,web/db,www/"},
		{api.Spec{Array: 2, Argv: []string{"echo", "{#}"}}, "s/echo/printf/"},
		{api.Spec{Array: 2, Env: []string{"N={#}"}}, "s/N=/M=/"},
		{api.Spec{Array: 2, Cwd: "/tmp/{#}"}, "s,/tmp/,/var/,"},
		{api.Spec{Array: 2, Argv: []string{"sh", "-c", "echo $SLURM_ARRAY_TASK_ID"}}, "s/echo/printf/"},
		{api.Spec{Argv: script}, "s/-o x/-o y/"},
		{api.Spec{Argv: script, TimeLimit: 300}, "/^time-limit/d"},
	} {
		name := fmt.Sprint("job", i)
		if c.spec.Argv == nil {
			c.spec.Argv = []string{"true"}
		}
		if _, err := n.Client.AddSchedule(t.Context(), api.NewSchedule{Name: name, Cron: "30 2 29 2 *", Spec: c.spec}); err != nil {
			t.Fatal(err)
		}
		text := mustHB(t, n, "", "schedule", "show", "--toml", name)
		mustHB(t, n, strings.Replace(text, "30 2 ", "30 3 ", 1), "schedule", "apply", "-")
		t.Setenv("TMPDIR", t.TempDir())
		t.Setenv("VISUAL", `sed -i -e 's/"30 3 /"30 4 /' -e '$a keep = "3d"'`)
		if got := mustHB(t, n, "", "schedule", "edit", name); !strings.Contains(got, "30 4 ") {
			t.Errorf("%s: the edit printed %q, want the new time", text, got)
		}
		t.Setenv("VISUAL", "sed -i '"+c.other+"'")
		if _, stderr, code := tryHB(n, "", "schedule", "edit", name); code != 65 {
			t.Errorf("%s: the edit %s exits %d, want 65: %s", text, c.other, code, stderr)
		}
		if strings.Contains(text, `rack=\"\"`) {
			continue // the export has written what it means
		}
		if _, stderr, code := tryHB(n, strings.Replace(text, name, "new", 1), "schedule", "apply", "-"); code != 65 {
			t.Errorf("%s: under a new name it exits %d, want 65: %s", text, code, stderr)
		}
	}
	mustHB(t, n, mustHB(t, n, "", "schedule", "list", "--toml"), "schedule", "apply", "--dry-run", "-")
}
