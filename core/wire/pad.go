package wire

import "google.golang.org/protobuf/encoding/protowire"

// paddingField is a field number that Envelope never uses, so all releases skip it.
const paddingField = 2047

// pad returns an encoded envelope, lengthened if necessary until its weight is within its
// allowance. The receiver thus keeps one strict bound for all peers, and older releases can
// read the frame too. An envelope that weighs more than MaxWeight is returned unchanged.
func pad(b []byte) []byte {
	if len(b) <= leastWeight/maxWeightOfByte {
		return b
	}
	s := newScale(MaxWeight)
	s.message(b, s.shape((*Envelope)(nil).ProtoReflect().Descriptor()), deepest)
	weight := MaxWeight - s.left
	if weight <= allowance(len(b)) || weight > MaxWeight {
		return b
	}
	// The decoder keeps the padding, so each byte of it uses up to two bytes of the allowance.
	padding := weight/(weightOfByte-2) - len(b)
	b = protowire.AppendTag(b, paddingField, protowire.BytesType)
	return protowire.AppendBytes(b, make([]byte, padding))
}
