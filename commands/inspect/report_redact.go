package inspect

import "regexp"

// redacted replaces a secret in a report.
const redacted = "[redacted]"

// pattern matches one kind of secret, and has its replacement.
type pattern struct{ looks, by string }

// patterns returns the patterns in the order in which they apply. They are compiled on demand, to
// keep other commands fast.
func patterns() []pattern {
	return []pattern{
		{`(?s)-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----.*?(-----END [A-Z0-9 ]*PRIVATE KEY-----|\z)`, redacted}, // private keys
		{`\bhb[12]_[0-9A-Za-z]+`, redacted},                                                                                                                              // join tokens
		{`\b([a-zA-Z][a-zA-Z0-9+.-]*://[^\s:/@"]*:)[^\s@/"]+@`, "${1}" + redacted + "@"},                                                                                 // passwords in addresses
		{`(?i)((?:authorization|proxy-authorization|cookie|set-cookie)["']?\s*[=:]\s*)[^\n"]+`, "${1}" + redacted},                                                       // HTTP headers
		{`(?i)\b(bearer|basic) +[A-Za-z0-9+/=._~-]{8,}`, "${1} " + redacted},                                                                                             // their values
		{`(?i)(--?[a-z-]*(?:password|passwd|secret|token|api-?key)[ =])\S+`, "${1}" + redacted},                                                                          // flags of commands
		{`(?i)([a-z0-9_-]*(?:password|passwd|passphrase|secret|token|api[_-]?key|access[_-]?key|credential)[a-z0-9_-]*["']?\s*[=:]\s*["'])[^"'\n]+`, "${1}" + redacted},  // settings
		{`(?i)([a-z0-9_-]*(?:password|passwd|passphrase|secret|token|api[_-]?key|access[_-]?key|credential)[a-z0-9_-]*["']?\s*[=:]\s*)[^\s"',;}\[]+`, "${1}" + redacted}, // settings without quotes
	}
}

// redact removes everything that looks like a secret from a text.
func redact(text []byte) []byte {
	for _, p := range patterns() {
		text = regexp.MustCompile(p.looks).ReplaceAll(text, []byte(p.by))
	}
	return text
}
