package items

import (
	"fmt"
	"strings"
)

// FormatNumbers writes ascending numbers as hb task retry --only takes them: 1-3,7.
func FormatNumbers(numbers []uint32) string {
	var words []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
			n++
		}
		word := fmt.Sprint(numbers[0])
		if n > 1 {
			word += fmt.Sprint("-", numbers[n-1])
		}
		words, numbers = append(words, word), numbers[n:]
	}
	return strings.Join(words, ",")
}
