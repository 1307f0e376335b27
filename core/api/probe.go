package api

// LargePacket is the size in bytes of the largest IP packet that members need to exchange.
const LargePacket = 1280

// lossy is true from a loss of 5 %. A single lost packet says too little.
func lossy(sent, arrived int) bool {
	lost := sent - arrived
	return arrived > 0 && lost >= 2 && lost*20 >= sent
}

// MaxProbeTargets bounds one call of probe.
const MaxProbeTargets = 1000

// MaxMesh is how many members can ping each other at once.
const MaxMesh = 128

// Pings counts UDP round trips. The times are null if there was none.
type Pings struct {
	Sent     int      `json:"sent"`
	Answered int      `json:"answered"`
	Best     *float64 `json:"best_seconds"`
	Worst    *float64 `json:"worst_seconds"`
}

// Direction is what became of the UDP packets in one direction of a link.
type Direction struct {
	// Sent counts the small packets whose fate is known, Received those that arrived.
	Sent     int `json:"sent"`
	Received int `json:"received"`
	// Passed is the larger of the sizes 1280 and 1500 that arrived; null: neither did.
	Passed *int `json:"passed_bytes"`
	// Dropped is the smaller of these sizes that the link drops; null: neither, or unknown.
	Dropped *int `json:"dropped_bytes"`
}

// Add returns the sum of two measurements, either of which may be nil.
func (p *Pings) Add(other *Pings) *Pings {
	if p == nil {
		return other
	}
	if other == nil {
		return p
	}
	sum := &Pings{Sent: p.Sent + other.Sent, Answered: p.Answered + other.Answered, Best: p.Best, Worst: p.Worst}
	if sum.Best == nil || other.Best != nil && *other.Best < *sum.Best {
		sum.Best = other.Best
	}
	if sum.Worst == nil || other.Worst != nil && *other.Worst > *sum.Worst {
		sum.Worst = other.Worst
	}
	return sum
}

// Lossy reports whether round trips work, but too many fail. p may be nil.
func (p *Pings) Lossy() bool { return p != nil && lossy(p.Sent, p.Answered) }

// Add returns the sum of two measurements, either of which may be nil.
func (d *Direction) Add(other *Direction) *Direction {
	a, b := orZero(d), orZero(other)
	sum := &Direction{Sent: a.Sent + b.Sent, Received: a.Received + b.Received}
	if sum.Sent == 0 {
		return nil
	}
	passed := max(orZero(a.Passed), orZero(b.Passed))
	if passed > 0 {
		sum.Passed = &passed
	}
	for _, size := range []int{orZero(a.Dropped), orZero(b.Dropped)} {
		if size > passed && (sum.Dropped == nil || size < *sum.Dropped) {
			sum.Dropped = &size
		}
	}
	return sum
}

// orZero returns *p, or the zero value if p is nil.
func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// Lossy reports whether packets arrive, but too many are lost. d may be nil.
func (d *Direction) Lossy() bool { return d != nil && lossy(d.Sent, d.Received) }

// Cut reports whether packets were sent and none arrived. d may be nil.
func (d *Direction) Cut() bool { return d != nil && d.Sent > 0 && d.Received == 0 }

// DropsLarge reports whether small packets arrive and those of LargePacket bytes do not.
// d may be nil.
func (d *Direction) DropsLarge() bool {
	return d != nil && d.Received > 0 && orZero(d.Dropped) == LargePacket
}

// Probed is the shape hb.probe/1.
type Probed struct {
	Schema  string  `json:"schema"`
	Results []Probe `json:"results"`
}

// Probe is how one target was reached.
type Probe struct {
	Target string `json:"target"`
	UDP    Reach  `json:"udp"`
	TCP    Reach  `json:"tcp"`
	Via    []Via  `json:"via"`
	// Pings counts the UDP round trips on the direct link.
	Pings *Pings `json:"pings"`
	// Out is the direction to the target, Back the other one; null: not measured.
	Out  *Direction `json:"out"`
	Back *Direction `json:"back"`
	// Heard says whether any UDP packet came directly from the target during the probe.
	Heard bool `json:"heard"`
	// Unmeasured says why Out and Back cannot be measured with this target; null: they can.
	Unmeasured *string `json:"unmeasured"`
	// AnsweredBy is another node that answered at the target's address; null: none did.
	AnsweredBy *string `json:"answered_by"`
}

// Reach is one way to a node. RTT is null if the node did not answer, Error if it did.
type Reach struct {
	OK    bool     `json:"ok"`
	RTT   *float64 `json:"rtt_seconds"`
	Error *string  `json:"error"`
}

// Via is a way through another member.
type Via struct {
	Node string   `json:"node"`
	OK   bool     `json:"ok"`
	RTT  *float64 `json:"rtt_seconds"`
}

// Mesh is the shape hb.mesh/1: which members heard each other when all pinged each other.
type Mesh struct {
	Schema  string       `json:"schema"`
	Members []MeshMember `json:"members"`
	Pairs   []MeshPair   `json:"pairs"`
}

// MeshMember is one member of a mesh. If it did not report to this node, Answered is false
// and much about it is unknown.
type MeshMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Self     bool   `json:"self"`
	Answered bool   `json:"answered"`
	// Unmeasured is always null.
	Unmeasured *string `json:"unmeasured"`
}

// MeshPair is one direction between two members, by name.
type MeshPair struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Arrives says whether packets from From arrive at To; null: unknown.
	Arrives *bool `json:"arrives"`
	// RTT is the round-trip time of From's ping; null: To did not answer.
	RTT *float64 `json:"rtt_seconds"`
	// Status is To's status as From sees it; null: From did not report it.
	Status *string `json:"status"`
	// Pings counts the round trips that From began; null: it did not report them.
	Pings *Pings `json:"pings"`
	// Packets counts the packets of this direction; null: not measured.
	Packets *Direction `json:"packets"`
}

// ProbeBody is the body of POST /v1/probe and /v1/probe/mesh.
type ProbeBody struct {
	Targets []string `json:"targets"`
}
