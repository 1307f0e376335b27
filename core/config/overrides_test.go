package config

import (
	"strings"
	"testing"
)

func TestADropInThatReplacesASocketListIsNamed(t *testing.T) {
	for _, c := range []struct{ main, first, second, want string }{
		{"submit = ['@staff']", "submit = ['*', 'hb']", "", `a.toml replaces the list with ["*" "hb"]`},
		{"submit = ['@staff']", "submit = ['*']", "", `a.toml replaces the list with ["*"]`}, // the default
		{"admin = []", "admin = ['rita']", "", "[socket] admin has no effect"},
		{"read = ['rita']", "read = ['*']", "read = []", "b.toml replaces the list with []"},
		{"submit = ['@staff']", "submit = ['*']", "submit = ['@staff']", ""},
		{"submit = ['hb', '@staff']", "submit = ['@staff', 'hb']", "", ""},
		{"", "submit = ['*', 'hb']", "", ""},
		{"submit = ['@staff']", "output = []", "", ""},
	} {
		risks := Overrides(writeTree(t, map[string]string{
			"hb.toml":     "[socket]\n" + c.main,
			"hb.d/a.toml": "[socket]\n" + c.first,
			"hb.d/b.toml": "[socket]\n" + c.second,
		}))
		if c.want == "" && len(risks) > 0 {
			t.Errorf("%+v: got %v, want no risk", c, risks)
		}
		if c.want != "" && (len(risks) != 1 || !strings.Contains(risks[0].What, c.want)) {
			t.Errorf("%+v: got %v", c, risks)
		}
	}
}
