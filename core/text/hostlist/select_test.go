package hostlist

import (
	"slices"
	"testing"
)

func FuzzAnExcludedMachineIsNeverSelected(f *testing.F) {
	for _, list := range []string{"web*", "web[1-2],db", "!db", "[a-x]*,web1", "web?\ndb"} {
		f.Add(list)
	}
	machines := []Machine{{ID: "web1", Name: "web1"}, {ID: "web2", Name: "web2"}, {ID: "db", Name: "db"}}
	f.Fuzz(func(t *testing.T, list string) {
		words, err := Expand("!web1," + list)
		if err != nil {
			return
		}
		ids, _ := Select(words, machines, func(word string) ([]string, error) { return []string{word}, nil })
		if slices.Contains(ids, "web1") {
			t.Errorf("%q selects %q", words, ids)
		}
	})
}

func FuzzEachConditionHasATag(f *testing.F) {
	for _, text := range []string{"a=b", "a != 'b c', d=", "=b", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		all, err := ParseConditions([]string{text})
		if (err == nil) != (len(all) > 0) || slices.ContainsFunc(all, func(c Condition) bool { return c.Tag == "" }) {
			t.Errorf("%q gives %v and %v", text, all, err)
		}
	})
}
