package hostlist

import (
	"fmt"
	"testing"
)

func TestNamesAreFoldedAsPeopleWriteThem(t *testing.T) {
	var nine []string
	for i := 9; i > 0; i-- {
		nine = append(nine, fmt.Sprintf("web%d", i))
	}
	for _, c := range []struct {
		names []string
		want  string
	}{
		{nil, ""},
		{nine, "web[1-9]"},
		{[]string{"web1"}, "web1"},
		{[]string{"web1", "web3", "db1", "web2", "mail"}, "db1,mail,web[1-3]"},
		{[]string{"web1", "web3", "web9"}, "web[1,3,9]"},
		{[]string{"web01", "web02", "web10", "web100", "web7"}, "web[01-02,10],web[7,100]"},
		{[]string{"web0", "web1", "web00"}, "web00,web[0-1]"},
		{[]string{"3", "1", "2"}, "1-3"},
		{[]string{"web99999999999999999999"}, "web99999999999999999999"},
	} {
		if got := Fold(c.names); got != c.want {
			t.Errorf("%v is folded to %q, not %q", c.names, got, c.want)
		}
	}
}

func TestALongListOfNamesIsFoldedAndCounted(t *testing.T) {
	series := func(name string, n int, remark string) (names []string) {
		for i := range n {
			names = append(names, fmt.Sprintf(name, i+1)+remark)
		}
		return names
	}
	for _, c := range []struct {
		names     []string
		some, few string
	}{
		{nil, "", ""},
		{[]string{"web2", "web1"}, "web2, web1", "web[1-2]"},
		{series("web%d", 200, ""), "web[1-200], 200 in all", "web[1-200]"},
		{append(series("db%02d", 9, " (hb 0.1.0)"), series("web%d", 9, " (hb 0.1.1)")...), "db[01-09] (hb 0.1.0), web[1-9] (hb 0.1.1), 18 in all", ""},
		{series("%d.example.com", 100, ""), "1.example.com, 2.example.com, 3.example.com, 4.example.com, 5.example.com, 6.example.com, " +
			"7.example.com, 8.example.com, 9.example.com, 10.example.com, 11.example.com, 12.example.com and 88 more", "the same"},
	} {
		if got := Some(c.names); got != c.some {
			t.Errorf("Some gives %q, not %q", got, c.some)
		}
		if c.few == "the same" {
			c.few = c.some
		}
		if got := Few(c.names); c.few != "" && got != c.few {
			t.Errorf("Few gives %q, not %q", got, c.few)
		}
	}
}
