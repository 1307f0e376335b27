package call

import (
	"strings"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

func TestExclusionsMustNameAMachine(t *testing.T) {
	all := []api.Member{{ID: "2", Name: "web2", Role: "leader"}, {ID: "1", Name: "web1"}, {ID: "3", Name: "db"}}
	unknown := func(string) ([]string, error) { return nil, client.ErrNotFound }
	for words, want := range map[string]string{"web* db web1": "2 3 1", "!@leader": "3 1", "!1 web*": "2", "!wbe1": "", "db !x*": ""} {
		ids, err := SelectMachines(strings.Fields(words), all, unknown)
		if got := strings.Join(ids, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q (%v), want %q", words, got, err, want)
		}
	}
}
