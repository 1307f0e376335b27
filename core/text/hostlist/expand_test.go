package hostlist

import (
	"slices"
	"strings"
	"testing"
)

func TestExpand(t *testing.T) {
	for list, want := range map[string]string{
		"a":                          "a",
		"a, b,a":                     "a b",
		"web[08-10,3].lan,db1":       "web08.lan web09.lan web10.lan web3.lan db1",
		"n[9-10]":                    "n9 n10",
		"n[20270104000-20270104001]": "n20270104000 n20270104001",
		"n[9223372036854775807]":     "n9223372036854775807",
	} {
		if got, err := Expand(list); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: %q, %v", list, got, err)
		}
	}
	for _, list := range []string{"", "a,", ",a", "a,,b", "a[", "a]", "a[]", "a[3-1]", "a[1x]", "a[1][2]", "a[1-99999]", "a[1-6000],b[1-6000]"} {
		if got, err := Expand(list); err == nil {
			t.Errorf("%q gives %d names", list, len(got))
		}
	}
}

func TestARangeThatIsTooLongNamesTheLimit(t *testing.T) {
	for _, list := range []string{"a[0-10000]", "a[1-99999999999]", "a[1-99999999999999999999999]", "a[1-10000],b", "a[1-10000,0]"} {
		if _, err := Expand(list); err == nil || !strings.Contains(err.Error(), "10000 names") {
			t.Errorf("%s: got %v, want the limit of 10000 names", list, err)
		}
	}
}

func TestExpandUndoesFold(t *testing.T) {
	names := []string{"db01", "db02", "gate", "web1", "web10", "web2", "web3", "web9"}
	if got, err := Expand(Fold(names)); err != nil || !slices.Equal(slices.Sorted(slices.Values(got)), names) {
		t.Errorf("%s: %q, %v", Fold(names), got, err)
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("web[01-03,7].lan,db1")
	f.Fuzz(func(t *testing.T, list string) {
		names, err := Expand(list)
		if err == nil && (len(names) == 0 || len(names) > mostExpanded || slices.ContainsFunc(names, IsList) || slices.Contains(names, "")) {
			t.Errorf("%q gives %d names: %.200q", list, len(names), names)
		}
	})
}
