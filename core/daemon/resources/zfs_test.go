package resources

import "testing"

func TestTheReclaimablePartOfTheARCIsAvailable(t *testing.T) {
	const meminfo = "MemTotal: 64 kB\nMemFree: 1 kB\nMemAvailable: 6 kB\n"
	const header = "9 1 0x01 147 39984 1 2\nname   type data\nhdr_size   4    99999\n"
	const evictable = "mru_evictable_data 4 1024\nmru_evictable_metadata 4 2048\nmfu_evictable_data 4 3072\nmfu_evictable_metadata 4 4096\n"
	for _, c := range []struct {
		name, stats string
		wantKiB     uint64
	}{
		{"no ZFS", "", 6},
		{"a full ARC", header + "c_min    4    2048\nsize    4    57344\nl2_size  4  7\n", 60},
		{"an ARC below its minimum", header + "c_min 4 2048\nsize 4 1024\n", 6},
		{"a kernel that counts it already", header + "c_min 4 0\nsize 4 61440\n", 64},
		{"the ARC of a container's host", header + "c_min 4 2048\nsize 4 1048576\n", 6},
		{"a small ARC of a container's host", header + "c_min 4 2048\nsize 4 32768\nmemory_all_bytes 4 1048576\n", 6},
		{"the same with an old ZFS", header + "c_min 4 2048\nc_max 4 524288\nsize 4 32768\n", 6},
		{"the host itself", header + "c_min 4 2048\nc_max 4 64512\nsize 4 32768\nmemory_all_bytes 4 65536\n", 36},
		{"an ARC that is mostly dirty", header + "c_min 4 2048\nsize 4 57344\n" + evictable, 16},
		{"a line without a number", header + "c_min 4 2048\nsize 4 x\n", 6},
	} {
		if got := availableWithARC(meminfo, c.stats); got != c.wantKiB<<10 {
			t.Errorf("%s: got %d bytes, want %d", c.name, got, c.wantKiB<<10)
		}
	}
}
