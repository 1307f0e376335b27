// Package authority is the part of the ledger that says who may belong to the cluster.
//
// A machine is admitted with a join token, of which the log has only a hash. The table counts the
// uses, so a token for one machine admits one, even if the leader changes. An admitted machine has
// a credential with its public keys, and gets a certificate from a voter (core/trust/pki). The
// credential of a voter also holds the private key of the certificate authority, sealed for that
// voter. The key that seals datagrams is likewise stored only in wrapped form, once for each member.
//
// The ledger itself decides on an admission, because that may displace a member and end its tasks.
// A cluster of hb node --dev has no authority, and its table stays empty.
//
//	table.go        the data, and founding or replacing the authority
//	tokens.go       creating, using and revoking join tokens
//	options.go      which options a token may have
//	credentials.go  admitted machines and their certificates
//	keys.go         the generations of the datagram key
//	load.go         reading and writing a snapshot, and checking the invariants
package authority
