package sim

import (
	"os"
	"strings"
	"testing"
)

func TestEachExcuseQuotesTheManual(t *testing.T) {
	markup := strings.NewReplacer("*", "", `\`, "")
	for e := noExcuse + 1; e < excuseCount; e++ {
		c := e.citation()
		page, err := os.ReadFile("../../man/" + c.page + ".md")
		if err != nil {
			t.Fatalf("excuse %d: %v", e, err)
		}
		text := strings.Join(strings.Fields(markup.Replace(string(page))), " ")
		if c.words == "" || !strings.Contains(text, c.words) {
			t.Errorf("the excuse %q quotes %q, which %s does not say", c.name, c.words, c.page)
		}
	}
}
