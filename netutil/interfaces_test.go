package netutil

import (
	"strings"
	"testing"
)

func TestATemplateIsExpandedAndOtherTextLeftAlone(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1:7117": "10.0.0.1:7117",
		`{{ GetAllInterfaces | include "name" "^lo$" | include "type" "IPv4" | attr "address" }}`:   "127.0.0.1",
		`{{ range GetAllInterfaces | include "address" "^127.0.0.1" }}{{ attr "name" . }}{{ end }}`: "lo",
		`{{ GetAllInterfaces | include "address" "^127.0.0.1" | join "address" " " }}:7117`:         "127.0.0.1:7117",
	} {
		if got, err := Expand(text); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", text, got, err, want)
		}
	}
	for _, bad := range []string{"{{", "{{ Nonsense }}", `{{ GetAllInterfaces | include "rfc" "x" }}`} {
		if _, err := Expand(bad); err == nil {
			t.Errorf("%s: no error", bad)
		}
	}
}

func TestAnAddressComesWithOrWithoutItsPort(t *testing.T) {
	for text, want := range map[string]string{"10.0.0.1": "10.0.0.1:0", "[::1]:7117": "[::1]:7117", `{{ "10.0.0.2:1" }}`: "10.0.0.2:1"} {
		if got, err := ExpandAddr([]string{text}); err != nil || got.String() != want {
			t.Errorf("%s: %v, %v; want %s", text, got, err, want)
		}
	}
	if got, err := ExpandAddr(nil); err != nil || got.IsValid() {
		t.Errorf("of nothing: %v, %v", got, err)
	}
	if _, err := ExpandAddr([]string{`{{ "" }}`}); err == nil || !strings.Contains(err.Error(), "expected IP or IP:PORT") {
		t.Errorf("of a template that gives none: %v", err)
	}
}

func TestInterfacesAreChosenByNameAddressOrTemplate(t *testing.T) {
	for _, only := range []string{"lo", "127.0.0.1", `{{ GetAllInterfaces | include "flag" "loopback" | limit 1 | attr "name" }}`} {
		got, err := Interfaces([]string{only, only})
		if err != nil || len(got) != 1 || got[0].Name != "lo" || !got[0].Loopback {
			t.Errorf("%s: %+v, %v", only, got, err)
		}
	}
	_, err := Interfaces([]string{"nosuch0"})
	if err == nil || !strings.Contains(err.Error(), "nosuch0") || !strings.Contains(err.Error(), "lo") {
		t.Errorf("an unknown interface: %v", err)
	}
	all, err := Interfaces(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		if i.Loopback {
			t.Errorf("%s was chosen by nobody", i.Name)
		}
	}
}
