package inputs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"slices"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/daemon/taskfiles"
	"hb/core/files/transfer"
)

// Each part of a response has one of these headers.
const (
	graftHeader   = "Hb-Graft"   // the part is a bundle, and the value its bundle.Graft in the form of a query
	failureHeader = "Hb-Failure" // the part is a taskfiles.InputError in JSON
)

// The response to a request without a share has these headers. The worker then asks for the shares that they name.
const (
	sharesHeader  = "Hb-Shares"  // once for each other member that has a share: its ID
	versionHeader = "Hb-Version" // see plan.version
)

// maxShares is how many other members a response names, because its header must be short. It has the shares of the rest.
const maxShares = 100

// writeLimit is how long a worker may take no bytes.
const writeLimit = 2 * time.Minute

// request gets the inputs of a worker's attempt. The first member that answers sends all but the shares of the
// other members.
func (s *Service) request(ctx context.Context, a taskfiles.Attempt, unpack unpacker) error {
	roster, err := s.o.Files.Roster(ctx)
	if err != nil {
		return passing(err)
	}
	members := taskfiles.Rank(uint64(a.Fence), roster.Others)
	query := url.Values{"task": {a.Task.String()}}
	header, err := s.requestFrom(ctx, members, query, unpack)
	for _, share := range header.Values(sharesHeader) {
		if err != nil {
			break
		}
		query.Set("share", share)
		query.Set("version", header.Get(versionHeader))
		maker := slices.DeleteFunc(slices.Clone(members), func(p taskfiles.Peer) bool { return p.ID.String() != share })
		_, err = s.requestFrom(ctx, append(maker, members...), query, unpack)
	}
	return err
}

// requestFrom unpacks the response of the first member that answers a query, and returns its header.
func (s *Service) requestFrom(ctx context.Context, members []taskfiles.Peer, query url.Values, unpack unpacker) (http.Header, error) {
	q := taskfiles.Request{Path: "/inputs?" + query.Encode(), Options: transfer.Options{Patience: taskfiles.DiskPatience}}
	err := errors.New("no member is up")
	for _, member := range members {
		var answer *http.Response
		answer, err = s.o.Files.Call(ctx, member, q)
		if err != nil {
			continue
		}
		if answer.StatusCode == http.StatusOK {
			defer func() { _ = answer.Body.Close() }() // it was only read
			return answer.Header, readParts(answer, unpack)
		}
		_ = answer.Body.Close() // it was not read
		err = fmt.Errorf("%s answers %s", member.Name(), answer.Status)
	}
	return nil, passing(err)
}

// readParts unpacks the bundles of a response.
func readParts(answer *http.Response, unpack unpacker) error {
	_, params, err := mime.ParseMediaType(answer.Header.Get("Content-Type"))
	if err != nil {
		return passing(err)
	}
	parts := multipart.NewReader(answer.Body, params["boundary"])
	for {
		part, err := parts.NextRawPart()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return passing(err)
		}
		if part.Header.Get(failureHeader) != "" {
			failure := &taskfiles.InputError{}
			if err := json.NewDecoder(part).Decode(failure); err != nil {
				return passing(err)
			}
			return failure
		}
		v, err := url.ParseQuery(part.Header.Get(graftHeader))
		if err != nil {
			return passing(err)
		}
		graft := bundle.Graft{Source: v.Get("source"), Path: v.Get("path"), Folder: v.Get("folder"), Group: v.Get("group")}
		graft.Filter = bundle.Filter{Pattern: v.Get("match"), Exclude: v["exclude"]}
		if err := unpack(graft, sourceReader{part, graft}); err != nil {
			return err
		}
	}
}

// serve sends a worker the inputs of the task that the query names.
func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	id, err := core.ParseTaskID(r.URL.Query().Get("task"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	parts := multipart.NewWriter(deadlineWriter{w})
	w.Header().Set("Content-Type", "multipart/mixed; boundary="+parts.Boundary())
	isCut := false
	send := func(g bundle.Graft, body io.Reader) error {
		if isCut {
			return errCut
		}
		v := url.Values{"source": {g.Source}, "path": {g.Path}, "folder": {g.Folder}, "group": {g.Group}, "match": {g.Filter.Pattern}, "exclude": g.Filter.Exclude}
		part, err := parts.CreatePart(textproto.MIMEHeader{graftHeader: {v.Encode()}})
		if err == nil {
			_, err = io.Copy(part, body)
		}
		isCut = err != nil
		return err
	}
	p, err := s.planShare(r.Context(), id, r.URL.Query(), w.Header())
	if err == nil {
		err = p.run(r.Context(), r.URL.Query().Get("pool"), send)
	}
	if failure, ok := errors.AsType[*taskfiles.InputError](err); ok && !isCut {
		err = writeFailure(parts, failure)
	}
	if err != nil || parts.Close() != nil {
		panic(http.ErrAbortHandler) // after a boundary, a bundle that was cut off would pass for a damaged one
	}
}

// planShare returns the inputs that a query asks for. If it names no share, planShare leaves out those of the other
// members that are up, and names them in the header of the response.
func (s *Service) planShare(ctx context.Context, id core.TaskID, query url.Values, header http.Header) (plan, error) {
	p, err := s.plan(ctx, id)
	if err != nil {
		return nil, err
	}
	if share := query.Get("share"); share != "" {
		if p.version() != query.Get("version") {
			return nil, passing(errors.New("newer results have appeared during the transfer"))
		}
		p.keep(func(maker core.NodeID) bool { return maker.String() == share })
		return p, nil
	}
	peers, err := s.o.Files.Peers(ctx)
	if err != nil {
		return nil, passing(err)
	}
	others := slices.DeleteFunc(p.makers(), func(maker core.NodeID) bool {
		return !slices.ContainsFunc(peers, func(p taskfiles.Peer) bool { return p.ID == maker })
	})
	others = others[:min(len(others), maxShares)]
	header.Set(versionHeader, p.version())
	for _, maker := range others {
		header.Add(sharesHeader, maker.String())
	}
	p.keep(func(maker core.NodeID) bool { return !slices.Contains(others, maker) })
	return p, nil
}

var errCut = errors.New("an earlier part was cut off")

func writeFailure(parts *multipart.Writer, failure *taskfiles.InputError) error {
	part, err := parts.CreatePart(textproto.MIMEHeader{failureHeader: {"1"}})
	if err != nil {
		return err
	}
	return json.NewEncoder(part).Encode(failure)
}

// A deadlineWriter limits the time of each write, and not that of the whole response.
type deadlineWriter struct{ w http.ResponseWriter }

// Write implements io.Writer.
func (d deadlineWriter) Write(b []byte) (int, error) {
	_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now().Add(writeLimit)) // a connection that has ended needs none
	return d.w.Write(b)
}
