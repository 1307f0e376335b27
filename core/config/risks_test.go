package config

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestRisksAreNamed(t *testing.T) {
	for _, c := range []struct {
		text      string
		file, dir os.FileMode
		want      string
	}{
		{"", 0o644, 0o755, ""},
		{"", 0o644, 0o777 | os.ModeSticky, ""},
		{"", 0o666, 0o755, "may write to this file"},
		{"", 0o644, 0o777, "may replace this file"},
		{"[socket]\nread = ['rita']", 0o644, 0o755, "restricts nobody"},
		{"[socket]\nread = ['rita']\nsubmit = []", 0o644, 0o755, ""},
	} {
		dir := t.TempDir()
		path := dir + "/hb.toml"
		if err := errors.Join(os.WriteFile(path, []byte(c.text), 0o600), os.Chmod(path, c.file), os.Chmod(dir, c.dir)); err != nil {
			t.Fatal(err)
		}
		conf, _ := Load(path)
		risks := conf.Risks(path)
		if (len(risks) == 0) != (c.want == "") || len(risks) > 0 && !strings.Contains(risks[0].What, c.want) {
			t.Errorf("%+v: got %v", c, risks)
		}
	}
}

func TestWhichTasksAreOpenToFiles(t *testing.T) {
	for keys, want := range map[string]bool{
		"":                                  false,
		"args = true":                       true,
		"args = true\nuser = 'backup'":      false,
		"args = true\nsecrets = ['pw']":     false,
		"args = true\naccept_files = false": false,
		"user = 'a'\naccept_files = true":   true,
	} {
		conf, _ := Parse("f", []byte("[tasks.t]\ncommand = ['true']\n"+keys))
		shown, _ := Parse("f", []byte(conf.TOML()))
		if conf.Tasks["t"].OpenToFiles() != want || shown.Tasks["t"].OpenToFiles() != want {
			t.Errorf("%q: want %v, also as hb config show prints it", keys, want)
		}
	}
}
