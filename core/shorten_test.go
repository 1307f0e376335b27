package core

import "testing"

func TestShortenKeepsBothEndsAndWholeCharacters(t *testing.T) {
	for message, want := range map[string]string{
		"123456789":  "123456789",
		"1234567890": "123...890",
		"ééééé":      "é...é",
	} {
		if got := Shorten(message, 9); got != want {
			t.Errorf("Shorten(%q, 9) = %q, want %q", message, got, want)
		}
	}
}
