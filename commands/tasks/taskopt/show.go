package taskopt

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"hb/core/api"
	"hb/core/text/shellwords"
)

// A Setting is an option of a stored task that does not have its default value.
type Setting struct {
	Name   string
	Value  any // a string, []string, bool, number, Seconds or *time.Time
	option option
}

// settings returns the settings of a spec in the order of one of their places.
func settings(spec *api.Spec, place func(places) int) (list []Setting) {
	for _, opt := range (&Options{Spec: *spec}).rows() {
		value := reflect.ValueOf(opt.field).Elem()
		if opt.stored != nil {
			value = reflect.ValueOf(opt.stored(spec))
		}
		if place(opt.shown) > 0 && !value.IsZero() && (value.Kind() != reflect.Slice || value.Len() > 0) {
			list = append(list, Setting{opt.name, value.Interface(), opt})
		}
	}
	slices.SortFunc(list, func(a, b Setting) int { return place(a.option.shown) - place(b.option.shown) })
	return list
}

// FileSettings returns the keys that a schedule's file has for its task.
func FileSettings(spec *api.Spec) []Setting {
	written := *spec
	written.Where = slices.Clone(spec.Where)
	for i, condition := range written.Where {
		if _, value, _ := strings.Cut(condition, "="); value == "" {
			written.Where[i] += `""` // without the quotes, a file is refused
		}
	}
	return settings(&written, func(p places) int { return p.file })
}

// fact returns the label and the value of a setting.
func (s *Setting) fact(separator string, duration func(seconds float64) string) [2]string {
	text := fmt.Sprint(s.Value)
	switch v := s.Value.(type) {
	case bool:
		text = "yes"
	case []string:
		text = strings.Join(v, separator)
	case Seconds:
		text = duration(float64(v))
	case float64:
		text = duration(v)
	}
	return [2]string{cmp.Or(s.option.label, strings.ReplaceAll(s.Name, "-", " ")), text}
}

// TaskFacts returns the lines of hb task show: what the task waits for, and its other options.
func TaskFacts(t *api.Task, formatTime func(*time.Time) string) (waitsFor, others [][2]string) {
	for _, s := range settings(specOf(t), func(p places) int { return p.task }) {
		fact := s.fact(" ", func(seconds float64) string { return fmt.Sprintf("%gs", seconds) })
		switch s.Name {
		case "after", "from", "after-ended":
			waitsFor = append(waitsFor, fact)
		case "at":
			waitsFor = append(waitsFor, [2]string{"at", formatTime(t.At)})
		case "need":
			if len(t.AskedNeed) > 0 {
				fact[1] += " (its member lowered it from " + strings.Join(t.AskedNeed, " ") + ")"
			}
			others = append(others, [2]string{"needs", fact[1]})
		case "grace":
			others = append(others, withAsked(fact, t.AskedGrace))
		case "time-limit":
			others = append(others, withAsked(fact, t.AskedTimeLimit))
		default:
			others = append(others, fact)
		}
	}
	return waitsFor, others
}

// withAsked adds to a fact what the submitter asked for, unless that is 0.
func withAsked(fact [2]string, seconds float64) [2]string {
	if seconds > 0 {
		fact[1] += fmt.Sprintf(" (its member shortened it from %gs)", seconds)
	}
	return fact
}

// plainOptions are the options in hb schedule show -o plain. Scripts count its columns from both
// ends, so the list must not grow.
const plainOptions = "on where all each array parallel skip-down once rerun retries time-limit priority " +
	"weight keep prefer exclusive need at-most no-queue on-failure env cwd"

// ScheduleFacts returns the lines of hb schedule show for the options of a schedule's task.
func ScheduleFacts(spec *api.Spec, plain bool, duration func(seconds float64) string) (facts [][2]string) {
	for _, s := range settings(spec, func(p places) int { return p.schedule }) {
		fact := s.fact(",", duration)
		switch list, isList := s.Value.([]string); {
		case plain && !slices.Contains(strings.Fields(plainOptions), s.Name):
		case isList && !s.option.commas:
			for _, value := range list {
				facts = append(facts, [2]string{fact[0], value})
			}
		default:
			facts = append(facts, fact)
		}
	}
	return facts
}

// specOf returns the options of a task. They have the same names in both types, but a Task has
// pointers for some.
func specOf(t *api.Task) *api.Spec {
	spec := &api.Spec{}
	for field, to := range reflect.ValueOf(spec).Elem().Fields() {
		from := reflect.ValueOf(t).Elem().FieldByName(field.Name)
		if to.Kind() != reflect.Pointer {
			from = reflect.Indirect(from)
		}
		if from.IsValid() {
			to.Set(from)
		}
	}
	return spec
}

func storedStart(s *api.Spec) any    { return s.At }
func storedPriority(s *api.Spec) any { return strings.TrimPrefix(s.Priority, "normal") }

func storedAllEnv(s *api.Spec) any { return s.Environment != nil }

func storedFetch(s *api.Spec) any { return cmp.Or(s.Fetch, &api.FetchPlan{}).Paths }

func storedLines(s *api.Spec) any {
	if s.Items == nil {
		return 0
	}
	return s.Array
}

func storedArray(s *api.Spec) any {
	if s.Items != nil {
		return 0
	}
	return s.Array
}

func storedMaxFailures(s *api.Spec) any {
	if s.MaxFailures < 0 {
		return "all"
	}
	return s.MaxFailures
}

func storedCheck(s *api.Spec) any {
	if s.Check == nil {
		return ""
	}
	return shellwords.CheckLine(s.Check.Argv)
}
