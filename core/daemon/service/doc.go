// Package service holds what the daemon's services share.
//
// A service has private state, a constructor, and options of its own. It reaches the node
// through an Env, and other services only through what the daemon passes to it. Its package
// comment names its goroutines and the methods that the loop calls, which must not block.
// Its tests use servicetest instead of a node.
package service
