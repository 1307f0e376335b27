package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAFileThatTheNodeIgnoresIsAMistake(t *testing.T) {
	for want, names := range map[int][]string{
		1: {"backup.TOML", "backup.toml.txt", "backup.conf", "backup", "backup.toml "},
		0: {
			"backup.toml", "backup.toml~", "backup~", ".backup.toml.swp", "#backup.toml#", ".#backup.toml", "backup.toml.bak",
			"backup.toml.dpkg-old", "backup.toml.ucf-dist", "backup.toml.rpmnew", "backup.toml.disabled", "backup.conf.disabled",
			"README", "README.txt", "backup.sh",
		},
	} {
		for _, name := range names {
			path := filepath.Join(t.TempDir(), "hb.toml")
			if err := os.MkdirAll(filepath.Join(DropInDir(path), "old"), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(DropInDir(path), name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			if got := New().Mistakes(path); len(got) != want {
				t.Errorf("%q: got %q, want %d mistakes", name, got, want)
			}
		}
	}
}

func TestACommandLineInOneWordIsAMistake(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "my backup")
	if err := os.WriteFile(program, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		`tasks.df.command = ["/bin/df -h"]`:             "[tasks.df] command",
		`node.reboot = ["systemctl reboot"]`:            "[node] reboot",
		`tasks.df.command = ["/bin/sh", "-c", "df -h"]`: "",
		`tasks.df.command = ["/not/installed/yet"]`:     "",
		fmt.Sprintf("tasks.df.command = [%q]", program): "",
	} {
		c, findings := Parse("hb.toml", []byte(text))
		if len(findings) > 0 {
			t.Fatalf("%s: got %v, want a valid configuration", text, findings)
		}
		got := ""
		for _, mistake := range c.Mistakes(filepath.Join(dir, "hb.toml")) {
			key, _, _ := strings.Cut(mistake.What, ":")
			got += key
		}
		if got != want {
			t.Errorf("%s: got a mistake in %q, want one in %q", text, got, want)
		}
	}
}
