package items

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// valuesOf returns the columns of each line of a table.
func valuesOf(t *testing.T, table *Table) (all [][]string) {
	t.Helper()
	for _, line := range table.Lines {
		values, err := table.Columns.Split(line)
		if err != nil {
			t.Fatalf("Split(%q): %v", line, err)
		}
		all = append(all, values)
	}
	return all
}

// The wanted values are those that the csv module of Python 3 has read.
func TestQuotesAreReadAsByPython(t *testing.T) {
	for text, want := range map[string][][]string{
		"a,\"b,c\"\n":               {{"a", "b,c"}},
		"\"5\"\" disk\",\"\",x\r\n": {{`5" disk`, "", "x"}},
		"\"a\n\nb\",\" c \"\nd,e":   {{"a\n\nb", " c "}, {"d", "e"}},
		"a;b,'c,d'\n":               {{"a;b", "'c", "d'"}},
		"#a,\\\n":                   {{"#a", `\`}},
	} {
		table, err := ReadTable([]byte(text), TableFormat{Separator: ",", MaxLines: 9})
		if err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := valuesOf(t, table); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%q has %q, want %q", text, got, want)
		}
	}
}

func TestTablesAsSpreadsheetsSaveThemGiveTheSameLines(t *testing.T) {
	for _, separator := range []string{",", ";", `\t`} {
		written := strings.NewReplacer(",", strings.ReplaceAll(separator, `\t`, "\t"))
		texts := []string{
			"rate,size\n0.1,16\n1,x y\n",
			"rate,size\r\n0.1,16\n1,x y",
			"sep=,\r\nrate,size\r\n0.1,16\r\n1,x y\r\n",
			"\n,\nrate,size\n0.1,16\n \n1,x y\n,\n,\n",
			"rate,size,,\n0.1,16,,\n1,x y,,\n,,,\n",
			" rate , size\u00a0\n0.1,16\n1,x y\n",
		}
		if separator != `\t` {
			texts = append(texts, "\"rate\", \"size\",\"\"\n\"0.1\",\"16\",\"\"\n 1 , \"x y\",\n")
		}
		for _, text := range texts {
			text = written.Replace(text)
			table, err := ReadTable([]byte(text), TableFormat{Separator: separator, Header: true, MaxLines: 2})
			if err != nil {
				t.Errorf("%q: %v", text, err)
				continue
			}
			table.DropEmptyColumns([]string{"{-1}"})
			got := fmt.Sprintf("%q %s %d", table.Columns.Names(), table.Lines, table.Width)
			if want := written.Replace(`["rate" "size"] [0.1,16 1,x y] 2`); got != want {
				t.Errorf("%q gives %q, want %q", text, got, want)
			}
		}
	}
}

func TestAnEmptyColumnStaysIfAWordNamesIt(t *testing.T) {
	table, err := ReadTable([]byte("a,,,\nb\n"), TableFormat{Separator: ",", MaxLines: 9})
	if err != nil {
		t.Fatal(err)
	}
	table.DropEmptyColumns([]string{"{2}"})
	if got, want := fmt.Sprintf("%s", table.Lines), "[a, b]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestATableThatCannotBeReadIsRefusedWithTheLineInTheFile(t *testing.T) {
	for text, want := range map[string]string{
		"a,b\n\n\"x\ny\",1\n2\n":               `line 5 has 1 column, so it lacks the column "b"`,
		"sep=,\na,b\n0,1,16\n":                 "line 3 has 3 columns, but the header in line 2 names only 2",
		"Title,\na,b\n":                        "line 2 has 2 columns, but the header in line 1 names only 1",
		"sep=;\na;b\n":                         `line 1 says that the separator is ";"`,
		"a,b\n5\" disk,1\n":                    `line 2 cannot be split: bare " in non-quoted-field`,
		"a,b\n1,\"open\n2,3\n":                 `line 2 cannot be split: extraneous or missing " in quoted-field`,
		"a\n1\n2\n3\n":                         ErrTooManyLines.Error(),
		"a\n" + strings.Repeat("x", MaxLine+1): "line 2 has 122881 bytes: at most 122880 fit into a command",
	} {
		if _, err := ReadTable([]byte(text), TableFormat{Separator: ",", Header: true, MaxLines: 2}); errorText(err) != want {
			t.Errorf("%.40q: got %q, want %q", text, errorText(err), want)
		}
	}
}

func TestAnotherSeparatorIsNoticed(t *testing.T) {
	for text, want := range map[string]string{
		"a;b\r\n0,1;2\r\n": ";", "\"a\"\t\"b\"\n": "\t",
		"a,b\n1,2;3\n": "", "\"a;b\"\n": "", "": "",
	} {
		if got := mustColumns(t, ",").OtherSeparator([]byte(text)); got != want {
			t.Errorf("OtherSeparator(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestRandomTablesReachTheirPlaceholders(t *testing.T) {
	pieces := []string{"a", "ü", ",", ";", `"`, "\n", "x y", "{1}", "$", `\`, "'", "/"}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		rows := [][]string{[]string{"p", "q r", "s.t", "u"}[:1+random.IntN(4)]}
		for range 1 + random.IntN(5) {
			row := make([]string, len(rows[0]))
			for i := range row {
				for range random.IntN(4) {
					row[i] += pieces[random.IntN(len(pieces))]
				}
			}
			row[random.IntN(len(row))] += "z" // an empty row would be skipped
			rows = append(rows, row)
		}
		var saved bytes.Buffer
		w := csv.NewWriter(&saved)
		w.Comma = rune(",;"[random.IntN(2)])
		w.UseCRLF = random.IntN(2) == 0
		padding := make([]string, random.IntN(3))
		for _, row := range append(rows, make([]string, len(rows[0]))) {
			_ = w.Write(slices.Concat(row, padding)) // a bytes.Buffer does not fail
		}
		w.Flush()
		table, err := ReadTable(saved.Bytes(), TableFormat{Separator: string(w.Comma), Header: true, MaxLines: 5})
		if err != nil || len(table.Lines) != len(rows)-1 {
			t.Fatalf("seed %d: %q gives %+v, %v", seed, &saved, table, err)
		}
		table.DropEmptyColumns(nil)
		var made List
		for n, line := range table.Lines {
			made.Add(Item{N: uint32(n + 1), Line: line, Columns: table.Columns})
		}
		list, err := Parse(made.Bytes())
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for n, row := range rows[1:] {
			item, _ := list.At(uint32(n + 1))
			for i, value := range row {
				word := fmt.Sprintf("{%d}|{%d}|{%s}", i+1, i-len(row), rows[0][i])
				if got, want := item.Fill(word), value+"|"+value+"|"+value; got != want {
					t.Fatalf("seed %d: line %d of %q in %q is %q, want %q", seed, n+1, &saved, word, got, want)
				}
			}
		}
	}
}

func FuzzReadTable(f *testing.F) {
	f.Add([]byte("sep=,\r\na,b,\r\n\"x\r\ny \", z ,\r\n,,\r\n"), ",", true, false)
	f.Add([]byte("a;\"b\nc\";\"\"\x00d;;"), ";", false, true)
	f.Add([]byte(" a  b \n"), " +", false, false)
	f.Add([]byte("a b \n"), `\b`, false, false)
	f.Fuzz(func(t *testing.T, text []byte, separator string, header, null bool) {
		table, err := ReadTable(text, TableFormat{Separator: separator, Header: header, Null: null, MaxLines: 100})
		if err != nil {
			return
		}
		table.Columns.OtherSeparator(text)
		before := valuesOf(t, table)
		table.DropEmptyColumns(nil)
		for n, values := range valuesOf(t, table) {
			if used := usedColumns(before[n]); used == 0 || usedColumns(values) != used || !slices.Equal(values[:used], before[n][:used]) {
				t.Errorf("line %d had %q, and now has %q", n+1, before[n], values)
			}
		}
	})
}
