// Package delta describes a tar archive by what it shares with earlier ones.
//
// An archive is cut into chunks at the borders of its files, so that a file gives the same chunks
// wherever it lies. Any other stream is cut every MaxChunk bytes. A chunk is named by its length and
// a fast hash.
//
// A sender that knows which chunks the receiver has writes a delta: a random key of 16 bytes, and
// then for each chunk one of
//
//	'd', hash (8 bytes), length (4), the chunk's bytes
//	'c', hash (8 bytes), length (4), AES-GMAC of the chunk (16), with its number as the nonce
//
// Numbers are big-endian. The hash only finds a candidate. The GMAC shows that it has the right
// bytes, even if files were made to collide: the key is chosen after them.
package delta
