package web

import "testing"

func TestATaskNameOfSeveralWordsIsQuoted(t *testing.T) {
	for name, want := range map[string]string{
		"backup":          `backup (ID)`,
		"df -h | tail -1": `"df -h | tail -1" (ID)`,
		`a"b`:             `"a\"b" (ID)`,
	} {
		if got := taskLabel(name, "ID"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
