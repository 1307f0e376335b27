package replog

import "time"

const (
	firstPage = 128 << 10
	leastPage = 16 << 10
	// quick is how fast a full page must come for the next to be twice as large.
	quick = pullTimeout / 4
	// mostSlack is how often the time that a page may take is doubled.
	mostSlack = 3
)

// pace fits pulls to the link, and to who is asked. While a page is late, the next is on its
// way behind it for nothing; so pages begin small, double while they come quickly, and halve
// when one was late. The next may take longer, too: an entry comes whole, whatever its size,
// and a member that has many to serve gets slower still when they all ask another at the same
// moment. One that never comes says nothing: whoever was asked may be gone.
type pace struct {
	size  int // of the next page; 0: firstPage
	slack int
	quick bool // the last page that was asked for came quickly
}

// bytes is the size of the next page, unless more than most would be too large.
func (p *pace) bytes(most int) int {
	if p.size == 0 {
		p.size = firstPage
	}
	p.size = min(p.size, max(most, leastPage))
	return min(p.size, most)
}

// timeout is how long it may take.
func (p *pace) timeout() time.Duration { return pullTimeout << p.slack }

// came notes how long a page of so many bytes took.
func (p *pace) came(bytes int, took time.Duration) {
	p.quick = 0 < took && took < quick
	switch {
	case took >= pullTimeout:
		p.size = max(p.size/2, leastPage)
		p.slack = min(p.slack+1, mostSlack)
	case took < quick:
		p.slack = 0
		if 2*bytes >= p.size {
			p.size *= 2
		}
	}
}
