package manual_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hb/core/control"
)

// apiHead is the beginning of hb-api(7); the routes follow from their description.
const apiHead = `hb-api 7 "" "hb" "hb manual"
==================================================

# NAME
hb-api - the local API of an hb node

# DESCRIPTION
A node serves HTTP/1.1 with JSON on its Unix socket: /run/hb/hb.sock if root runs the node,
otherwise the one that **HB_SOCKET** or hb.toml(5) names. The host name in a URL can be
anything. An answer has the same fields that the **hb** command of that name prints with
--json. GET /v1/openapi.json returns this page as OpenAPI 3.0, from which clients can be
generated. Later versions only add fields. For Go programs, see **hb-library**(7).

IDs, indexes, terms, cursors and fencing tokens are strings, because they have 64 bits.
Times are in RFC 3339 and UTC, durations are numbers of seconds, and unknown values are
null. A request may leave out fields; a field that the node does not know is an error.

# EXAMPLES
    alias hb-curl='curl -sS --unix-socket /run/hb/hb.sock'

    hb-curl http://hb/v1/members | jq -r '.members[] | select(.status == "dead") | .name'

    hb-curl http://hb/v1/run -d '{"argv": ["uname", "-r"]}' | jq -r .result.stdout_tail

    id=$(hb-curl http://hb/v1/tasks -d '{"argv": ["uname", "-r"]}' | jq -r .task)
    hb-curl http://hb/v1/tasks/$id/wait | jq -r .result.stdout_tail

    hb-curl -N 'http://hb/v1/events?follow=true&kind=agreed-down'

# RIGHTS
Each route needs a right: to read, to submit, or to administer. Each right includes the
ones before it. [socket] in hb.toml(5) says which users have which right; the kernel tells
the node who is calling. If [metrics] in hb.toml(5) names an address, the node also serves
GET /metrics there, by HTTP on loopback.

# FROM ANOTHER MACHINE
For hb commands, **hb --via alice@web1** is enough. Other programs reach the socket of web1
through ssh, with the rights that alice has there:

    ssh -N -L /tmp/hb.sock:/run/hb/hb.sock alice@web1 &
    curl -sS --unix-socket /tmp/hb.sock http://hb/v1/members

A program that takes a lock in this way must set **client_renews**. Otherwise the end of ssh frees the
lock while the program still works. hb and its Go client do that by themselves.

Where ssh is not possible, nginx can serve the API by HTTPS, with passwords of its own:

    server {
        listen 7443 ssl;
        ssl_certificate /etc/nginx/hb.pem;
        ssl_certificate_key /etc/nginx/hb.key;
        auth_basic hb;
        auth_basic_user_file /etc/nginx/hb.users;
        location /v1/ {
            limit_except GET { deny all; }
            proxy_pass http://unix:/run/hb/hb.sock;
            proxy_http_version 1.1;
            proxy_buffering off;
            proxy_read_timeout 1h;
        }
    }

Give nginx access with **usermod -aG hb www-data**, and restart it. For the node, everyone who
comes through a proxy is the user that the proxy runs as, here www-data, with that user's rights.
These include submitting tasks, unless **submit** under [socket] in hb.toml says otherwise;
**limit_except** is what lets only requests through that read.

# ERRORS
An error is {"error":{"code","message","hint"}}. The code is the exit status of the command
line in the same case (hb(1)). The HTTP status follows from it: 400 for 64, 403 for 77, 404
for 66 and 1, 409 for 65 (413 if the body is too long), 429 for 75, 503 for 69 and 106, 504
for 124, and 500 for all others. A wrong method on an existing path gets 405.

Do not match the words of a message: they may change. Where the code says too little, a fixed
word accompanies the message. An error about a file that a task has not written has the
"cause" no-such-file, and a change whose condition does not hold has conflict. Forgetting a machine
that has already gone gives token-valid if it could join again. A task has "waiting_cause" beside "waiting",
and "reason_cause" beside "reason"; the type Task lists their words.
Later versions may add words.

# STREAMS
Where an answer is *a stream of lines*, each line is a JSON document, sent as soon as it
exists. If the stream is complete, the response ends normally. If the connection breaks,
there was more: ask again from where you were. A line with an error is the last one.
A stream that is cut never ends like a whole one: its connection breaks, and in HTTP/1.0 its
last line is an error.

# LOST CONNECTIONS
A change that has timed out, or whose connection has broken, may or may not have been made. If
you may have to submit a task again, give it a key from the start.

**A late copy of a request changes nothing.** A node repeats a request to the leader until it is
answered, and a copy can linger in a stalled connection. Such a copy does not take effect after
the request was answered, or after the node has given it up and a later request of the same node
has reached the leader. This order holds only for the requests of one node. A request that has
timed out on its way to the leader may still take effect, even after a change that you made later
on another member.

**A node that was frozen drops the changes whose clients have hung up meanwhile.** This includes
**hb exec**, and the node's journal says so. The node still releases locks, cancels tasks and
revokes tokens for such clients. It cannot take back what it had passed to the leader before, and
it may miss a freeze of less than about a second. For up to a second after a freeze, it cannot
tell new requests from those that have waited.

A client that half-closes its socket right after sending is served, for up to 30 seconds. If a
client closes its socket right after sending to a healthy node, the node works on the change for
up to a second. A proxy such as **ssh -L** may pass on a hang-up as a half-close, and the change
is then not dropped. **hb --via** passes a hang-up on correctly.

`

// route is what hb-api(7) says of one.
type apiRoute struct {
	Summary    string
	Right      string `json:"x-hb-right"`
	Parameters []struct {
		Name, In, Description string
		Schema                apiSchema
	}
	RequestBody *struct{ Content map[string]apiContent }
	Responses   map[string]struct{ Content map[string]apiContent }
}

type apiContent struct{ Schema apiSchema }

type apiSchema struct {
	Ref                         string `json:"$ref"`
	Type, Format, Description   string
	Nullable                    bool
	AllOf                       []apiSchema
	Items, AdditionalProperties *apiSchema
	Properties                  map[string]apiSchema
	Required                    []string

	// Descriptions has the descriptions of the properties that are a bare $ref.
	Descriptions map[string]string `json:"x-hb-descriptions"`
}

// String names the type of a schema, and its format.
func (s apiSchema) String() string {
	switch {
	case s.Ref != "":
		return strings.TrimPrefix(s.Ref, "#/components/schemas/")
	case s.AllOf != nil:
		return s.AllOf[0].String()
	case s.Items != nil:
		return "array of " + s.Items.String()
	case s.AdditionalProperties != nil:
		return "map of " + s.AdditionalProperties.String()
	case s.Format == "binary":
		return "raw bytes"
	case s.Format != "" && s.Type == "string":
		return "string (" + s.Format + ")"
	}
	return s.Type
}

// apiTypes is the section of hb-api(7) that lists the fields of all types.
func apiTypes(schemas map[string]apiSchema) string {
	var b strings.Builder
	b.WriteString(`# TYPES
An integer has up to 64 bits, and a number is a double. A string of the format date-time is in RFC 3339,
one of the format byte in base64, and one of the format uint64 is a decimal number. A map is an object
with any keys.

A field that is called optional may be absent. Unless its description says otherwise, an absent field means
the same as false, 0 or an empty value, and in a request each of these selects the default. An array that is
null is empty. A text that is "in words" or "in a sentence" is for people, and its wording may change.
"As in Spec" refers to the field with the same key in the type Spec. **hb-concepts**(7) defines the terms.

`)
	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		s := schemas[name]
		fmt.Fprintf(&b, "## %s\n%s\n\n", name, marked(s.Description))
		for _, key := range slices.Sorted(maps.Keys(s.Properties)) {
			field := s.Properties[key]
			text := field.String()
			if field.Nullable {
				text += ", or null"
			}
			if !slices.Contains(s.Required, key) {
				text += "; optional"
			}
			fmt.Fprintf(&b, "- **%s** %s\n", marked(key), marked(text+": "+cmp.Or(field.Description, s.Descriptions[key])))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// apiPage is hb-api(7).
func apiPage() string {
	var doc struct {
		Paths      map[string]map[string]apiRoute
		Components struct{ Schemas map[string]apiSchema }
	}
	if err := json.Unmarshal([]byte(control.OpenAPI()), &doc); err != nil {
		panic(err)
	}
	fields := func(content map[string]apiContent) string {
		for media, c := range content {
			if c.Schema.Ref == "" && c.Schema.Format == "" {
				return "a " + strings.TrimPrefix(media, "application/") + " document"
			}
			return c.Schema.String()
		}
		return "nothing"
	}
	var b strings.Builder
	b.WriteString(apiHead + "# ROUTES\n")
	for _, path := range slices.Sorted(maps.Keys(doc.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(doc.Paths[path])) {
			r := doc.Paths[path][method]
			fmt.Fprintf(&b, "## %s %s\n%s. Right: %s.\n\n", strings.ToUpper(method), marked(path), marked(strings.ToUpper(r.Summary[:1])+r.Summary[1:]), map[string]string{"read": "read", "submit": "submit", "admin": "administer"}[r.Right])
			for _, p := range r.Parameters {
				if p.In == "query" {
					fmt.Fprintf(&b, "**?%s=**\n:   %s: %s\n\n", marked(p.Name), p.Schema, marked(p.Description))
				}
			}
			if r.RequestBody != nil {
				fmt.Fprintf(&b, "Body: %s\n\n", marked(fields(r.RequestBody.Content)))
			}
			stream := ""
			if _, is := r.Responses["200"].Content["application/jsonl"]; is {
				stream = ", a stream of lines"
			}
			fmt.Fprintf(&b, "Answers: %s%s\n\n", marked(fields(r.Responses["200"].Content)), stream)
		}
	}
	b.WriteString(apiTypes(doc.Components.Schemas) + "# SEE ALSO\n**hb**(1), **hb.toml**(5), **hb-library**(7)\n")
	return b.String()
}
