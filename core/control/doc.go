// Package control serves the local API of a node: HTTP/1.1 with JSON on a Unix socket.
// The types are in hb/core/api and the client is hb/core/client.
//
// A handler turns an HTTP request into one or more node.Requests, hands them to the
// Backend (the driver that owns the node) and turns the replies into JSON. It decides
// what depends on the caller, whom the node does not know: who may change a task, and
// what is hidden from whom. It also resolves names and prefixes to IDs. What must be
// the same on all members is left to the node and its ledger.
//
// Which paths there are, and who serves each, is in table.go; what each takes and
// gives is in openapi.json, which a test holds to the types, and in hb-api(7).
//
// # Rights
//
// Each path takes a right: to read, to submit, or to administer (table.go). The
// driver says of each connection which its caller has (Limit), by what the
// kernel says of him; whoever was not judged has none. The right is checked
// before the request waits for anything, even for its own body (refusal.go).
//
// # Shapes
//
// IDs, indexes, terms, cursors and fences are strings, because they are 64
// bits wide and JSON numbers are not; times are RFC 3339 in UTC; durations are
// seconds, with the unit in the name. What is not known is null, never absent,
// so that a script can tell "no" from "not yet".
//
// # Errors
//
// An error is {"error":{"code","message","hint"}}, where code is the exit
// status the command line would give (core.Code), and the HTTP status says the
// same in HTTP's words. In a stream it stands as a line of its own, the last.
//
// # Load
//
// limit.go bounds the connections, and costly.go lets the handlers compute large answers one at a time.
//
// # Streams
//
// A stream is one JSON value a line, flushed one by one. It ends by an orderly
// end of the body when it is complete, and by a broken connection when it is
// not (the node stopped, or the reader was too slow), so that a client knows
// whether to ask again. The Client does so by itself, from where it was: by
// cursor for events, by index for the log, by attempt and byte for output.
package control
