package wire

import (
	"strconv"
	"strings"

	"hb/core"

	"google.golang.org/protobuf/proto"
)

// Words of a command line and paths are bytes, strings of the schema are UTF-8. A Spec
// that has words of other bytes says so (escaped), and writes \xfc for a byte that is
// no UTF-8, and \\ for a backslash, in all of its words.

// Escape returns word as valid UTF-8; see core.EscapeBytes.
func Escape(word string) string { return core.EscapeBytes(word) }

// Unescape gives the word that Escape has written. A backslash that Escape would not
// have written stands for itself.
func Unescape(text string) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(text, `\`)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		text = after
		if strings.HasPrefix(after, `\`) {
			text = after[1:]
		} else if strings.HasPrefix(after, "x") && len(after) > 2 {
			if n, err := strconv.ParseUint(after[1:3], 16, 8); err == nil {
				b.WriteByte(byte(n))
				text = after[3:]
				continue
			}
		}
		b.WriteByte('\\')
	}
}

// PlainSpec gives a spec with its words as the bytes that they stand for. It is not to
// be marshalled.
func PlainSpec(spec *Spec) *Spec {
	if !spec.GetEscaped() {
		return spec
	}
	plain := proto.CloneOf(spec)
	plain.Escaped, plain.Cwd = false, Unescape(spec.Cwd)
	for _, words := range [][]string{plain.Argv, plain.Args, plain.Env} {
		for i, word := range words {
			words[i] = Unescape(word)
		}
	}
	return plain
}
