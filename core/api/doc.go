// Package api defines the JSON types of a node's local HTTP API. hb/core/client sends and
// receives them, hb/core/control serves them, and hb-api(7) lists the routes.
//
// Fields are only ever added. IDs, indexes, terms, cursors and fencing tokens are strings,
// because JSON numbers do not hold 64 bits. Times are in UTC, and durations are seconds.
// A value that is not known is a nil pointer, and null in JSON.
package api
