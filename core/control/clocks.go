package control

import "hb/core/node"

// WrongClock is a member whose clock is wrong.
type WrongClock struct {
	Name string `json:"name"`
	// Ahead is by how many seconds; it is negative if the clock is behind.
	Ahead float64 `json:"ahead_seconds"`
}

func wrongClocksOf(views []node.ClockView) []WrongClock {
	list := []WrongClock{}
	for _, v := range views {
		list = append(list, WrongClock{Name: v.Name, Ahead: v.Ahead.Seconds()})
	}
	return list
}
