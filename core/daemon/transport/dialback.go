package transport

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
//
// ReturnCall also has a member dial back, but for the opposite purpose. It gets a connection to a member
// by whatever address works, and hands it to a waiting caller. This is a test of one given address, over
// TCP and UDP, whose failure is the answer and whose connection is thrown away.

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
func (n *Network) serveDialBack(w http.ResponseWriter, r *http.Request) {
	member, _ := netip.ParseAddrPort(r.FormValue("member"))
	at, _ := netip.ParseAddr(r.FormValue("at"))
	member, known := n.memberAt(r.Context(), member)
	if !known || !at.IsGlobalUnicast() || n.guard == nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	home := netip.AddrPortFrom(at, member.Port())
	switch peer := n.guard.PeerAt(r.Context(), member, dialBackLimit); {
	case peer == 0:
		w.WriteHeader(http.StatusServiceUnavailable)
	case peer != n.guard.PeerAt(r.Context(), home, dialBackLimit),
		!n.answersUDP(r.Context(), home) && n.answersUDP(r.Context(), member):
		w.WriteHeader(http.StatusBadGateway)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// answersUDP reports whether a node answers datagrams at an address.
func (n *Network) answersUDP(ctx context.Context, at netip.AddrPort) bool {
	view, _ := (<-n.env.Ask(ctx, probe.Target{Addr: at})).Body.(probe.View)
	return view.UDP.OK
}

// reachedHome returns the first of homes at which some living members reach this node, while
// none that was asked would lose it there. It returns the zero Addr if there is none.
func (n *Network) reachedHome(homes []netip.Addr, members []status.MemberView) netip.Addr {
	for _, home := range homes {
		answers, asked := make(chan int, maxDiallers), 0
		query := url.Values{"member": {n.addr.current.String()}, "at": {home.String()}}
		for _, i := range rand.Perm(len(members)) {
			if members[i].Status == core.Alive && asked < maxDiallers {
				asked++
				n.env.Go(func() { answers <- n.askDialBack(members[i].Addr, query) })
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
func (n *Network) askDialBack(member netip.AddrPort, query url.Values) int {
	ctx, cancel := context.WithTimeout(n.env.Context, 5*dialBackLimit)
	defer cancel()
	conn, err := n.guard.Call(ctx, member)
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
