// Package address chooses and assigns addresses of this machine. Advertise picks the one to
// give to peers, and an Advertiser changes it when they no longer reach it. Shared is a
// floating address that several machines hold in turn.
package address
