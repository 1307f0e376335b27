// Package released tests that this hb opens the data of earlier releases, and answers as they did.
// The data is in testdata/released.
//
// The test compiles hb anew, with a fake clock. It has its own package so that scripts/cluster
// stays within the default time limit of go test.
package released
