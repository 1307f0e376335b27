package items

import (
	"bytes"
	"strings"
	"testing"
)

func TestAListGivesBackWhatItHas(t *testing.T) {
	all := []Item{
		{N: 1, Line: []byte("a b.wav"), From: 0, Size: 70},
		{N: 2, Line: []byte("")},
		{N: 7, Line: []byte("\xff\"'$(x)\r"), From: 70, Size: 1 << 40},
		{N: 100_000},
	}
	made := List{Common: 300}
	for _, i := range all {
		made.Add(i)
	}
	read, err := Parse(made.Bytes())
	if err != nil || read.Len() != len(all) || read.Common != made.Common {
		t.Fatalf("%+v, %v", read, err)
	}
	for _, l := range []*List{&made, read} {
		for n, want := range all {
			got, ok := l.At(uint32(n + 1))
			if !ok || got.N != want.N || !bytes.Equal(got.Line, want.Line) || got.Line == nil != (want.Line == nil) || got.From != want.From || got.Size != want.Size {
				t.Errorf("item %d is %+v, not %+v", n+1, got, want)
			}
		}
		for _, n := range []uint32{0, uint32(len(all)) + 1} {
			if i, ok := l.At(n); ok {
				t.Errorf("there is an item %d: %v", n, i)
			}
		}
	}
}

func TestWhatIsNoListIsRefused(t *testing.T) {
	var one List
	one.Add(Item{N: 1, Line: []byte("line")})
	whole := one.Bytes()
	for _, b := range [][]byte{nil, whole[:len(whole)-1], append(bytes.Clone(whole), 1), {0, 0, 0, 0, 1}, {0, 1, 0, 0, 9, 'x'}} {
		if l, err := Parse(b); err == nil {
			t.Errorf("%x is a list of %d items", b, l.Len())
		}
	}
}

func TestALineGetsIntoWordsAsParallelPutsIt(t *testing.T) {
	for _, c := range []struct{ line, word, want string }{
		{"a b.wav", "{}", "a b.wav"},
		{"sub/a.tar.gz", "{.}.zip", "sub/a.tar.zip"},
		{"sub/a.tar.gz", "x={/} {//} {/.} {#}", "x=a.tar.gz sub a.tar 3"},
		{"v1.2/file", "{.}", "v1.2/file"},
		{"file", "{.} {//}", "file ."},
		{"/file", "{//}", "/"},
		{"s3://bucket/a/b.gz", "{//}", "s3://bucket/a"},
		{"runs/7/", "{//}", "runs"},
		{"./x//y", "{//}", "./x"},
		{".profile", "{.}", ""},
		{"{.}", "{}{}", "{.}{.}"}, // it is not looked at again
		{"$(rm) 'x'", "'{}'", "'$(rm) 'x''"},
		{"x", "{print $1} {{}} {%} ${x}", "{print $1} {x} {%} ${x}"},
	} {
		if got := (Item{N: 3, Line: []byte(c.line)}).Fill(c.word); got != c.want {
			t.Errorf("%q in %q is %q, not %q", c.line, c.word, got, c.want)
		}
	}
	if got := (Item{N: 3}).Fill("{} {#}"); got != "{} 3" {
		t.Errorf("an item without a line gives %q", got)
	}
}

func FuzzParse(f *testing.F) {
	var l List
	l.Add(Item{N: 1, Line: []byte("a"), From: 1, Size: 2})
	l.Add(Item{N: 2})
	f.Add(l.Bytes())
	l.Add(Item{N: 3, Line: []byte(`a,"b"`), Columns: mustColumns(f, ",", "x")})
	f.Add(l.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		read, err := Parse(b)
		if err != nil {
			return
		}
		var again List
		for n := range read.Len() {
			i, _ := read.At(uint32(n + 1))
			i.Fill(strings.Repeat("{.}{/.}{//}{2}{x/}", 2))
			again.Add(i)
		}
		if same, err := Parse(again.Bytes()); err != nil || same.Len() != read.Len() {
			t.Fatalf("%d items became %v, %v", read.Len(), same, err)
		}
	})
}
