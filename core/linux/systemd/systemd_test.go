package systemd

import (
	"slices"
	"testing"
)

func TestAScopeStandsBesideTheService(t *testing.T) {
	for path, want := range map[string]*Scope{
		"/system.slice/hb.service":                          {"hb.service", "system.slice", false},
		"/system.slice/system-hb.slice/hb@1.service/daemon": {"hb@1.service", "system-hb.slice", false},
		"/hb.service": {"hb.service", "-.slice", false},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/hb.service":           {"hb.service", "app.slice", true},
		"/user.slice/user-1000.slice/user@1000.service/app.slice/vte-spawn-0f3d.scope": nil,
		"/user.slice/user-0.slice/session-3.scope":                                     nil,
		"/":                               nil,
		"/system.slice/docker-0a1b.scope": nil,
		"/system.slice/containerd.service/kubepods-burstable.slice/cri-containerd.scope": nil,
	} {
		got := scopeFor(path)
		if (got == nil) != (want == nil) || got != nil && *got != *want {
			t.Errorf("%s: %+v, want %+v", path, got, want)
		}
	}
}

func TestWhichFiltersAServiceHas(t *testing.T) {
	got := setFilters("IPAddressDeny=127.0.0.9/32\nDevicePolicy=auto\nRestrictNetworkInterfaces=~\nBPFProgram=\nSocketBindDeny=any\nSocketBindDeny=80\n")
	if !slices.Equal(got, []string{"IPAddressDeny", "SocketBindDeny"}) {
		t.Errorf("got %v", got)
	}
}
