package follow

import (
	"math"
	"slices"
	"time"
)

const (
	// classesPerDoubling is how many classes of sizes lie between a size and twice that size.
	classesPerDoubling = 2
	// lineOverhead is about how long a line occupies its slot apart from its command.
	lineOverhead = 10 * time.Millisecond
	// minSamples is how many lines must have ended before their times say how time grows with size.
	minSamples = 5
	// maxSpread is the largest ratio of the highest to the lowest plausible time that is still shown.
	maxSpread = 3
)

// An estimate predicts the rest of a list whose lines have files of different sizes. It learns from the
// ended lines how much their time depends on size, which may be not at all.
type estimate struct {
	sizes   []int64
	classes []sizeClass   // by ascending size
	growth  regression    // of the logarithm of a line's time on that of its size
	worked  float64       // the seconds of all ended lines
	elapsed time.Duration // how long the list had run when the last of them ended
}

// A sizeClass sums up the lines of about one size.
type sizeClass struct {
	open, ended           float64 // how many lines
	openBytes, endedBytes float64
	seconds               float64 // of the ended lines
}

// newEstimate returns the estimate for lines with these sizes. It returns nil if they have none, or are
// so similar that counting them is as good.
func newEstimate(sizes []int64) *estimate {
	if len(sizes) == 0 || 2*slices.Max(sizes) <= 3*slices.Min(sizes) {
		return nil
	}
	e := &estimate{sizes: sizes, classes: make([]sizeClass, classOf(slices.Max(sizes))+1)}
	for _, size := range sizes {
		class := &e.classes[classOf(size)]
		class.open++
		class.openBytes += float64(size)
	}
	return e
}

func classOf(size int64) int { return int(classesPerDoubling * math.Log2(float64(max(size, 1)))) }

// add records that line n has ended after the list had run for elapsed. Took is 0 if the line has not run.
func (e *estimate) add(n uint32, took, elapsed time.Duration) {
	if n == 0 || int(n) > len(e.sizes) {
		return
	}
	size := float64(e.sizes[n-1])
	class := &e.classes[classOf(e.sizes[n-1])]
	class.open--
	class.openBytes -= size
	if took <= 0 {
		return
	}
	seconds := (took + lineOverhead).Seconds()
	class.ended++
	class.endedBytes += size
	class.seconds += seconds
	e.worked += seconds
	e.elapsed = elapsed
	e.growth.add(math.Log(size), math.Log(seconds))
}

// left returns the time that the list still needs. It reports false if the ended lines do not tell.
func (e *estimate) left() (time.Duration, bool) {
	if e.worked == 0 {
		return 0, false
	}
	flattest, steepest := e.growth.slopes()
	var least, most, longest float64 // seconds of work
	for i, class := range e.classes {
		if class.open == 0 {
			continue
		}
		known := e.nearestEnded(i)
		ratio := (class.openBytes / class.open) / (known.endedBytes / known.ended)
		flat := known.seconds / known.ended * math.Pow(ratio, flattest)
		steep := known.seconds / known.ended * math.Pow(ratio, steepest)
		longest = max(longest, flat, steep)
		least += class.open * min(flat, steep)
		most += class.open * max(flat, steep)
	}
	left := e.elapsed.Seconds() * math.Sqrt(least*most) / e.worked
	// An open line may be nearly done, or may not have begun. That must not matter much.
	if most > maxSpread*least || longest > min(e.elapsed.Seconds(), left)/2 {
		return 0, false
	}
	return time.Duration(left * float64(time.Second)), true
}

// nearestEnded returns the class nearest to class i of which a line has ended. There must be one.
func (e *estimate) nearestEnded(i int) sizeClass {
	for distance := 0; ; distance++ {
		for _, k := range []int{i + distance, i - distance} {
			if k >= 0 && k < len(e.classes) && e.classes[k].ended > 0 {
				return e.classes[k]
			}
		}
	}
}

// A regression fits a straight line to points by least squares.
type regression struct {
	n, meanX, meanY float64
	xx, xy, yy      float64 // sums of products of the deviations from the means
}

func (r *regression) add(x, y float64) {
	r.n++
	dx := x - r.meanX
	dy := y - r.meanY
	r.meanX += dx / r.n
	r.meanY += dy / r.n
	r.xx += dx * (x - r.meanX)
	r.xy += dx * (y - r.meanY)
	r.yy += dy * (y - r.meanY)
}

// slopes returns the range of plausible slopes: three standard errors around the fitted one, and within 0 to 1.
func (r *regression) slopes() (low, high float64) {
	const minVariance = 0.01 // below it, the sizes are too similar to show a slope
	if r.n < minSamples || r.xx < minVariance*r.n {
		return 0, 1
	}
	slope := r.xy / r.xx
	margin := 3 * math.Sqrt(max(0, r.yy-slope*r.xy)/(r.n-2)/r.xx)
	return min(max(slope-margin, 0), 1), min(max(slope+margin, 0), 1)
}
