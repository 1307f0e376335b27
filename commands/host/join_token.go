package host

import (
	"os"
	"strings"

	"hb/commands/call"
	"hb/core"
	"hb/core/text/textfile"
	"hb/core/trust/pki"
)

// joinToken reads the token from the source that the command line names.
func joinToken(c *call.Call) (pki.Token, error) {
	word, isSet := os.LookupEnv("HB_JOIN_TOKEN")
	if isSet && word == "" && len(c.Words) == 1 && !isTokenArg(c.Words[0]) {
		_, err := pki.ParseToken(c.Words[0])
		if err != nil {
			return pki.Token{}, errEmptyToken()
		}
	}
	if len(c.Words) > 0 && !(word != "" && len(c.Words) == 1 && !isTokenArg(c.Words[0])) {
		word, c.Words = c.Words[0], c.Words[1:]
	}
	if word == "" {
		return pki.Token{}, call.Usagef("hb join needs a token").WithHint("hb token create, on a member, prints one")
	}
	return ReadToken(c, word)
}

// ReadToken reads a token from the source that word names.
func ReadToken(c *call.Call, word string) (pki.Token, error) {
	switch {
	case word == "-":
		b, err := textfile.ReadFrom(c.App.Reader, maxTokenFile)
		if word, err = findToken(b, err); err != nil {
			return pki.Token{}, core.Faultf(core.CodeIO, "cannot read the token from the standard input: %v", err)
		}
	case strings.HasPrefix(word, "@"):
		file := word[1:]
		b, err := textfile.Read(file, maxTokenFile)
		if word, err = findToken(b, err); err != nil {
			return pki.Token{}, core.Faultf(core.CodeIO, "cannot read the token in %s: %v", file, err)
		}
	}
	if strings.HasSuffix(strings.TrimRight(word, "\"' \t\r\n"), "HB_JOIN_TOKEN=") {
		return pki.Token{}, errEmptyToken()
	}
	return pki.ParseToken(word)
}

func errEmptyToken() error {
	return core.Faultf(core.CodeBadInput, "HB_JOIN_TOKEN is empty").WithHint("hb token create, on a member, prints a token")
}

// maxTokenFile limits the size of a file that contains a token.
const maxTokenFile = 64 << 10

// findToken finds the token in a file: alone, in quotes, or as a variable, as files for
// shells and systemd have it.
func findToken(file []byte, err error) (string, error) {
	if err != nil {
		return "", err
	}
	b, err := textfile.Decode(file)
	if err != nil {
		return "", err
	}
	prefix := pki.TokenPrefix
	if strings.Contains(string(b), pki.WorkerPrefix) {
		prefix = pki.WorkerPrefix
	}
	before, token, found := strings.Cut(string(b), prefix)
	if !found || !strings.ContainsAny(before, `"'=`) {
		return string(b), nil
	}
	if end := strings.IndexAny(token, "\"'\r\n"); end >= 0 {
		token = token[:end]
	}
	return prefix + token, nil
}

// isTokenArg reports whether an argument is a token, or names its source.
func isTokenArg(word string) bool {
	return word == "-" || strings.HasPrefix(word, "@") || strings.HasPrefix(word, pki.TokenPrefix) || strings.HasPrefix(word, pki.WorkerPrefix)
}
