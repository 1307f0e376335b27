// Package valuetable is the part of the ledger that holds the values of hb set: small pieces of
// data under a key, such as a setting or the version that is to run.
//
// Each value has the log index of its last change, on which a writer can make the next change
// conditional. A secret is a value that arrives sealed with one generation of the cluster's key
// (core/trust/seal). The table cannot open it.
//
//	table.go  the data and its readers
//	keys.go   which keys are valid
//	set.go    setting and deleting
//	load.go   reading and writing a snapshot, and checking the invariants
package valuetable
