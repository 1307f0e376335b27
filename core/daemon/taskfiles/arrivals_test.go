package taskfiles

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/items"
	"hb/core/tasks/workdir"
	"hb/core/wire"
)

// A shipment is a task whose files the first two machines have, and the third needs.
type shipment struct {
	*sites
	specs    []*wire.Spec // one for each attempt
	blob     *wire.Blob
	contents []byte // of the input, or of the file that each attempt gets
	needed   int    // the bytes that must reach the third machine
}

func (s *shipment) keep(b []byte) (blob *wire.Blob) {
	for _, holder := range s.all[:2] {
		id, size, err := holder.node.store.Put(bytes.NewReader(b), -1)
		if err != nil {
			s.t.Fatal(err)
		}
		blob = &wire.Blob{Id: id[:], Size: uint64(size)}
	}
	return blob
}

func (s *shipment) pack(name string, contents []byte) []byte {
	path := filepath.Join(s.t.TempDir(), name)
	var packed bytes.Buffer
	if err := os.WriteFile(path, contents, 0o600); err != nil {
		s.t.Fatal(err)
	}
	if err := bundle.Pack(&packed, []bundle.Item{{Path: path, Name: name}}); err != nil {
		s.t.Fatal(err)
	}
	return packed.Bytes()
}

func (s *shipment) asInput(size int) {
	s.contents = noise(1, size)
	s.needed = size
	s.blob = s.keep(s.contents)
	s.specs = []*wire.Spec{{Input: s.blob}}
}

func (s *shipment) asFiles(size int) {
	s.contents = noise(1, size)
	s.needed = size
	s.blob = s.keep(s.pack("data", s.contents))
	s.specs = []*wire.Spec{{Files: s.blob}}
}

func (s *shipment) asCopy(size int) {
	s.asFiles(size)
	s.specs[0].Place = &wire.Place{To: "/data"}
}

// asList makes four lines that share a third of the bytes. The third machine runs two of them.
func (s *shipment) asList(size int) {
	s.contents = noise(1, size/6)
	all := s.pack("shared", noise(2, size/3))
	list := items.List{Common: uint64(len(all) - bundle.End)}
	own := s.pack("data", s.contents)
	for n := range uint32(4) {
		list.Add(items.Item{N: n + 1, From: uint64(len(all)), Size: uint64(len(own))})
		all = append(all, own...)
	}
	s.needed = size
	if size > maxWhole {
		s.needed = size / 3 * 2
	}
	s.blob = s.keep(all)
	lines := s.keep(list.Bytes())
	for _, n := range []string{"=2", "=4"} {
		s.specs = append(s.specs, &wire.Spec{Files: s.blob, Items: lines, Env: []string{ledger.EnvArrayIndex + n}})
	}
}

// firstSource returns the machine that the third one asks first.
func (s *shipment) firstSource() *site {
	c, _ := s.all[2].node.cluster(s.t.Context(), false)
	sources := c.sources(blobs.ID(s.blob.Id))
	return s.all[slices.IndexFunc(s.all, func(one *site) bool { return one.at == sources[0] })]
}

// deliver prepares the attempts, and checks what they get.
func (s *shipment) deliver() {
	to := s.all[2]
	for i, spec := range s.specs {
		a := Attempt{Fence: core.Fence(i + 1), Spec: spec, User: func() *wire.RunnerUser { return nil }}
		if err := to.node.Prepare(s.t.Context(), a); err != nil {
			s.t.Errorf("attempt %d: %v", i, err)
		}
		path := filepath.Join(workdir.Path(to.dir, a.Fence), "data")
		if spec.Input != nil {
			path = to.node.store.Path(blobs.ID(s.blob.Id))
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, s.contents) {
			s.t.Errorf("attempt %d: got %d bytes, %v; want the %d that were sent", i, len(got), err, len(s.contents))
		}
	}
}

// shipmentFaults each set a fault up, and return how long the shipment may take with it.
func shipmentFaults() map[string]func(*shipment) time.Duration {
	const transfer = 2 * time.Second
	return map[string]func(*shipment) time.Duration{
		"dead source": func(s *shipment) time.Duration {
			s.rate = float64(s.needed) / transfer.Seconds()
			s.silence = time.Hour // TCP is no help
			time.AfterFunc(transfer/4, s.firstSource().stop)
			return transfer + 10*time.Second
		},
		"frozen source": func(s *shipment) time.Duration {
			s.firstSource().withholdsPieces.Store(new(blobs.ID(s.blob.Id)))
			return time.Minute + 5*time.Second
		},
		"long link": func(s *shipment) time.Duration {
			s.latency = 75 * time.Millisecond
			trips := s.needed / (4 * window) // four connections are kept busy
			return time.Duration(20+trips*5/4) * 2 * s.latency
		},
	}
}

func TestFilesArriveInEveryWayDespiteFaults(t *testing.T) {
	const margin = 32 << 10
	small := []int{blobs.PieceSize - margin, blobs.PieceSize + margin, blobs.MaxSmall - margin, blobs.MaxSmall + margin}
	for name, way := range map[string]struct {
		build func(*shipment, int)
		sizes []int
	}{
		"--stdin": {(*shipment).asInput, small},
		"--send":  {(*shipment).asFiles, small},
		"hb copy": {(*shipment).asCopy, small},
		"--each":  {(*shipment).asList, append(small, maxWhole-margin, maxWhole+margin)},
	} {
		for _, size := range way.sizes {
			for fault, setUp := range shipmentFaults() {
				t.Run(fmt.Sprintf("%s/%d/%s", name, size, fault), func(t *testing.T) {
					if testing.Short() && size > 2*blobs.PieceSize {
						t.Skip("SKIPPED by -short: large files are NOT tested in this run")
					}
					withSites(t, 3, 3, func(t *testing.T, all *sites) {
						s := &shipment{sites: all}
						way.build(s, size)
						limit := setUp(s)
						began := time.Now()
						s.deliver()
						if took := time.Since(began); took > limit {
							t.Errorf("it took %v, want at most %v", took, limit)
						}
						if came, _ := s.all[2].node.Fetcher.Moved(); came > int64(s.needed)*11/10 {
							t.Errorf("%d bytes came, want at most a tenth more than %d", came, s.needed)
						}
						pass(2 * time.Minute) // for dials to a dead machine
					})
				})
			}
		}
	}
}

func TestASmallDiskTakesLinesOfAListThatWouldNotFitWhole(t *testing.T) {
	withSites(t, 3, 3, func(t *testing.T, all *sites) {
		s := &shipment{sites: all}
		s.asList(6 << 20)
		small := s.all[2].disk
		small.mu.Lock()
		small.spare = 5 << 20
		small.mu.Unlock()
		s.deliver()
	})
}

func TestAnyMemberNamesTheSourceOfATransfer(t *testing.T) {
	withSites(t, 3, 3, func(t *testing.T, all *sites) {
		s := &shipment{sites: all}
		s.asFiles(1000)
		source := s.firstSource()
		source.withholdsPieces.Store(new(blobs.ID(s.blob.Id)))
		go s.deliver()
		for _, want := range []string{source.id.String(), ""} {
			pass(50 * time.Second)
			for _, asker := range s.all {
				if got := asker.node.SourceOf(t.Context(), s.all[2].id, s.specs[0]); got != want {
					t.Errorf("%v names the source %q, want %q", asker.id, got, want)
				}
			}
		}
	})
}
