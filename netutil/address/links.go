package address

import (
	"encoding/binary"
	"fmt"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// hostOnlyLinks returns the indexes of interfaces that lead nowhere else: dummies, and bridges of
// containers and virtual machines (docker0, virbr0, cni0). Their addresses repeat on other
// machines. A bridge with any other kind of port does not count.
func hostOnlyLinks() (map[int]bool, error) {
	all, err := links()
	if err != nil {
		return nil, err
	}
	out := map[int]bool{}
	for i, l := range all {
		out[i] = l.kind == "bridge" || l.kind == "dummy"
	}
	for _, l := range all {
		if !inner[l.kind] {
			out[l.bridge] = false
		}
	}
	return out, nil
}

// inner are the kinds of interfaces by which containers and virtual machines hang on
// a bridge.
var inner = map[string]bool{"veth": true, "tun": true, "dummy": true}

// link is an interface as the kernel made it.
type link struct {
	kind   string // "bridge", "veth", …; empty: hardware
	bridge int    // the interface that it is a port of, or 0
}

// links asks the kernel for all interfaces, by index.
func links() (map[int]link, error) {
	table, err := syscall.NetlinkRIB(unix.RTM_GETLINK, unix.AF_UNSPEC)
	if err != nil {
		return nil, fmt.Errorf("listing the interfaces: %w", err)
	}
	messages, err := syscall.ParseNetlinkMessage(table)
	if err != nil {
		return nil, fmt.Errorf("listing the interfaces: %w", err)
	}
	all := map[int]link{}
	for _, m := range messages {
		if m.Header.Type != unix.RTM_NEWLINK || len(m.Data) < unix.SizeofIfInfomsg {
			continue
		}
		attrs, err := syscall.ParseNetlinkRouteAttr(&m)
		if err != nil {
			return nil, fmt.Errorf("listing the interfaces: %w", err)
		}
		l := link{}
		for _, a := range attrs {
			switch {
			case a.Attr.Type == unix.IFLA_MASTER && len(a.Value) >= 4:
				l.bridge = int(binary.NativeEndian.Uint32(a.Value))
			case a.Attr.Type&^unix.NLA_F_NESTED == unix.IFLA_LINKINFO:
				l.kind = kindIn(a.Value)
			}
		}
		all[int(binary.NativeEndian.Uint32(m.Data[4:]))] = l // ifi_index of struct ifinfomsg
	}
	return all, nil
}

// kindIn finds IFLA_INFO_KIND among the attributes inside IFLA_LINKINFO.
func kindIn(info []byte) string {
	for len(info) >= unix.SizeofRtAttr {
		size, kind := int(binary.NativeEndian.Uint16(info)), binary.NativeEndian.Uint16(info[2:])
		if size < unix.SizeofRtAttr || size > len(info) {
			return ""
		}
		if kind == unix.IFLA_INFO_KIND {
			return strings.TrimRight(string(info[unix.SizeofRtAttr:size]), "\x00")
		}
		info = info[min((size+3)&^3, len(info)):]
	}
	return ""
}
