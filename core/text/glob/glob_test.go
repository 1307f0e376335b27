package glob

import (
	"path"
	"strings"
	"testing"
)

func TestBracketsMeanWhatTheyMeanInTheShell(t *testing.T) {
	names := []string{"a", "b", "Z", "5", "!", "-", "]", "^", "ä", `\`, "[!a]"}
	for pattern, want := range map[string]string{
		"[!a-z]": `Z 5 ! - ] ^ ä \`, "[^!-~]": "ä", "[a!]": "a !", `[\!]`: "!", `\[!a]`: "[!a]", `[\\]`: `\`,
		"[]a]": "a ]", "[!]-z!-9]": `Z ä \`, "[a-]": "a -", "[-ä]": "- ä", "[a-b-5]": "a b 5 -",
		"[[:digit:]]": "5", "[[:upper:]b]": "b Z", "[![:graph:]]": "ä", "[[:punct:]]": `! - ] ^ \`,
		"[[:vowel:]]": "malformed", "[a": "malformed", "[!]": "malformed", `[a\`: "malformed",
	} {
		var got []string
		for _, name := range names {
			is, err := Match(pattern, name)
			if older, _ := path.Match(Normalize(Normalize(pattern)), name); older != is {
				t.Errorf("%s matches %s differently when it is normalized twice", pattern, name)
			}
			if err != nil {
				got = []string{"malformed"}
			} else if is {
				got = append(got, name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s matches %s, want %s", pattern, got, want)
		}
	}
}
