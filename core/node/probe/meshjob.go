package probe

import (
	"slices"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/wire"
)

// maxMeshJobs is how many meshes a node measures for at a time. A further one gets an
// empty report.
const maxMeshJobs = 8

// A meshJob is this node's measurement for one round of a mesh, its own or another member's.
type meshJob struct {
	ask     *wire.MeshAsk
	ticket  uint64        // of the link prober's measurement
	replyTo []core.NodeID // the members from which the question came: the asker, or relays
}

// HandleMeshAsk starts the measurement that a mesh asks of this node, or relays a question
// for another member. A repeated question only adds its sender to those who get the report.
func (p *Part) HandleMeshAsk(from core.NodeID, ask *wire.MeshAsk) {
	if member := core.NodeID(ask.Member); member != p.view.ID() {
		if from == core.NodeID(ask.Asker) {
			p.out.Send(member, meshAskFrame(ask))
		}
		return
	}
	if len(ask.Whom) > MaxMesh {
		return
	}
	for _, job := range p.meshJobs {
		if job.ask.Asker == ask.Asker && job.ask.Nonce == ask.Nonce {
			if !slices.Contains(job.replyTo, from) {
				job.replyTo = append(job.replyTo, from)
			}
			return
		}
	}
	job := &meshJob{ask: ask, ticket: p.clients.Ticket(), replyTo: []core.NodeID{from}}
	p.meshJobs = append(p.meshJobs, job)
	start := linkprobe.Start{Ticket: job.ticket, Helpers: p.linkHelpers()}
	for _, id := range ask.Whom {
		row, known := p.view.Table().Get(core.NodeID(id))
		if known && row.ID != p.view.ID() && len(p.meshJobs) <= maxMeshJobs {
			start.Peers = append(start.Peers, p.linkPeer(row.ID, row.Addr))
		}
	}
	p.stepper.Do(p.view.Now(), start)
}

// finishMeshJob reports the results of a measurement, if it was for a mesh.
func (p *Part) finishMeshJob(done linkprobe.Done) {
	i := slices.IndexFunc(p.meshJobs, func(job *meshJob) bool { return job.ticket == done.Ticket })
	if i < 0 {
		return
	}
	job := p.meshJobs[i]
	p.meshJobs = slices.Delete(p.meshJobs, i, i+1)
	report := &wire.Mesh{Nonce: job.ask.Nonce, Asker: job.ask.Asker, Member: uint64(p.view.ID())}
	for _, r := range done.Results {
		report.Views = append(report.Views, resultToWire(r, p.view.Status(r.Peer)))
	}
	for _, to := range job.replyTo {
		if to == p.view.ID() {
			p.HandleMesh(report)
		} else {
			p.out.Send(to, meshFrame(report))
		}
	}
}

func meshAskFrame(ask *wire.MeshAsk) *wire.Envelope {
	return &wire.Envelope{Body: &wire.Envelope_MeshAsk{MeshAsk: ask}}
}

func meshFrame(report *wire.Mesh) *wire.Envelope {
	return &wire.Envelope{Body: &wire.Envelope_Mesh{Mesh: report}}
}

func resultToWire(r linkprobe.Result, status core.Status) *wire.MeshView {
	micros := int64(-1)
	if r.Mean >= 0 {
		micros = r.Mean.Microseconds()
	}
	return &wire.MeshView{
		Id: uint64(r.Peer), Heard: r.Heard, RttMicros: micros, Status: uint32(status),
		Counts: &wire.LinkCounts{
			Sent: uint32(r.Sent), Answered: uint32(r.Answered), BestMicros: r.Best.Microseconds(), WorstMicros: r.Worst.Microseconds(),
			Out: directionToWire(r.Out), Back: directionToWire(r.Back),
		},
	}
}

func directionToWire(d linkprobe.Direction) *wire.LinkDirection {
	return &wire.LinkDirection{Sent: uint32(d.Sent), Received: uint32(d.Received), Passed: uint32(d.Passed), Dropped: uint32(d.Dropped)}
}

func directionFromWire(d *wire.LinkDirection) linkprobe.Direction {
	return linkprobe.Direction{Sent: int(d.GetSent()), Received: int(d.GetReceived()), Passed: int(d.GetPassed()), Dropped: int(d.GetDropped())}
}
