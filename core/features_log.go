package core

// What level 8 has brought to the replicated log.
const (
	FeaturesReadDigest Features = 8 // a leader answers reads with its digests
	FeaturesEndorse    Features = 8 // the signer endorses new voters
)
