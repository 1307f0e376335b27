package doctor

import (
	"slices"
	"testing"
)

func TestWhichMountsRememberMissingFiles(t *testing.T) {
	got := cachingMounts(`/dev/sda1 / ext4 rw 0 0
nas:/a /srv/my\040project nfs4 rw,relatime,vers=4.2,hard 0 0
nas:/b /home nfs4 rw,vers=4.2,lookupcache=pos,hard 0 0
nas:/c /opt nfs ro,vers=3 0 0
nfsd /proc/fs/nfsd nfsd rw 0 0
`)
	if !slices.Equal(got, []string{"/srv/my project"}) {
		t.Errorf("got %q", got)
	}
}
