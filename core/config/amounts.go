package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hb/core/wire"
)

// Amounts are how much there is, or is needed, of what can be counted, as wire.ParseAmounts
// reads them: gpu=2, mem=16G, cpus=1.5.
type Amounts []string

// List gives them as the log has them, sorted by name.
func (a Amounts) List() []*wire.Amount {
	list, _ := wire.ParseAmounts(a) // they were checked when they came in
	return list
}

const someAmounts = `an amount for each resource (for mem, a size in quotes), like {gpu = 1, mem = "16G", cpus = 4}; {} for nothing`

// amountsOf turns a table into NAME=AMOUNT.
func amountsOf(values map[string]any) (words []string, problem string) {
	words = []string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text := ""
		switch v := values[name].(type) {
		case int64:
			text = strconv.FormatInt(v, 10)
		case float64:
			text = strconv.FormatFloat(v, 'f', -1, 64)
		case string:
			text = v
		}
		if _, isText := values[name].(string); text == "" || isText != (name == wire.Memory) {
			return nil, fmt.Sprintf("%s is %s", name, describe(values[name]))
		}
		if strings.Contains(name, "=") {
			return nil, fmt.Sprintf("%q has a = in its name", name)
		}
		words = append(words, name+"="+text)
	}
	return words, ""
}

func checkAmount(word string) string {
	if _, err := wire.ParseAmount(word); err != nil {
		return err.Error()
	}
	return ""
}

// toml writes them as a file has them.
func (a Amounts) toml() string {
	var pairs []string
	for _, has := range a.List() {
		value := has.Quantity()
		if has.Name == wire.Memory {
			_, exact, _ := strings.Cut(has.Word(), "=")
			value = quote(exact)
		}
		pairs = append(pairs, has.Name+" = "+value)
	}
	return "{" + strings.Join(pairs, ", ") + "}"
}
