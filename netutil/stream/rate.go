package stream

import "net"

// DeliveryRate returns the rate, in bytes a second, at which the peer has last acknowledged the data of a
// connection. It returns 0 if that is unknown, as for a tunnel, of which the kernel sees only the first leg.
func DeliveryRate(conn net.Conn) float64 {
	tcp := socketOf(conn)
	if tcp == nil || isTunnel(conn) {
		return 0
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return 0
	}
	info, err := tcpInfo(socket)
	if err != nil {
		return 0
	}
	return float64(info.Delivery_rate)
}

func isTunnel(conn net.Conn) bool {
	for ; conn != nil; conn = layerBelow(conn) {
		if _, ok := conn.(*tunnelConn); ok {
			return true
		}
	}
	return false
}
