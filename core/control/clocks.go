package control

import "hb/core/node"

func wrongClocksOf(views []node.ClockView) []WrongClock {
	list := []WrongClock{}
	for _, v := range views {
		list = append(list, WrongClock{Name: v.Name, Ahead: v.Ahead.Seconds()})
	}
	return list
}
