package call

import (
	"strings"
	"testing"

	"hb/core/api"
	"hb/core/text/hostlist"
)

func fleet() (all []api.Member) {
	for _, name := range []string{"web1", "web2", "web3", "db1", "db2"} {
		all = append(all, api.Member{ID: "id-" + name, Name: name, Tags: map[string]string{"role": name[:len(name)-1]}})
	}
	return all
}

func TestOnlyMistakenExclusionsAreDoubted(t *testing.T) {
	for want, lists := range map[bool][]string{
		true:  {"!db1,db2", "!db1\ndb2", "web*,!db1", "*,!db1,db2", "!db1,db2,*", "*,!web1,db*", "web*,!web1,web[2-3]"},
		false: {"!db1", "!db1,!db2", "web*,!web1", "!web1,web*", "web*,!web1,db1", "web[2-3],!web[1-2]", "web*,web1,!web2", "[!d]*"},
	} {
		for _, list := range lists {
			parts := hostlist.Split(list)
			matches := make([][]string, len(parts))
			for i, part := range parts {
				matches[i], _ = SelectListed(strings.TrimPrefix(part, "!"), fleet())
			}
			if _, got, _ := doubtExclusions(parts, matches); (got != "") != want {
				t.Errorf("%q: got %q, want a doubt: %t", list, got, want)
			}
		}
	}
}

func TestOnlyMistakenConditionsAreDoubted(t *testing.T) {
	for want, values := range map[bool][]string{
		true:  {"bd", "DB", "webserver", "cache,db", "cache db", "cache|db", "d*", "[cd]b"},
		false: {"db", "web", "cache", "repair"},
	} {
		for _, value := range values {
			got, _ := doubtCondition(hostlist.Condition{Tag: "role", Value: value, Differs: true}, &api.Members{Members: fleet()})
			if (got != "") != want {
				t.Errorf("role!=%s: got %q, want a warning: %t", value, got, want)
			}
		}
	}
}
