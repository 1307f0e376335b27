package web

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// CheckReader returns who the node takes a client for, or an error if that is an administrator.
func CheckReader(ctx context.Context, cl *client.Client) (*api.Caller, error) {
	caller, err := cl.Caller(ctx)
	if err != nil {
		return nil, err
	}
	return caller, refuseAdmin(caller)
}

func refuseAdmin(caller *api.Caller) error {
	if caller.Right == "admin" {
		return core.Faultf(core.CodeDenied, "the page is not shared with the rights of an administrator, who sees closed output").
			WithHint("run hb web --listen as a user who may only read; hb-operations(7) has a unit")
	}
	return nil
}

// ReaderClient returns a client for the node of cl that never uses a connection with the rights of an
// administrator. A node fixes the most that a connection may do when it accepts it, so each connection
// is checked itself before its first use.
func ReaderClient(cl *client.Client, timeout time.Duration) *client.Client {
	checked := client.New()
	checked.Dial = func() (net.Conn, error) {
		conn, err := cl.Connect()
		if err != nil {
			return nil, err
		}
		expiry := time.AfterFunc(timeout, func() { _ = conn.Close() }) // a connection through ssh has no deadlines
		err = checkConnection(conn)
		if !expiry.Stop() {
			return nil, core.Faultf(core.CodeTimeout, "no answer in time")
		}
		if err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}
	return checked
}

// checkConnection is like CheckReader, for one connection.
func checkConnection(conn net.Conn) error {
	if _, err := io.WriteString(conn, "GET /v1/caller HTTP/1.1\r\nHost: hb\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close() // which reads the rest of it
	var answer struct {
		api.Caller
		Error api.ErrorDetail `json:"error"`
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return core.Faultf(core.Code(answer.Error.Code), "%s", answer.Error.Message)
	}
	return refuseAdmin(&answer.Caller)
}

// Share makes the site ready to be served to a reverse proxy, which does the login. It takes the
// place of Open. The client must be the ReaderClient with which the site was made.
func (s *Site) Share(cl *client.Client) {
	s.path, s.shared = "/", true
	s.route(func(inner http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), s.timeout)
			defer cancel()
			_, err := CheckReader(ctx, cl)
			if err != nil {
				Refuse(w, err)
				return
			}
			inner(w, r)
		}
	})
}
