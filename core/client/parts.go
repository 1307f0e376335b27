package client

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
	"hb/core/fetch"
)

// Part is a task, or one of its elements, as a Download needs to know it.
type Part struct {
	ID        string // ID or ID.N
	N         uint32 // 0 for a task without elements
	Status    string
	Started   time.Time // of its last attempt, or an earlier time after the submit
	HasInputs bool      // files were sent with it
	Element   fetch.Element
	// Repeats is the ID of an element whose lost results this part has made anew, or "". In a Download,
	// its results take the place of that element's. N and Element stay those of that element.
	Repeats string

	fault      error  // why it is not fetched
	line       string // overrides the result of identity
	unnumbered bool   // its directory has the number of the element, because that of the line is unknown
}

// Task returns the ID of the part's task.
func (p Part) Task() string {
	id, _, _ := strings.Cut(p.ID, ".")
	return id
}

// identity returns a name for the part's work that is the same in all retries of its task.
func (p Part) identity() string {
	switch {
	case p.line != "":
		return p.line
	case p.Element.Member != "":
		return "on " + p.Element.Member
	}
	return fmt.Sprint("number ", cmp.Or(p.Element.Item.N, p.N))
}

// elementIdentity returns the identity of an element. A retry numbers its elements anew, so if the
// original number is unknown, the element shares its identity with no other.
func elementIdentity(task *api.Task, e api.Element) string {
	p := Part{N: cmp.Or(e.ItemN, e.N)}
	switch {
	case task.All && e.Node != nil:
		p.Element.Member = *e.Node
	case task.All, task.Items != nil && e.ItemN == 0:
		return fmt.Sprint(task.ID, ".", e.N)
	}
	return p.identity()
}

// Label returns the line, member or number of an element; "" for a task without elements.
func (p Part) Label() string {
	switch e := p.Element; {
	case len(e.Item.Line) > 0:
		return string(e.Item.Line)
	case e.Member == "" && e.Item.N > 0:
		return strconv.FormatUint(uint64(e.Item.N), 10)
	}
	return p.Element.Member
}

// PlanOf returns the plan that is stored with a task. It has no rules if the task was submitted
// without one, by another user, or while a member ran an hb older than 0.3.
func PlanOf(task *api.Task) (plan fetch.Plan, err error) {
	if task.Fetch == nil {
		return plan, nil
	}
	for _, word := range task.Fetch.Paths {
		rule, err := fetch.ParseRule(word)
		if err != nil {
			return fetch.Plan{}, err
		}
		plan.Rules = append(plan.Rules, rule)
	}
	plan.Exclude = task.Fetch.Exclude
	return plan, nil
}

func sentAt(task *api.Task) time.Time {
	if task.Fetch != nil && task.Fetch.Sent != nil {
		return *task.Fetch.Sent
	}
	return *cmp.Or(task.Submitted, &time.Time{})
}

// partsOf returns the elements of a task, or else the task.
func partsOf(task *api.Task, o DownloadOptions) ([]Part, error) {
	whole := Part{ID: task.ID, Status: task.Status, Started: *cmp.Or(task.Submitted, &time.Time{}), HasInputs: task.Files != nil && task.Files.ID != ""}
	columns := ColumnsOf(task)
	marked := slices.ContainsFunc(o.Plan.Rules, func(r fetch.Rule) bool { return r.Marked(columns) })
	whole.Element.Worker = task.Pool != ""
	elements := slices.DeleteFunc(slices.Clone(task.Elements), func(e api.Element) bool {
		return e.Step != nil && *e.Step != "command" // the other steps of a turn have no files
	})
	if _, number, isElement := strings.Cut(task.ID, "."); len(elements) == 0 {
		var node *string
		if n := len(task.Attempts); n > 0 {
			node, whole.Started = &task.Attempts[n-1].Node, *cmp.Or(task.Attempts[n-1].Started, &whole.Started)
			whole.Element.Worker = whole.Element.Worker || task.Attempts[n-1].Worker
		}
		n, _ := strconv.ParseUint(number, 10, 32) // 0 unless it is an element
		elements = []api.Element{{N: uint32(n), Node: node, Status: task.Status, Item: task.Item, ItemN: task.ItemN}}
		if isElement {
			whole.line = elementIdentity(task, elements[0])
		}
		if !isElement || o.Alone && (!marked || task.Item == nil) {
			return []Part{whole}, nil
		}
	}
	if err := checkNumbers(task, elements[0], marked, o); err != nil {
		return nil, err
	}
	parent, _, _ := strings.Cut(task.ID, ".")
	parts := make([]Part, len(elements))
	for i, e := range elements {
		p := whole
		p.ID, p.N, p.Status = cmp.Or(e.ID, fmt.Sprint(parent, ".", e.N)), e.N, e.Status
		p.line = elementIdentity(task, e)
		p.unnumbered = !marked && task.Items != nil && e.ItemN == 0
		p.Element.Item.N = cmp.Or(e.ItemN, e.N)
		p.Element.Worker = p.Element.Worker || e.Worker
		if task.All && e.Node != nil {
			p.Element.Member = *e.Node
		}
		if e.Item != nil && !task.ItemsAreNumbers {
			p.Element.Item.Line = []byte(*e.Item)
			p.Element.Item.Columns = columns
		}
		switch {
		case !api.IsFinal(e.Status) && (marked || e.Status == api.Queued):
			p.fault = core.Faultf(core.CodeBusy, "it has not ended: it is %s", e.Status).WithHint("hb task wait %s", p.Task())
		case marked && strings.ContainsRune(p.Label(), utf8.RuneError): // which stands for bytes that are not known here
			p.fault = core.Faultf(core.CodeBadInput, "this line is not UTF-8, so hb fetch does not know its file").WithHint("hb fetch %s . gets all files of the line", p.ID)
		}
		parts[i] = p
	}
	return parts, nil
}

// checkNumbers returns an error if results could get the number or line of another element.
func checkNumbers(task *api.Task, first api.Element, marked bool, o DownloadOptions) error {
	parent, _, _ := strings.Cut(task.ID, ".")
	alone := fmt.Sprintf("hb fetch %s.N PATH gets the files of element N", parent)
	switch {
	case task.Items == nil || first.ItemN > 0:
	case task.ItemLost != nil && marked:
		return core.Faultf(core.CodeUnheard, "the lines of task %s are unknown: %s", parent, *task.ItemLost).WithHint("%s", alone)
	case slices.ContainsFunc(o.Plan.Rules, func(r fetch.Rule) bool { return strings.Contains(r.String(), "{#}") }):
		return core.Faultf(core.CodeUsage, "the numbers of the lines of task %s are unknown", parent).WithHint("%s", alone)
	}
	return nil
}
