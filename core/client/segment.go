package client

import (
	"net/url"
	"strings"
)

// segment is a word as one part of a path. "." and ".." are escaped, too, since a server
// takes them for a way through its folders.
func segment(word string) string {
	if word == "." || word == ".." {
		return strings.ReplaceAll(word, ".", "%2E")
	}
	return url.PathEscape(word)
}
