// Package admission admits machines to the cluster, and issues and renews their certificates.
//
// # Enrolling
//
// Any member takes an [Enroll] and proposes an Admit, which the ledger accepts or refuses.
// Anyone who can reach a member can send such a request, so it is also checked before it
// enters the log: by the member, and again by the leader, which does not trust members'
// proposals. A token can still be used up or revoked between these checks and the entry.
//
// The requests of workers are paced for each token, and their renewals for each pool (pace.go).
//
// # Certificates
//
// Every voter holds the private key of the cluster's certificate authority (CA), sealed for
// it in the log. One of them, the signer, proposes a certificate for each credential that
// has none, gives the CA key to new voters and takes it from former ones. A member renews
// its certificate by having the ledger drop the old one.
//
// # Expired certificates
//
// A member that was off for long has an expired certificate. No member accepts its streams,
// so it cannot propose a renewal. If it holds the CA key, it signs a certificate for itself.
// Otherwise it sends [Readmit] the way a new machine enrolls, and proves its ID with the key
// that the ledger has for it. That certificate lets it connect, and the log brings the next.
// So expiry keeps no member out, and lets no former member in.
//
// # State and inputs
//
// Tokens and credentials are in the ledger. The part keeps which CA key its [Notary] has
// open, when this node's certificate expires, and one timer. Its inputs are its requests,
// applied commands, and changes of the leader and the voters.
//
// Invariants:
//   - An Admit enters the log only if the leader's ledger would accept it at that moment.
//   - A machine is refused for good only after a quorum has confirmed that the ledger is
//     current. An unconfirmed refusal says to try again.
//   - Enroll returns only a certificate that is in the log, for the key that was proven.
//   - Readmit signs only after a quorum has confirmed that the ledger has the member's key.
//   - The notary closes the CA key when this node stops voting.
//   - This node asks for a renewal at most once a minute, unless it has just got a
//     certificate outside the log.
package admission
