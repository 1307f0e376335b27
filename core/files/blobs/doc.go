// Package blobs keeps the files of tasks on members' disks, beside the log, and moves
// them from member to member.
//
//	id.go       what a blob is called, and the sums of its pieces
//	store.go    the blobs on this machine's disk
//	fill.go     hashing and writing a new one
//	verify.go   whether one is undamaged, and synced
//	archive.go  blobs in a backup
//	arrival.go  one that is on its way here
//	fetch.go    where its pieces come from
//	keep.go     asking another member to fetch a blob
//	aside.go    a copy that yields to other transfers
//	runs.go     how many of them are asked for at once
//	index.go    the files in a blob, by their contents
//	reuse.go    pieces that are put together from blobs that are here
//	upload.go   a blob that a client sends as a delta
//	follow.go   reading a blob while it arrives
//	range.go    reading parts of a blob that may be elsewhere
//	excerpt.go  the download that such readers share; cache.go keeps its pieces
//	activity.go what is on its way, for reports of progress
//	clear.go    which blobs are dropped; prefix.go drops some sooner
//	crowd.go    who is sent to whom for a piece
//	serve.go    what other members may ask
//	slots.go    how many pieces are sent at a time
//	place.go    which members keep a blob
//	disk.go     the file system, as far as it may be full
//
// # Names
//
// A blob is any number of bytes, and never changes. It is cut into pieces of PieceSize, and
// its ID is the SHA-256 of their sums: whoever has the ID can check the sums, and with them
// each piece by itself. So pieces may come from anybody, in any order; a member that gives
// a wrong one, because its disk has changed it or by intent, is only asked in vain.
//
// # Only what has changed
//
// A blob is usually a tar archive, and often much like an earlier one. Its index cuts it into
// chunks at the borders of the files in it, and names each by its contents. A member that fetches
// a blob asks for the index, copies the chunks that it finds in its own blobs, and fetches the
// rest. A client does the same the other way round, with the blobs that its user has sent before.
// Each blob is still stored whole.
//
// # Who has it
//
// Nobody keeps a list. Of the members that are up, a blob belongs to those for whom the
// hash of its ID and of theirs is highest (Thaler and Ravishankar, "Using name-based
// mappings to increase hit rates", 1998), and is looked for there first. The member
// to which a client has sent it keeps it, too. Package copies decides how many others do.
//
// # One link, many members
//
// When many want a blob at once, its sender's link would carry it for each. Instead whoever
// fetches one asks a source, a few pieces at a time, from whom to get them: from the source
// itself what nobody else has, the rest from a member that got it, or is about to. All begin
// at the front, and take the next few pieces in random order, so that each leaves the sender
// about once, at once goes from member to member, and all their links work. A member that was
// sent on in vain gets the piece from the source: nobody waits in a circle.
package blobs
