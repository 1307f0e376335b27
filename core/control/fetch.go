package control

import (
	"net/url"
	"strconv"

	"hb/core"
	"hb/core/api"
	"hb/core/bundle"
	"hb/core/fetch"
	"hb/core/wire"
)

func fetchPlanOf(p *wire.FetchPlan) *api.FetchPlan {
	if p == nil {
		return nil
	}
	return &api.FetchPlan{Paths: list(p.Paths), Exclude: list(p.Exclude), Sent: wallTime(p.SentNanos), Waited: p.Waited}
}

func fetchPlanFrom(p *api.FetchPlan) (*wire.FetchPlan, *core.Fault) {
	if p == nil {
		return nil, nil
	}
	for _, word := range p.Paths {
		if _, err := fetch.ParseRule(word); err != nil {
			return nil, faultOf(err)
		}
	}
	for _, pattern := range p.Exclude {
		if err := bundle.CheckPattern(pattern); err != nil {
			return nil, faultOf(err)
		}
	}
	out := &wire.FetchPlan{Paths: p.Paths, Exclude: p.Exclude, Waited: p.Waited}
	if p.Sent != nil {
		out.SentNanos = p.Sent.UnixNano()
	}
	return out, nil
}

// FileQuery selects what is fetched of a task's directory.
type FileQuery struct {
	Path string // empty: all of it
	bundle.Filter
	Skip bool // as in bundle.Results
	// Damaged asks for the files even if a power cut may have damaged them.
	Damaged bool
	// Whole refuses a copy that may lack some of the files. It is not sent to other machines.
	Whole bool
	// Digest is the FilesDigest of the attempt's result, or 0. The node that has the record sets it.
	// Only a machine with hb 0.12 checks its files against it.
	Digest uint64
}

// ParseFileQuery reads the query of GET /v1/tasks/{id}/files, which members also send each other.
func ParseFileQuery(v url.Values) FileQuery {
	digest, _ := strconv.ParseUint(v.Get("digest"), 16, 64) // 0 if the task has none
	return FileQuery{
		Path:    v.Get("path"),
		Filter:  bundle.Filter{Pattern: v.Get("match"), Exclude: v["exclude"]},
		Skip:    v.Get("skip") == "true",
		Damaged: v.Get("damaged") == "true",
		Digest:  digest,
	}
}

// Encode returns the query that ParseFileQuery reads.
func (q FileQuery) Encode() string {
	v := url.Values{"path": {q.Path}, "match": {q.Pattern}, "exclude": q.Exclude}
	if q.Skip {
		v.Set("skip", "true")
	}
	if q.Damaged {
		v.Set("damaged", "true")
	}
	if q.Digest != 0 {
		v.Set("digest", strconv.FormatUint(q.Digest, 16))
	}
	return v.Encode()
}
