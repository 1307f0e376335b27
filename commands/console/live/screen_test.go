package live

import (
	"slices"
	"testing"
)

func TestAFrameWritesOnlyWhatDiffers(t *testing.T) {
	whole := frame(nil, []string{"a", "b"})
	if want := beginFrame + "\x1b[H\x1b[2J\x1b[1;1H\x1b[2Ka\x1b[0m\x1b[2;1H\x1b[2Kb\x1b[0m" + endFrame; string(whole) != want {
		t.Errorf("a new screen is %q, want %q", whole, want)
	}
	if b := frame([]string{"a", "b"}, []string{"a", "b"}); b != nil {
		t.Errorf("nothing changed, and it writes %q", b)
	}
	if b := frame([]string{"a", "b", "c"}, []string{"a", "x"}); string(b) != beginFrame+"\x1b[2;1H\x1b[2Kx\x1b[0m\x1b[3;1H\x1b[J"+endFrame {
		t.Errorf("got %q", b)
	}
}

func TestKeysAreTakenApart(t *testing.T) {
	got := decodeKeys([]byte("j\x1b[A\x1bOB\x1b[5~q\x1b[1;5C\x1b"))
	if want := []Key{'j', KeyUp, KeyDown, KeyPageUp, 'q', KeyEscape}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzDecodeKeys(f *testing.F) {
	for _, s := range []string{"", "q", "\x1b", "\x1b[", "\x1b[A", "\x1bO", "\x1b[999999~j"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := len(decodeKeys(b)); n > len(b) {
			t.Errorf("%d keys of %d bytes", n, len(b))
		}
	})
}
