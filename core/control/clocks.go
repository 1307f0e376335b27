package control

import "hb/core/node/status"

func wrongClocksOf(views []status.ClockView) []WrongClock {
	list := []WrongClock{}
	for _, v := range views {
		list = append(list, WrongClock{Name: v.Name, Ahead: v.Ahead.Seconds()})
	}
	return list
}
