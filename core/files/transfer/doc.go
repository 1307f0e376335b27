// Package transfer makes the HTTP requests with which machines move files, results and records. It has the one
// rule for giving up on them: a request ends when its peer has made no progress for a while, and after a few
// seconds without progress if the peer is also down. The kernel does not end it, because a process that hangs
// keeps its connections open.
//
// Progress is any byte of the response, including a status 102, which a peer sends while it takes an upload or
// hashes a file. Only the time for which the caller waits for the peer counts. So neither a reader that pauses
// nor a request that waits behind others for a connection has stalled.
//
// # Compression
//
// The clients of this package, and the servers to which [Compress] was applied, encode bodies as a sequence of
// frames. A frame is a header of four bytes, big endian, and up to 128 KiB of data. The lower 31 bits of the
// header are the length of the data. If the highest bit is set, the data is compressed with Zstandard (RFC 8878),
// and stands for up to 128 KiB.
//
// Frames do not depend on each other. So the sender decides for each one whether compression pays, a transfer
// needs two small buffers and no compressor of its own, and a peer that lies cannot make the receiver allocate
// more. Handlers and callers read decoded bytes, so their limits apply after decompression.
//
// A client asks for encoded responses with Accept-Encoding. A server says with the same header that it decodes
// uploads (RFC 7694), and a client asks for that with OPTIONS before its first PUT to a host. A peer before
// hb 0.13 sends neither header, and gets plain bodies.
//
// A frame stays plain if it does not shrink, or if the connection is faster than the compressor (link.go). The
// sender measures only its own TCP connection, so it takes a slow link behind a nearby proxy for a fast one.
package transfer
