package client

import "hb/core/linux"

// groupName returns the name of a group, or else its number, which usermod accepts as well.
func groupName(gid string) string {
	group, err := linux.FindGroup(gid)
	if err != nil {
		return gid
	}
	return group.Name
}
