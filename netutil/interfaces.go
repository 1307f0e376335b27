package netutil

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"text/template"

	sockaddr "github.com/hashicorp/go-sockaddr"
)

// Interface is a network interface that was chosen.
type Interface struct {
	Name  string
	Index int
	// Addrs are its addresses with their networks.
	Addrs []netip.Prefix
	// Broadcast, Multicast and Loopback say what it is able to do and is.
	Broadcast, Multicast, Loopback bool
}

// Expand evaluates a go-sockaddr template, such as {{ GetInterfaceIP "eth0" }};
// a text without one stays as it is.
func Expand(text string) (string, error) {
	if !strings.Contains(text, "{{") {
		return text, nil
	}
	all, err := sockaddr.GetAllInterfaces()
	if err != nil {
		return "", fmt.Errorf("listing the interfaces: %w", err)
	}
	t, err := template.New("address").Funcs(vocabulary()).Parse(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", text, err)
	}
	var out strings.Builder
	if err := t.Execute(&out, all); err != nil {
		return "", fmt.Errorf("%s: %w", text, err)
	}
	return strings.TrimSpace(out.String()), nil
}

// ExpandAddr evaluates the first of some texts, which gives an IP or IP:PORT. Port 0
// stands for none; without a text there is no address either.
func ExpandAddr(texts []string) (at netip.AddrPort, err error) {
	if len(texts) == 0 {
		return at, nil
	}
	text, err := Expand(texts[0])
	if err != nil {
		return at, err
	}
	if ip, err := netip.ParseAddr(text); err == nil {
		return netip.AddrPortFrom(ip, 0), nil
	}
	withPort := text
	if strings.HasSuffix(text, "]") { // an IPv6 address in brackets
		withPort += ":0"
	}
	if at, err = netip.ParseAddrPort(withPort); err != nil {
		return at, fmt.Errorf("%s gives %q: expected IP or IP:PORT", texts[0], text)
	}
	return at, nil
}

// vocabulary is go-sockaddr's template language. Its own template package
// would bring one dependency more for these lines.
func vocabulary() template.FuncMap {
	return template.FuncMap{
		"GetAllInterfaces":     sockaddr.GetAllInterfaces,
		"GetDefaultInterfaces": sockaddr.GetDefaultInterfaces,
		"GetPrivateInterfaces": sockaddr.GetPrivateInterfaces,
		"GetPublicInterfaces":  sockaddr.GetPublicInterfaces,
		"GetPrivateIP":         sockaddr.GetPrivateIP,
		"GetPrivateIPs":        sockaddr.GetPrivateIPs,
		"GetPublicIP":          sockaddr.GetPublicIP,
		"GetPublicIPs":         sockaddr.GetPublicIPs,
		"GetInterfaceIP":       sockaddr.GetInterfaceIP,
		"GetInterfaceIPs":      sockaddr.GetInterfaceIPs,
		"include":              sockaddr.IncludeIfs,
		"exclude":              sockaddr.ExcludeIfs,
		"sort":                 sockaddr.SortIfBy,
		"unique":               sockaddr.UniqueIfAddrsBy,
		"join":                 sockaddr.JoinIfAddrs,
		"limit":                sockaddr.LimitIfAddrs,
		"offset":               sockaddr.OffsetIfAddrs,
		"math":                 sockaddr.IfAddrsMath,
		"attr":                 attr,
	}
}

// attr gives an attribute of one address, as inside a range, or of the first of several.
func attr(name string, of any) (string, error) {
	switch of := of.(type) {
	case sockaddr.IfAddr:
		return sockaddr.IfAttr(name, of)
	case sockaddr.IfAddrs:
		return sockaddr.IfAttrs(name, of)
	}
	return "", fmt.Errorf("attr %q: %T is not an address", name, of)
}

// Absent is why a machine has not got an interface or an address that may still come
// by itself: DHCP is slow, a cable is not plugged in.
type Absent struct{ why string }

// Absentf returns an Absent with a formatted reason.
func Absentf(format string, args ...any) *Absent { return &Absent{fmt.Sprintf(format, args...)} }

// Error says what is not there.
func (a *Absent) Error() string { return a.why }

// Interfaces gives the interfaces that are up and chosen. Each of only is an
// interface's name, one of its addresses, or a template that prints such words;
// one that is not there is an *Absent. With none, all are chosen but loopback.
func Interfaces(only []string) ([]Interface, error) {
	all, err := UpInterfaces()
	if err != nil {
		return nil, err
	}
	if len(only) == 0 {
		return slices.DeleteFunc(all, func(i Interface) bool { return i.Loopback }), nil
	}
	var chosen []Interface
	for _, text := range only {
		words, err := Expand(text)
		if err != nil {
			return nil, err
		}
		for _, word := range strings.Fields(words) {
			at := slices.IndexFunc(all, func(i Interface) bool { return i.Matches(word) })
			if at < 0 {
				return nil, Absentf("this machine has no interface %q that is up; it has %s", word, Names(all))
			}
			if !slices.ContainsFunc(chosen, func(i Interface) bool { return i.Index == all[at].Index }) {
				chosen = append(chosen, all[at])
			}
		}
	}
	return chosen, nil
}

// UpInterfaces returns all interfaces that are up, including loopback.
func UpInterfaces() ([]Interface, error) {
	links, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("listing the interfaces: %w", err)
	}
	var all []Interface
	for _, link := range links {
		if link.Flags&net.FlagUp == 0 {
			continue
		}
		i := Interface{
			Name: link.Name, Index: link.Index,
			Broadcast: link.Flags&net.FlagBroadcast != 0,
			Multicast: link.Flags&net.FlagMulticast != 0,
			Loopback:  link.Flags&net.FlagLoopback != 0,
		}
		addrs, err := link.Addrs()
		if err != nil {
			return nil, fmt.Errorf("listing the addresses of %s: %w", link.Name, err)
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				i.Addrs = append(i.Addrs, p)
			}
		}
		all = append(all, i)
	}
	return all, nil
}

// Matches reports whether word is the interface's name or one of its addresses.
func (i Interface) Matches(word string) bool {
	return word == i.Name || slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return p.Addr().String() == word })
}

// Names returns the names of interfaces, separated by commas.
func Names(all []Interface) string {
	var out []string
	for _, i := range all {
		out = append(out, i.Name)
	}
	return strings.Join(out, ", ")
}

// IsLocal reports whether an address belongs to an interface that is up.
func IsLocal(a netip.Addr) bool {
	all, err := UpInterfaces()
	return err != nil || a.IsLoopback() || HasAddr(all, a)
}

// HasAddr reports whether one of the interfaces has an address.
func HasAddr(all []Interface, a netip.Addr) bool {
	return slices.ContainsFunc(all, func(i Interface) bool {
		return slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return p.Addr() == a })
	})
}
