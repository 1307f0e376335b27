package inspect

import "testing"

func TestAHostGetsTheDefaultPort(t *testing.T) {
	for word, want := range map[string]string{
		"10.0.0.2": "10.0.0.2:7117", "fd00::2": "[fd00::2]:7117", "[fd00::2]": "[fd00::2]:7117", "localhost": "localhost:7117",
		"10.0.0.2:9": "10.0.0.2:9", "[fd00::2]:9": "[fd00::2]:9", "web*": "web*",
	} {
		if got := withDefaultPort(t.Context(), word); got != want {
			t.Errorf("%s became %s, want %s", word, got, want)
		}
	}
}
