package fetch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/core/items"
)

func TestCatalogSelects(t *testing.T) {
	line := func(n uint32, text string) items.Item { return items.Item{N: n, Line: []byte(text)} }
	single := []Element{{}}
	list := []Element{{Item: line(1, "a")}, {Item: line(2, "ab")}}
	twins := []Element{{Item: line(1, "x/r")}, {Item: line(2, "y/r")}, {Item: line(3, "x/r")}}
	array := []Element{{Item: items.Item{N: 1}}, {Item: items.Item{N: 10}}}
	machines := []Element{{Member: "web1"}, {Member: "web2"}}
	for _, c := range []struct {
		elements []Element
		rules    string
		path     string
		own      items.Item
		want     string // inputs with spaces between them, and their locations with |, as ELEMENT:ARRIVAL[PATTERN]
	}{
		{single, "", "", items.Item{}, "0:."},
		{single, "out/a:/etc/b log", "", items.Item{}, "0:out/a 0:log"},
		{single, "run-12:30.csv", "", items.Item{}, "0:run-12|0:run-12:30.csv"},
		{single, "out/*.csv", "", items.Item{}, "0:out/*.csv|0:out[out/*.csv]"},
		{single, "out", "other", items.Item{}, "0:other"},
		{single, "parts", "parts/{}", line(1, "x*"), "0:parts/x*"},
		{single, "parts", "parts/{#}", items.Item{N: 7}, "0:parts/7"},
		{list, "{}.out", "", items.Item{}, "0:a.out 1:ab.out"},
		{list, "out:{}.txt", "", items.Item{}, "0:1/out|0:1/out:a.txt 1:2/out|1:2/out:ab.txt"},
		{list, "", "", items.Item{}, "0:1 1:2"},
		{list, "{}.out", "log", items.Item{}, "0:1/log 1:2/log"},
		{list, "{}.out", "ab.out", items.Item{}, "1:ab.out"},
		{list, "", "{}.log", items.Item{}, "0:a.log 1:ab.log"},
		{list, "{}.out", "{}.out", line(1, "ab"), "1:ab.out"},
		{twins, "{/}.gz", "{/}.gz", line(1, "y/r"), "1:r.gz"},
		{twins, "{/}.gz", "{/}.gz", line(3, "x/r"), "2:r.gz"},
		{twins, "{/}.gz", "{}", line(1, "r.gz"), "0:r.gz 1:r.gz 2:r.gz"},
		{twins, "{/}.gz", "r.gz", items.Item{}, "0:r.gz 1:r.gz 2:r.gz"},
		{list, "{}.out", "{}", line(1, "ab.out"), "1:ab.out"},
		{list, "", "{}.log", line(1, "ab"), "1:ab.log"},
		{list, "{}/x {}/y", "{}", line(1, "a"), "0:a/x 0:a/y"},
		{list, "out", "{#}/out", line(2, "a"), "1:2/out"},
		{list, "{}-*.png", "{}", line(1, "ab-1.png"), "1:ab-1.png"},
		{list, "{}.out", "{}*", line(1, "ab"), "1:ab.out"},
		{list, "g/{}.o", "{//}/*.o", line(1, "g/a"), "0:g/a.o 1:g/ab.o"},
		{list, "{}.out", "./{}*", line(1, "a"), "0:a.out 1:ab.out"},
		{list, "", "{}*", line(1, "ab"), "1:ab*|1:.[ab*]"},
		{list, "{}.x logs/{}", "**/{}.x", line(1, "a"), "0:a.x 0:logs/a[**/a.x] 1:ab.x[**/a.x] 1:logs/ab[**/a.x]"},
		{list, "out/{}", "out/{}*/r", line(1, "a"), "0:out/a[out/a*/r] 1:out/ab[out/a*/r]"},
		{list, "{}.*", "{}*.x", line(1, "a"), "0:.[a*.x] 1:.[a*.x]"},
		{list, "{}.*", "ab.x", items.Item{}, "1:ab.x"},
		{array, "out", "{#}/out/*.x", items.Item{N: 1}, "0:1/out[out/*.x]"},
		{array, "", "*/{}", line(1, "x"), "0:1[x] 1:10[x]"},
		{twins, "{}.x", "{}.*", line(3, "x/r"), "2:x/r.x"},
		{list, "out", "**/*.{}", line(1, "a"), "0:1/out[**/*.a] 1:2/out[**/*.a]"},
		{list, "{}.o logs", "**/{}.o", line(1, "x"), "0:a.o[**/x.o] 0:1/logs[**/x.o] 1:ab.o[**/x.o] 1:2/logs[**/x.o]"},
		{list, "out/{}", "out/a/*", items.Item{}, "0:out/a[out/a/*]"},
		{array, "p*", "p{#}.x", items.Item{N: 10}, "1:p10.x"},
		{list, "{}*.png", "{}*.png", line(1, "a"), "0:a*.png|0:.[a*.png]"},
		{twins, "{/}.gz", "{/}.gz", line(2, "x/r"), "0:r.gz 2:r.gz"},
		{list, "{}.out", "{}.out", line(1, "c"), "no element has the result c.out"},
		{list, "{}.out", "{}", line(3, "../a"), `line 3: --from needs a path inside the other task's directory, and not "../a"`},
		{array, "out", "{#}/out", items.Item{N: 10}, "1:10/out"},
		{array, "out log", "{#}", items.Item{N: 1}, "0:1/out 0:1/log"},
		{array, "", "{}/x", line(1, "10"), "1:10/x"},
		{machines, "out", "", items.Item{}, "0:web1/out 1:web2/out"},
		{machines, "out", "{}/out", line(1, "web2"), "1:web2/out"},
	} {
		var rules []Rule
		for word := range strings.FieldsSeq(c.rules) {
			rule, _ := ParseRule(word)
			rules = append(rules, rule)
		}
		catalog, err := NewCatalog(rules, c.elements)
		if err != nil {
			t.Fatal(err)
		}
		selection, err := catalog.Select(c.path, c.own)
		got := inputsText(selection.Inputs)
		if err != nil {
			got = err.Error()
		}
		if sortedFields(got) != sortedFields(c.want) {
			t.Errorf("--fetch %s, --from ID:%s for %q: got %s, want %s", c.rules, c.path, c.own.Line, got, c.want)
		}
	}
}

func inputsText(inputs []Input) string {
	var words []string
	for _, input := range inputs {
		var locations []string
		for _, l := range input {
			text := fmt.Sprint(l.Element, ":", l.arrival())
			if l.Pattern != "" {
				text += "[" + l.Pattern + "]"
			}
			locations = append(locations, text)
		}
		words = append(words, strings.Join(locations, "|"))
	}
	return strings.Join(words, " ")
}

func sortedFields(s string) string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(s)), " ")
}
