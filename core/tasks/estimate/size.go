package estimate

import "math"

// WithSize returns the key for a line whose input is so many times as large as the mean of its list.
// A size of 0 is unknown.
func (k Key) WithSize(size float64) Key {
	k.size = size
	return k
}

// Size returns what WithSize has set.
func (k Key) Size() float64 { return k.size }

// variants returns the two jobs as which a line with a size is recorded. In the second, the size is its weight.
func (k Key) variants() (plain, sized Key) {
	return k.WithSize(0), Key{Job: ^k.Job, Program: k.Program, weight: k.units() * k.size}
}

// resolve returns the variant of a key that has predicted the recent runs better.
func (m *Model) resolve(k Key) Key {
	if k.size == 0 {
		return k
	}
	plain, sized := k.variants()
	a := m.find(plain.Job)
	b := m.find(sized.Job)
	if a == nil || b == nil {
		return sized
	}
	const rounding = 1e-9
	if a.spread+rounding < b.spread {
		return plain
	}
	return sized
}

// measureSpread updates how far the job's runs are from its length, as the mean of the logarithms.
func (j *job) measureSpread() {
	j.spread = 0
	for _, r := range j.runs {
		j.spread += math.Abs(math.Log(r.seconds/r.member.factor()/j.length.Seconds)) / float64(len(j.runs))
	}
}
