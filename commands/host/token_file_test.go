package host

import (
	"strings"
	"testing"
)

func TestATokenIsFoundInAFileAsPeopleSaveIt(t *testing.T) {
	const token = "hb1_0123456789abcdefv"
	for what, file := range map[string]string{
		"alone": token + "\n", "by Notepad": "\xef\xbb\xbf" + token + "\r\n", "in quotes": `"` + token + `"` + "\n",
		"a variable": "# for hb join\nexport HB_JOIN_TOKEN='" + token + "'\nOTHER=1\n", "by systemd": "HB_JOIN_TOKEN=" + token + "\nOTHER=1\n",
	} {
		if got, err := findToken([]byte(file), nil); err != nil || strings.TrimSpace(got) != token {
			t.Errorf("%s: %q, %v", what, got, err)
		}
	}
}
