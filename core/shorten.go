package core

import "strings"

// Shorten returns at most n bytes of a message, where n is at least 3. It replaces the middle
// by dots, because the start names the subject and the end gives the reason.
func Shorten(message string, n int) string {
	const gap = "..."
	if len(message) <= n {
		return message
	}
	half := (n - len(gap)) / 2
	return strings.ToValidUTF8(message[:half]+gap+message[len(message)-half:], "")
}
