package manual_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// This file makes the index of the manual, and the tables of contents of its long pages.

var contentsSection = lazyRegexp(`(?m)^## CONTENTS\n(?:- .*\n)+\n`)

// longPage is the number of words from which a page gets a table of contents.
const longPage = 1400

// headingsOf returns the headings of a page's sections and subsections, in order.
func headingsOf(page string) (titles []string) {
	outsideFences(page, func(line string) string {
		if strings.HasPrefix(line, "##") {
			titles = append(titles, strings.TrimSpace(line))
		}
		return line
	})
	return titles
}

// anchor returns the name by which a git host links to a heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimLeft(heading, "# "))
}

// withContents gives a long page a table of contents. If the page has few sections, the table also
// lists their subsections, except the groups of flags. On a page of grouped recipes, each group's
// line lists its recipes.
func withContents(page string) string {
	headings := headingsOf(page)
	sections := slices.DeleteFunc(slices.Clone(headings), func(h string) bool { return strings.HasPrefix(h, "###") })
	if len(sections) > 6 {
		headings = sections
	} else if flags := slices.Index(headings, "## FLAGS"); flags >= 0 {
		headings = headings[:flags+1]
	}
	headings = slices.DeleteFunc(headings, func(h string) bool {
		return slices.Contains([]string{"## NAME", "## SYNOPSIS", "## DESCRIPTION", "## SEE ALSO"}, h)
	})
	if len(strings.Fields(page)) < longPage || len(headings) < 3 {
		return page
	}
	contents := "## CONTENTS\n"
	for _, h := range headings {
		contents += "- " + linkTo(h)
		if hasGroupedRecipes(page) {
			contents += ": " + linksBelow(h, page)
		}
		contents += "\n"
	}
	next := headings[0]
	if strings.HasPrefix(next, "###") { // it must stay in its section
		next = "## DESCRIPTION"
	}
	return strings.Replace(page, "\n"+next+"\n", "\n"+contents+"\n"+next+"\n", 1)
}

func linkTo(heading string) string {
	return fmt.Sprintf("[%s](#%s)", strings.Trim(heading, "# []"), anchor(heading))
}

// hasGroupedRecipes reports whether the page's sections only group what a reader looks for.
func hasGroupedRecipes(page string) bool {
	return strings.HasPrefix(page, "# hb-jobs(7)\n") || strings.HasPrefix(page, "# hb-operations(7)\n")
}

// linksBelow returns links to the subsections of a section.
func linksBelow(section, page string) string {
	headings := headingsOf(page)
	var links []string
	for _, h := range headings[slices.Index(headings, section)+1:] {
		if !strings.HasPrefix(h, "###") {
			break
		}
		links = append(links, linkTo(h))
	}
	return strings.Join(links, "; ")
}

// indexParts lists the guides by what a reader wants to do.
var indexParts = []struct {
	title string
	pages []string
}{
	{"Get started", []string{"hb-tutorial.7", "hb-concepts.7"}},
	{"Run your work", []string{"hb-jobs.7", "hb-alerts.7", "hb-batch.7", "hb-workers.7"}},
	{"Operate a cluster", []string{"hb-operations.7", "hb-problems.7", "hb-security.7", "hb.toml.5"}},
	{"Decide whether hb fits", []string{"hb-guarantees.7", "hb-limits.7", "hb-benchmarks.7", "hb-design.7"}},
	{"Write programs", []string{"hb-library.7", "hb-api.7"}},
}

// questions has the common questions, each with the page and the heading of its answer.
var questions = [][3]string{
	{"How do I install hb on my machines?", "hb-operations.7", "INSTALL"},
	{"How many machines do I need for high availability?", "hb-operations.7", "CHOOSE THE NUMBER OF VOTERS"},
	{"How do I add a machine?", "hb-operations.7", "ADD A MACHINE LATER"},
	{"How do I take a machine out for maintenance?", "hb-operations.7", "TAKE A MACHINE OUT FOR MAINTENANCE"},
	{"How do I change a schedule, or run it in local time?", "hb-jobs.7", "A job every five minutes, on one machine"},
	{"How do I move my crontab over?", "hb-jobs.7", "A crontab, moved to the cluster"},
	{"Where is last night's output?", "hb-jobs.7", "Last night's output"},
	{"How do I get a Slack message when a job fails?", "hb-jobs.7", "A Slack message when a job fails"},
	{"How do I retry in ten minutes?", "hb-jobs.7", "A retry in ten minutes, and jobs that do not all start at once"},
	{"How do I run a nightly job after two others?", "hb-jobs.7", "A nightly job after two others"},
	{"How do I pause all schedules tonight?", "hb-jobs.7", "All schedules paused for a night"},
	{"How does a job get a password?", "hb-jobs.7", "A password for a job"},
	{"How do I run a command as root on all machines?", "hb-jobs.7", "A command as root on every machine"},
	{"How do I roll out a new task definition?", "hb-jobs.7", "A new task definition, rolled out to every machine"},
	{"How do I reboot all machines without an outage?", "hb-jobs.7", "All machines rebooted, one at a time"},
	{"How do I replace keepalived, for failover with a virtual IP?", "hb-jobs.7", "A service and its address, on one machine at a time"},
	{"How do I run a job on a GPU?", "hb-jobs.7", "A job on a free GPU"},
	{"How do I add spot machines, and scale them to zero?", "hb-workers.7", "AN AUTOSCALER"},
	{"How does my team get a dashboard?", "hb-operations.7", "GIVE YOUR TEAM A DASHBOARD"},
	{"How do I monitor the cluster?", "hb-operations.7", "MONITOR WITH PROMETHEUS"},
	{"How do I upgrade hb?", "hb-operations.7", "UPGRADE"},
	{"How do I back up the cluster?", "hb-operations.7", "BACK UP"},
	{"Something is wrong. Where do I look?", "hb-operations.7", "FIND OUT WHAT IS WRONG"},
}

// manIndex lists the pages, given as Markdown by name.
func manIndex(pages map[string]string) string {
	var b strings.Builder
	list := func(title string, names []string) {
		fmt.Fprintf(&b, "\n## %s\n\n| page | about |\n|---|---|\n", title)
		for _, name := range names {
			page, section := name[:len(name)-2], name[len(name)-1:]
			fmt.Fprintf(&b, "| [%s(%s)](%s.md) | %s |\n", page, section, name, nameLine().FindStringSubmatch(pages[name])[1])
		}
	}
	b.WriteString("# The hb manual\n<!-- Generated by go test ./commands/manual -update. -->\n\n" +
		"The program prints these pages itself: `hb help run` explains a command, and `hb help jobs` shows a guide.\n" +
		"A package also installs them for `man`.\n")
	for _, part := range indexParts {
		list(part.title, part.pages)
	}
	b.WriteString("\n## Common questions (FAQ)\n\n")
	for _, q := range questions {
		fmt.Fprintf(&b, "- [%s](%s.md#%s)\n", q[0], q[1], anchor(q[2]))
	}
	list("Commands", slices.DeleteFunc(slices.Sorted(maps.Keys(pages)), func(name string) bool { return !strings.HasSuffix(name, ".1") }))
	return b.String()
}

func TestManIndexLeadsToEveryPageAndAnswer(t *testing.T) {
	files := manFiles()
	for name := range files {
		if strings.HasSuffix(name, ".md") && name != "README.md" && !strings.Contains(string(files["README.md"]), "("+name+")") {
			t.Errorf("the index lacks %s", name)
		}
	}
	for _, q := range questions {
		headings := headingsOf(string(files[q[1]+".md"]))
		if !slices.Contains(headings, "## "+q[2]) && !slices.Contains(headings, "### "+q[2]) {
			t.Errorf("%s has no section %q", q[1], q[2])
		}
	}
}
