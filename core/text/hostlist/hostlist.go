// Package hostlist writes lists of machines as people do: web[01-20],db1.
package hostlist

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	// MostNames is how many members a line names one by one.
	MostNames = 12
	// longestNames is how long a list of ranges may be in a line for people.
	longestNames = 120
)

// Some is a list of names that fits a line or two. Each may have a remark behind it, in
// brackets. Many are written as ranges and counted; where that is too long as well, only the
// first are named.
func Some(names []string) string {
	if len(names) <= MostNames {
		return strings.Join(names, ", ")
	}
	if folded := foldRemarks(names); len(folded) <= longestNames {
		return fmt.Sprintf("%s, %d in all", folded, len(names))
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:MostNames], ", "), len(names)-MostNames)
}

// Few is the same for a line that has counted them already, and with ranges for any number.
func Few(names []string) string {
	if folded := Fold(names); len(folded) <= longestNames {
		return folded
	}
	return Some(names)
}

// foldRemarks is Fold for names with remarks: web[1-3] (hb 0.1.0).
func foldRemarks(names []string) string {
	by := map[string][]string{}
	for _, name := range names {
		name, remark, _ := strings.Cut(name, " ")
		by[remark] = append(by[remark], name)
	}
	var parts []string
	for remark, with := range by { // sorted below
		parts = append(parts, strings.TrimSpace(Fold(with)+" "+remark))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// series are names that differ in the number at their end alone.
type series struct {
	prefix string
	digits int // that each number has, with zeros in front; 0: none have such
}

// Fold writes names that differ in the number at their end as ranges:
// web[1-3,7],db[01-12].
func Fold(names []string) string {
	padded := map[series]bool{} // the numbers 01 and 10 belong together, 1 and 10, too
	for _, name := range names {
		if prefix, digits := cutNumber(name); len(digits) > 1 && digits[0] == '0' {
			padded[series{prefix, len(digits)}] = true
		}
	}
	numbers := map[series][]int{}
	var parts []string
	for _, name := range names {
		prefix, digits := cutNumber(name)
		n, err := strconv.Atoi(digits)
		if err != nil {
			parts = append(parts, name)
			continue
		}
		s := series{prefix: prefix}
		if padded[series{prefix, len(digits)}] {
			s.digits = len(digits)
		}
		numbers[s] = append(numbers[s], n)
	}
	for s, all := range numbers { // sorted below
		parts = append(parts, s.prefix+ranges(all, s))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

// cutNumber splits a name before the number at its end.
func cutNumber(name string) (prefix, digits string) {
	prefix = strings.TrimRight(name, "0123456789")
	return prefix, name[len(prefix):]
}

// ranges writes numbers as 1-3,7; in brackets where there is more than one, behind a name.
func ranges(numbers []int, s series) string {
	slices.Sort(numbers)
	var parts []string
	for i := 0; i < len(numbers); {
		j := i
		for j+1 < len(numbers) && numbers[j+1] <= numbers[j]+1 {
			j++
		}
		part := fmt.Sprintf("%0*d", s.digits, numbers[i])
		if j > i {
			part += fmt.Sprintf("-%0*d", s.digits, numbers[j])
		}
		parts = append(parts, part)
		i = j + 1
	}
	text := strings.Join(parts, ",")
	if s.prefix != "" && len(numbers) > 1 {
		return "[" + text + "]"
	}
	return text
}
