package vacancy

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func TestAServiceThatKeepsExitingIsReportedUntilItRuns(t *testing.T) {
	// A script has a letter a step: start, exit, check fails, release, another user reports an
	// exit, the holder's machine dies, its lock is lost, or time passes
	// (. one second, - ten seconds, + a week).
	for script, want := range map[string]bool{
		"ser-ser-ser-":        true,
		"ser-ser-ser":         false, // not for half a minute yet
		"ser-ser+":            false,
		"ser.ser.ser+":        true, // the service manager has given up
		"ser-ser-ser-s.":      true,
		"ser-ser-ser-s-":      false,
		"ser-ser-ser-sr":      false,
		"ser-ser-ser-s--er":   false,
		"s--ers--ers--ers---": true,
		"ser-ser-sers.c-c-cr": true,
		"ser-ser-sers.c--":    false,
		"ser-ser-sers.c--r":   false,
		"e-e-e-":              true, // the program is missing
		"ser-ser-ser-sd-":     true,
		"ser-ser-ser-sd-l":    true,
		"ser-ser-ser-s+d":     false,
		"ser-ser-ser-s+dl":    false,
		"sor-sor-sor-":        false,
	} {
		var holder *wire.LockSession
		table := NewCrashes(func(string) *wire.LockSession { return holder })
		alive := true
		wall := int64(time.Hour)
		for i, step := range script {
			switch step {
			case 's':
				holder = &wire.LockSession{Node: 1, User: "root", Fence: uint64(i + 1), SinceNanos: wall}
				table.Prune(wall, false)
			case 'd':
				alive = false
			case 'r', 'l':
				holder = nil
				table.Prune(wall, step == 'r')
			case 'e', 'c':
				table.Add(wall, &wire.WantLock{Name: "web", Node: 1, Exited: step == 'e', Tries: step == 'c'}, "root")
			case 'o':
				table.Add(wall, &wire.WantLock{Name: "web", Node: 1, Exited: true}, "nobody")
			default:
				wall += int64(map[rune]time.Duration{'.': time.Second, '-': 10 * time.Second, '+': 7 * 24 * time.Hour}[step])
			}
		}
		if got := len(table.List(wall, func(core.NodeID) bool { return alive })) > 0; got != want {
			t.Errorf("%s: reported %v, want %v", script, got, want)
		}
	}
}
