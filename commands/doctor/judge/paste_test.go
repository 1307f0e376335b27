package judge

import (
	"strings"
	"testing"

	"hb/core/text/shellwords/shelltest"
)

func TestRemediesCanBePasted(t *testing.T) {
	for _, name := range shelltest.AwkwardNames() {
		dir := "/srv/" + name
		for _, c := range []struct {
			change     func(*Facts)
			start, end string
			want       []string
		}{
			{func(f *Facts) { f.Data.Fault, f.Data.Exists = "denied", false }, "as root: ", " && chown", []string{"mkdir", "-p", dir}},
			{func(f *Facts) { f.Data.Fault, f.Data.Exists = "denied", false }, "&& chown ", "", []string{name, dir}},
			{func(f *Facts) { f.Data.Fault = "denied" }, "chown -R ", ", if ", []string{name, dir}},
			{func(f *Facts) { f.Data.Open = []string{"node.key"} }, "chmod -R ", "", []string{"go=", dir + "/pki"}},
			{func(f *Facts) { f.Data.Inodes = 1 }, "there may be: ", "", []string{"df", "-i", dir}},
			{func(f *Facts) { f.Data.Free = 1 }, "--output=target ", " | tail -1", []string{dir}},
			{func(f *Facts) { f.Links[1].Name, f.Links[1].Up = name, false }, "ip link set ", "", []string{name, "up"}},
		} {
			f := well()
			f.Data.Dir = dir
			f.User = name
			c.change(f)
			var remedies []string
			for _, finding := range findings(f) {
				remedies = append(remedies, finding.Remedy...)
			}
			shelltest.Check(t, shelltest.Between(t, strings.Join(remedies, "\n"), c.start, c.end), c.want...)
		}
	}
}
