package sim

import (
	"fmt"
	"math/rand/v2"

	"hb/core/node"
	"hb/core/node/values"
	"hb/core/wire"
)

// valuers is what the clients of a crowd do with shared values, and what they know of them.
type valuers struct {
	count int
	seen  [3]*wire.Value // what somebody was shown last, of each key; nil: it was not set
}

func keyOf(i int) string { return fmt.Sprintf("value-%d", i) }

// choose sets one, perhaps only if it is as it was seen, unsets it, or asks for it. Each value
// is another, so that whoever sees it knows who has set it.
func (v *valuers) choose(luck *rand.Rand) node.Request {
	i := luck.IntN(len(v.seen))
	dice := luck.IntN(10)
	if dice < 4 {
		return values.Get{Keys: []string{keyOf(i)}, Agreed: true}
	}
	v.count++
	c := &wire.SetValue{Key: keyOf(i), Value: fmt.Appendf(nil, "%d", v.count)}
	switch {
	case dice == 4:
		c.Unset, c.Value = true, nil
	case dice < 8 && v.seen[i] != nil:
		c.IfIndex = v.seen[i].Index
	case dice < 8:
		c.IfAbsent = true
	}
	return values.Set{Command: c}
}

// learn takes in what somebody was shown.
func (v *valuers) learn(a values.View) {
	for _, value := range a.Values {
		for i := range v.seen {
			if value.Key == keyOf(i) {
				v.seen[i] = value
			}
		}
	}
}
