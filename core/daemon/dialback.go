package daemon

import (
	"bufio"
	"context"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/probe"
	"hb/core/node/status"
)

// Before a node returns to an earlier address, it asks members to dial it there. Its own
// connections would prove too little: a firewall may pass only those, and if all members
// have left a network, no route to them begins in it.

const (
	// dialBackPath answers 204 if the member at the address "member" also answers at the IP
	// address "at", and 502 if TCP or UDP works only at the first.
	dialBackPath = "/dial-back"
	// dialBackLimit bounds each connection.
	dialBackLimit = 3 * time.Second
	// maxDiallers is how many members are asked at a time.
	maxDiallers = 4
)

// serveDialBack handles dialBackPath.
func (d *daemon) serveDialBack(w http.ResponseWriter, r *http.Request) {
	member, _ := netip.ParseAddrPort(r.FormValue("member"))
	at, _ := netip.ParseAddr(r.FormValue("at"))
	member, known := d.memberAt(r.Context(), member)
	if !known || !at.IsGlobalUnicast() || d.network.guard == nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	home := netip.AddrPortFrom(at, member.Port())
	switch peer := d.network.guard.PeerAt(r.Context(), member, dialBackLimit); {
	case peer == 0:
		w.WriteHeader(http.StatusServiceUnavailable)
	case peer != d.network.guard.PeerAt(r.Context(), home, dialBackLimit),
		!d.answersUDP(r.Context(), home) && d.answersUDP(r.Context(), member):
		w.WriteHeader(http.StatusBadGateway)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// answersUDP reports whether a node answers datagrams at an address.
func (d *daemon) answersUDP(ctx context.Context, at netip.AddrPort) bool {
	view, _ := (<-d.Ask(ctx, probe.Target{Addr: at})).Body.(probe.View)
	return view.UDP.OK
}

// reachedHome returns the first of homes at which some living members reach this node, while
// none that was asked would lose it there. It returns the zero Addr if there is none.
func (d *daemon) reachedHome(homes []netip.Addr, members []status.MemberView) netip.Addr {
	for _, home := range homes {
		answers, asked := make(chan int, maxDiallers), 0
		query := url.Values{"member": {d.place.told.String()}, "at": {home.String()}}
		for _, i := range rand.Perm(len(members)) {
			if members[i].Status == core.Alive && asked < maxDiallers {
				asked++
				d.group.Go(func() { answers <- d.askDialBack(members[i].Addr, query) })
			}
		}
		var codes []int
		for range asked {
			codes = append(codes, <-answers)
		}
		if slices.Contains(codes, http.StatusNoContent) && !slices.Contains(codes, http.StatusBadGateway) {
			return home
		}
	}
	return netip.Addr{}
}

// askDialBack returns the HTTP status with which a member answers, or 0.
func (d *daemon) askDialBack(member netip.AddrPort, query url.Values) int {
	ctx, cancel := context.WithTimeout(d.ctx, 5*dialBackLimit)
	defer cancel()
	conn, err := d.network.guard.Call(ctx, member)
	if err != nil {
		return 0
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	request := &http.Request{Method: http.MethodPost, URL: &url.URL{Host: "member", Path: dialBackPath, RawQuery: query.Encode()}}
	if request.Write(conn) != nil {
		return 0
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}
