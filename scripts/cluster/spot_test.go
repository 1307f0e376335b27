package cluster

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// metadataService imitates the metadata services of three clouds, as their makers document them.
func metadataService(notice bool) http.Handler {
	mux := http.NewServeMux()
	serve := func(pattern, header, value, quiet, noticed string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get(header) != value:
				w.WriteHeader(http.StatusUnauthorized)
			case notice:
				_, _ = io.WriteString(w, noticed)
			case quiet == "":
				w.WriteHeader(http.StatusNotFound)
			default:
				_, _ = io.WriteString(w, quiet)
			}
		})
	}
	serve("PUT /latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds", "60", "t0", "t0")
	serve("GET /latest/meta-data/spot/instance-action", "X-aws-ec2-metadata-token", "t0", "", `{"action":"terminate"}`)
	serve("GET /computeMetadata/v1/instance/preempted", "Metadata-Flavor", "Google", "FALSE", "TRUE")
	serve("GET /metadata/instance/compute/name", "Metadata", "true", "vm_1", "vm_1")
	serve("GET /metadata/scheduledevents", "Metadata", "true",
		`{"Events":[{"EventType":"Freeze","Resources":["vm_1"]},{"EventType":"Preempt","Resources":["vm_12"]}]}`,
		`{"Events":[{"EventType":"Preempt","Resources":["vm_1"]}]}`)
	return mux
}

func TestTheSpotRecipeReadsTheNoticeOfEachCloud(t *testing.T) {
	needProgram(t, "curl", "the recipe for spot machines")
	needProgram(t, "jq", "the recipe for spot machines")
	t.Parallel()
	functions, _, _ := strings.Cut(recipe(t, "# spot-worker"), "hb node")
	for _, notice := range []bool{false, true} {
		service := httptest.NewServer(metadataService(notice))
		t.Cleanup(service.Close)
		for _, path := range []string{
			"/latest/meta-data/spot/instance-action",
			"/computeMetadata/v1/instance/preempted",
			"/metadata/scheduledevents?api-version=2020-07-01",
		} {
			poll := exec.Command("sh", "-c", strings.Replace(functions, "--max-time 2", "", 1)+"has_notice")
			poll.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), "NOTICE_URL="+service.URL+path)
			out, err := poll.CombinedOutput()
			if (err == nil) != notice {
				t.Errorf("%s with notice = %t: %v: %s", path, notice, err, out)
			}
		}
	}
}
