package wire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// What a member has that is not counted in pieces.
const (
	Memory     = "mem"  // Amount in bytes
	Processors = "cpus" // Amount in thousandths of one
)

const (
	// MaxPieces bounds how many pieces of one thing a member may have.
	MaxPieces = 1024
	// MaxAmounts bounds how many things it may have, and a task may need.
	MaxAmounts = 32
	// LeastMemory is a mebibyte: no program begins with less.
	LeastMemory = 1 << 20
	// leastProcessors is a hundredth: the kernel grants no smaller part well.
	leastProcessors = 10
	mostProcessors  = 100_000_000
	mostMemory      = 1 << 60
	longestName     = 32
)

// ParseAmount reads NAME=AMOUNT: gpu=2, mem=16G, cpus=1.5. The error says what is wrong,
// and what would be right.
func ParseAmount(word string) (*Amount, error) {
	name, text, ok := strings.Cut(word, "=")
	if !ok {
		return nil, fmt.Errorf("%q: expected NAME=AMOUNT, like gpu=1", word)
	}
	if err := checkThing(name); err != nil {
		return nil, err
	}
	a := &Amount{Name: name}
	switch name {
	case Memory:
		a.Amount, ok = ParseBytes(text)
		if !ok || a.Amount > mostMemory {
			return nil, fmt.Errorf("%s=%s: expected a number with K, M, G or T, like mem=16G", name, text)
		}
		if a.Amount < LeastMemory {
			return nil, fmt.Errorf("%s=%s is less than 1M: expected a number with K, M, G or T, like mem=16G", name, text)
		}
	case Processors:
		a.Amount, ok = parseThousandths(text)
		if !ok || a.Amount < leastProcessors || a.Amount > mostProcessors {
			return nil, fmt.Errorf("%s=%s: expected a number of processors from 0.01, like cpus=4 or cpus=0.5", name, text)
		}
	default:
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil || !onlyDigits(text) || n < 1 || n > MaxPieces {
			return nil, fmt.Errorf("%s=%s: expected a whole number from 1 to %d, like %s=1", name, text, MaxPieces, name)
		}
		a.Amount = n
	}
	return a, nil
}

// ParseAmounts reads many, sorts them by name, and takes none twice.
func ParseAmounts(words []string) ([]*Amount, error) {
	var list []*Amount
	for _, word := range words {
		a, err := ParseAmount(word)
		if err != nil {
			return nil, err
		}
		list = append(list, a)
	}
	slices.SortFunc(list, func(a, b *Amount) int { return strings.Compare(a.Name, b.Name) })
	for i, a := range list {
		if i > 0 && list[i-1].Name == a.Name {
			return nil, fmt.Errorf("%s is given twice", a.Name)
		}
	}
	if len(list) > MaxAmounts {
		return nil, fmt.Errorf("%d things: at most %d are allowed", len(list), MaxAmounts)
	}
	return list, nil
}

// CheckAmounts says why amounts from outside make no sense: they must be as ParseAmounts
// gives them.
func CheckAmounts(list []*Amount) error {
	words := make([]string, len(list))
	for i, a := range list {
		words[i] = a.Word()
		if i > 0 && list[i-1].GetName() >= a.GetName() {
			return fmt.Errorf("%s is there twice, or out of order", a.GetName())
		}
	}
	_, err := ParseAmounts(words)
	return err
}

// otherNames are what people call what has a name already.
var otherNames = [...][2]string{
	{"memory", Memory}, {"ram", Memory}, {"cpu", Processors}, {"core", Processors}, {"cores", Processors}, {"processors", Processors},
}

// ownWords begin the variables that hb tells tasks and itself. What a member has is told
// as a variable, too.
var ownWords = [...]string{
	"array", "attempt", "config", "demo", "event", "failed", "fence", "join", "lock", "node", "schedule", "scheduled",
	"socket", "task", "timeout",
}

// checkThing sees the name of what members have. It becomes a part of a variable's name.
func checkThing(name string) error {
	for _, o := range otherNames {
		if strings.EqualFold(name, o[0]) {
			return fmt.Errorf("%s is called %s", name, o[1])
		}
	}
	strange := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '_' }
	switch {
	case name == "", len(name) > longestName, name[0] < 'a', strings.IndexFunc(name, strange) >= 0:
		return fmt.Errorf("%q: a name has small letters, digits and _, at most %d, like gpu", name, longestName)
	}
	first, _, _ := strings.Cut(name, "_")
	if slices.Contains(ownWords[:], first) {
		return fmt.Errorf("%s is reserved, since HB_%s has another meaning: use another name", name, strings.ToUpper(name))
	}
	return nil
}

// ParseBytes reads a number with a unit of 1024: 512M, 1.5G, 2g, 4GB or 4GiB. It rounds
// a fraction up to a whole K.
func ParseBytes(s string) (n uint64, ok bool) {
	number := strings.TrimRight(s, "KMGTkmgtiBb")
	unit := uint64(1)
	if suffix := strings.ToUpper(s[len(number):]); suffix != "" {
		at := strings.IndexByte(units, suffix[0])
		if at < 0 || !slices.Contains([]string{"", "B", "IB"}, suffix[1:]) {
			return 0, false
		}
		unit = 1 << (10 * (at + 1))
	}
	whole, _, fraction := strings.Cut(number, ".")
	n, err := strconv.ParseUint(whole, 10, 63)
	if err != nil || !onlyDigits(whole) || n > (1<<63-1)/unit-1 {
		return 0, false
	}
	if n *= unit; fraction {
		part, ok := parseThousandths("0" + number[len(whole):])
		if !ok || unit == 1 {
			return 0, false
		}
		n += (part*(unit>>10) + 999) / 1000 << 10
	}
	return n, n > 0
}

const units = "KMGT"

// parseThousandths reads a number with up to three digits behind its point.
func parseThousandths(s string) (n uint64, ok bool) {
	whole, part, _ := strings.Cut(s, ".")
	if !onlyDigits(whole) || len(part) > 3 || part != "" && !onlyDigits(part) || strings.HasSuffix(s, ".") {
		return 0, false
	}
	n, err := strconv.ParseUint(whole+part+"000"[len(part):], 10, 63)
	return n, err == nil
}

func onlyDigits(s string) bool {
	return s != "" && strings.IndexFunc(s, func(r rune) bool { return r < '0' || r > '9' }) < 0
}

// Word is the amount as ParseAmount reads it.
func (x *Amount) Word() string {
	text := strconv.FormatUint(x.GetAmount(), 10)
	switch x.GetName() {
	case Memory:
		text = bytesText(x.Amount, 0)
	case Processors:
		text = thousandthsText(x.Amount)
	}
	return x.GetName() + "=" + text
}

// Quantity is the amount for people, without its name: 2, 1.5, 62.7G.
func (x *Amount) Quantity() string {
	if x.GetName() == Memory {
		return bytesText(x.Amount, 9999)
	}
	_, text, _ := strings.Cut(x.Word(), "=")
	return text
}

// Text is the amount for people: 2 gpu.
func (x *Amount) Text() string { return x.Quantity() + " " + x.GetName() }

// bytesText writes a number of bytes in the largest unit that gives a whole number, or, if
// that is more than most, with one digit behind the point, rounded down; 0: never.
func bytesText(n, most uint64) string {
	exact, unit := n, ""
	for i := 0; i < len(units) && exact > 0 && exact%1024 == 0; i++ {
		exact, unit = exact/1024, units[i:i+1]
	}
	if most == 0 || exact <= most {
		return strconv.FormatUint(exact, 10) + unit
	}
	tenths, at := n*10/1024, 0
	if n > (1<<64-1)/10 {
		tenths = n / 1024 * 10
	}
	for at < len(units)-1 && tenths >= 10240 {
		tenths, at = tenths/1024, at+1
	}
	text := strconv.FormatUint(tenths/10, 10)
	if tenths%10 > 0 {
		text += "." + strconv.FormatUint(tenths%10, 10)
	}
	return text + units[at:at+1]
}

func thousandthsText(n uint64) string {
	text := strconv.FormatUint(n/1000, 10)
	if rest := n % 1000; rest > 0 {
		text += "." + strings.TrimRight(fmt.Sprintf("%03d", rest), "0")
	}
	return text
}
