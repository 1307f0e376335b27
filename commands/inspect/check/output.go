package check

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hb/commands/render"
	"hb/core/metric"
)

// maxSummary bounds the words of a Line, so that its figures fit the 8 KiB that Nagios reads.
const maxSummary = 6 << 10

// Line returns the line of a monitoring plugin: state, summary and performance data.
func (s *Result) Line() string {
	words := strings.ReplaceAll(render.Safe(s.Summary), "|", "/")
	if len(words) > maxSummary { // its end has the count of members
		words = strings.ToValidUTF8(words[:maxSummary-512]+" ... (hb check -v has all) ... "+words[len(words)-400:], "")
	}
	text := "HB " + s.Status + " - " + words
	for i, f := range s.Figures {
		if i == 0 {
			text += " |"
		}
		most := ""
		if f.most > 0 {
			most = ";" + strconv.Itoa(f.most)
		}
		least := "0"
		if f.Name == "spare" || f.Name == "certificate" {
			least = ""
		}
		perf := fmt.Sprintf(" %s=%s%s;%s;%s;%s%s", f.Name, plainNumber(f.Value), f.unit, render.Text(f.Warning), render.Text(f.Critical), least, most)
		text += strings.TrimRight(perf, ";")
	}
	return text
}

// Details returns a line for each problem and each figure.
func (s *Result) Details() string {
	var b strings.Builder
	all := slices.Clone(s.Problems)
	for _, p := range s.Notes {
		all = append(all, problem{"NOTE", p.What, &p})
	}
	for _, p := range all {
		fmt.Fprintf(&b, "\n%s: %s", p.Status, render.Safe(strings.ReplaceAll(p.What, "|", "/")))
		if p.Problem != nil {
			why := strings.TrimPrefix(p.Cause+"; "+strings.Join(p.Remedy, "; "), "; ")
			fmt.Fprintf(&b, "\n  [%s] %s", p.Code, render.Safe(strings.ReplaceAll(why, "|", "/")))
		}
	}
	for _, f := range s.Figures {
		fmt.Fprintf(&b, "\n%s %s: %s", f.Name, plainNumber(f.Value), f.help)
	}
	return b.String()
}

// Prometheus returns the result as metrics.
func (s *Result) Prometheus() []byte {
	families := []metric.Family{metric.Gauge("hb_check_status", "What hb check found: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.", float64(s.Code))}
	for _, f := range s.Figures {
		families = append(families, metric.Gauge("hb_check_"+f.Name, f.help, f.Value))
		if f.base != "" {
			families = append(families, metric.Gauge("hb_check_"+f.base, f.help, f.Value*f.factor))
		}
	}
	return metric.Text(families)
}
