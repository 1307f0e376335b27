// Package trust groups the packages that decide who may speak in a cluster.
//
//	machine  whether a node's keys are on their own machine, or on a copy of it
//	pki      the cluster's authority, the credentials of nodes, join tokens
//	seal     datagrams and secrets that only members can read or make
package trust
