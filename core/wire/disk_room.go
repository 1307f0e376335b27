package wire

// IdleBytes returns the room that the machine will have when its attempts have ended.
func (x *DiskRoom) IdleBytes() uint64 {
	return x.GetTotalBytes() - min(x.GetTotalBytes(), x.GetRemovedBytes())
}
