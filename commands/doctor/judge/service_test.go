package judge

import (
	"regexp"
	"strings"
	"testing"
)

// A remedy for other members may name the service, as one of two ways.
func TestRemediesDoNotNeedAServiceThatIsNotThere(t *testing.T) {
	service := regexp.MustCompile(`(system|journal)ctl [^;]*\bhb\b`)
	forOthers := regexp.MustCompile(`with the package: |there \(.*, or hb node\)|every member: .*or SIGHUP`)
	for _, x := range wrong {
		f := well()
		if x.before {
			f = stranger()
		}
		x.change(f)
		f.NoUnit = true
		for _, got := range findings(f) {
			for _, line := range got.Remedy {
				if service.MatchString(line) && !forOthers.MatchString(line) {
					t.Errorf("%s: %s", got.ID, line)
				}
			}
		}
	}
}

func TestAMachineWithoutCredentialsIsFirstToldToJoin(t *testing.T) {
	f := stranger()
	f.Ended = "this machine is not a member of a cluster yet"
	if got := f.credentials()[0].Remedy[0]; !strings.Contains(got, "hb join TOKEN") {
		t.Errorf("the first remedy is %q", got)
	}
}
