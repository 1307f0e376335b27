// Package access owns the local socket, and decides who may call it.
//
// The socket's mode admits the node's user and the socket's group (socket.go). Root and the
// node's user may do everything. Others get the highest right that read, submit and admin under
// [socket] give to them or their groups (rights.go). core/control checks that right for each
// route. New rights also apply to open connections.
//
// Goroutines: Socket.Run. The loop calls nothing here.
package access
