// Package keys manages the cluster key, which seals datagrams and secrets.
//
// # Generations
//
// The key comes in numbered generations. The log holds the newest one wrapped, that is
// encrypted, for each admitted member. Every node unwraps its copy into a [seal.Ring]. The
// leader proposes the first generation, wraps the newest for members that lack it, and
// rotates the key when a member that knows it has left or been forgotten, or when the
// leader cannot get it for 10 s. Any member rotates it on a [Rotate] request.
//
// # Borrowing
//
// A node that is new, or has slept through a rotation, cannot open the others' datagrams.
// It asks a member over a stream, learns how far the log is committed, and fetches the
// log, which needs no datagrams.
//
// The answer also carries the key. But a single member could make one up, and would still
// know it after being forgotten. So the node only borrows that key, and only in two cases
// in which its log cannot help: it has applied nothing yet, and must be heard while it
// fetches; or the key is of the log's newest generation, which is not wrapped for it yet.
//
// # Secrets
//
// A secret is a value that no client is shown, and that tasks get which ask for it in
// hb.toml. In the log, in snapshots and on disk it is sealed with a key derived from the
// cluster key, so every member can open it, but a copy of the log is not enough. A rotation
// seals the derived keys that are still in use with the next one, so no secret has to be
// sealed again.
//
// # State and inputs
//
// The part keeps the ring, the secrets that it shares with single members, the times of
// its key requests and answers, and the grants that wait for the log. None of it is stored.
// Its inputs are applied commands, the frames KeyAsk and KeyGiven, datagrams of an unknown
// generation, and the requests [Get] and [Rotate]. Without a [Vault] it has no keys.
//
// Invariants:
//   - Only the log's newest key, as read from the log, is given to others or seals a
//     secret. A borrowed key never is.
//   - A key is wrapped only for members that have a credential in the ledger.
//   - A borrowed key is dropped if the log has another key of that generation, or does not
//     reach that generation by the index that the lender named, or within 30 s. A node
//     that has applied nothing yet keeps it.
//   - The node asks for a key at most once a second, and answers each member at most twice
//     a second.
//   - A stale key is not rotated, and Rotate is refused, if that would make secrets
//     unreadable. Only a leader gives them up, with a warning, if neither it nor a voter
//     that answers has the newest key.
//   - A task that uses secrets starts only after this node has applied its grant, and so
//     every secret that was set before.
package keys
