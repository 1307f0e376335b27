package console

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/commands/render"
)

func TestAmountsHaveThreeDigits(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 bytes", 999: "999 bytes", 1000: "0.977 KiB", 1023 << 10: "0.999 MiB", 999 << 20: "999 MiB", 3 << 40: "3 TiB", 1<<63 - 1: "8.19e+03 PiB",
	} {
		if got := render.Size(n); got != want {
			t.Errorf("%d is %s, not %s", n, got, want)
		}
	}
}

func TestABarShowsHowMuchHasMovedAndGoesAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for total, want := range map[int64]string{4 << 20: "] 25 % sent 1 MiB, ", 0: "\x1b[Ksent 1 MiB, "} {
			var shown bytes.Buffer
			m := &Transfer{Bar: Bar{out: &shown, width: 80}, what: "sent", total: total, begun: time.Now()}
			half := strings.NewReader(strings.Repeat("x", 1<<19))
			if _, err := io.Copy(m.Writer(io.Discard), half); err != nil || shown.Len() > 0 {
				t.Errorf("%v, and %q is shown at once", err, shown.String())
			}
			m.begun = m.begun.Add(-time.Minute)
			m.add(1 << 19)
			if got := strings.Join(strings.Fields(shown.String()), " "); !strings.Contains(got, want) || !strings.HasSuffix(got, "iB/s") {
				t.Errorf("of %d bytes %q is shown", total, got)
			}
			if m.End(); !strings.HasSuffix(shown.String(), "\r\x1b[K") {
				t.Errorf("%q stays", shown.String())
			}
		}
	})
}

func TestABarSaysHowLongTheRestShouldTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shown bytes.Buffer
		b := &Bar{out: &shown, width: 80}
		if b.Estimate(time.Now(), 0.5); shown.Len() > 0 {
			t.Errorf("%q is shown at once", shown.String())
		}
		if b.Estimate(time.Now().Add(-time.Hour), 0.25); !strings.HasSuffix(shown.String(), "]  25 %  3 h left") {
			t.Errorf("after an hour for a quarter %q is shown", shown.String())
		}
	})
}
