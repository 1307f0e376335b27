// Package identity holds a node's keys and certificate, and answers requests to join.
//
// A certificate is normally renewed through the log, pki.RenewBefore ahead of its expiry:
// core/node/admission decides that, and SaveCertificate stores the result. If it has expired
// while the node was off, the Renewer asks other members for a new one every two seconds
// (renew.go). A worker always renews by asking.
//
// Goroutines: Renewer.Run, each SaveCertificate, and JoinServer.Serve on each connection. The
// loop calls the Notary, the Vault and, once, Remove, which waits for the disk.
package identity
