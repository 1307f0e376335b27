package api

// Offer is the answer of GET /v1/files/delta: what a node has of the caller's earlier uploads.
type Offer struct {
	// Bases are the IDs of these uploads.
	Bases []string `json:"bases"`
	// Chunks has the hash (8 bytes) and length (4) of each part of them that a delta may refer to.
	Chunks []byte `json:"chunks"`
}
