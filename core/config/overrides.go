package config

import (
	"fmt"
	"slices"

	"hb/core/text/textfile"
)

// Overrides returns a risk for each [socket] list that the file at path sets, and that its
// drop-ins replace with other names. The file then seems to say who has a right, but does not.
func Overrides(path string) (risks []Risk) {
	dropIns, _ := DropIns(path) // Load reports the error
	lists := socketLists(path)
	winner := map[string]string{}
	inForce := map[string][]string{}
	for _, file := range dropIns {
		for name, list := range socketLists(file) {
			winner[name] = file
			inForce[name] = list
		}
	}
	for _, k := range socketKeys() {
		list, isSet := lists[k.name]
		file, isReplaced := winner[k.name]
		if !isSet || !isReplaced || slices.Equal(list, inForce[k.name]) {
			continue
		}
		risks = append(risks, Risk{
			What:   fmt.Sprintf("[socket] %s has no effect here, because %s replaces the list with %q", k.name, file, inForce[k.name]),
			Remedy: fmt.Sprintf("set %s in only one of the two files", k.name),
		})
	}
	return risks
}

// socketLists returns the lists that one file sets under [socket], each sorted and without
// duplicates. It ignores errors in the file, which Load reports.
func socketLists(file string) map[string][]string {
	data, err := textfile.Read(file, maxFile)
	if err != nil {
		return nil
	}
	tree, _, _ := Tree(file, data, maxFile)
	section, _ := tree["socket"].(map[string]any)
	lists := map[string][]string{}
	for name, value := range section {
		items, isList := value.([]any)
		if !isList {
			continue
		}
		var list []string
		for _, item := range items {
			list = append(list, fmt.Sprint(item))
		}
		slices.Sort(list)
		lists[name] = slices.Compact(list)
	}
	return lists
}
