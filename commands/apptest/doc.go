// Package apptest runs the whole of hb in the tests of commands, as a process with pipes or on a
// terminal.
//
// The process is the test binary itself, started under the name hb. For that, a subject declares
// in its external test package:
//
//	func TestMain(m *testing.M) { apptest.Main(m, commands.Main) }
//
// Each such package links all of hb, which adds some seconds to a test run.
package apptest
