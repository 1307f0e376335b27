package control

import (
	"context"
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/ledger"
	"hb/core/node"
	"hb/core/wire"
)

// Values is the shape hb.values/1: the requested values that are set, by key.
type Values struct {
	Schema string `json:"schema"`
	// Age is how many seconds ago this node last knew that these were the cluster's values.
	Age    float64 `json:"age_seconds"`
	Values []Value `json:"values"`
	// Cluster is the cluster's ID, and Applied the last log entry that this node has applied.
	Cluster *string `json:"cluster"`
	Applied *string `json:"applied"`
	// Reverted is set by WatchValues: the keys that the cluster has put back to an older value.
	Reverted []string `json:"-"`
}

// Value is one shared value.
type Value struct {
	Key string `json:"key"`
	// Value is its text; if that is not UTF-8, Base64 has the bytes instead. A secret has
	// neither.
	Value  *string   `json:"value"`
	Base64 *string   `json:"base64"`
	Secret bool      `json:"secret"`
	Index  string    `json:"index"` // of the log entry that set it
	Set    time.Time `json:"set"`
	By     *string   `json:"by"` // the name of the user who set it
}

// Bytes is the value as it was set.
func (v *Value) Bytes() []byte {
	if v.Base64 != nil {
		b, _ := base64.StdEncoding.DecodeString(*v.Base64)
		return b
	}
	if v.Value == nil {
		return nil
	}
	return []byte(*v.Value)
}

// NewValue is the body of POST /v1/values; POST /v1/values/unset takes only key and if_index.
type NewValue struct {
	Key      string `json:"key"`
	Value    string `json:"value"`
	Base64   string `json:"base64"`    // the value, if it is not UTF-8
	IfIndex  string `json:"if_index"`  // refuse unless the value still has this index
	IfAbsent bool   `json:"if_absent"` // refuse if the key is set
	Secret   bool   `json:"secret"`    // only tasks that ask for it may read it
}

// command is what is to be put in the log.
func (v *NewValue) command(r *http.Request) (*wire.SetValue, error) {
	if err := decode(r, v); err != nil {
		return nil, err
	}
	c := &wire.SetValue{Key: v.Key, Value: []byte(v.Value), IfAbsent: v.IfAbsent}
	if caller := callerOf(r.Context()); caller.Name != nil {
		c.By = caller.name()
	}
	var err error
	if v.Base64 != "" {
		if c.Value, err = base64.StdEncoding.DecodeString(v.Base64); err != nil || v.Value != "" {
			return nil, core.Faultf(core.CodeUsage, "base64 replaces value, and must be as in RFC 4648")
		}
	}
	if v.IfIndex != "" {
		if c.IfIndex, err = strconv.ParseUint(v.IfIndex, 10, 64); err != nil || c.IfIndex == 0 {
			return nil, core.Faultf(core.CodeUsage, "if_index %q: expected the index of a value", v.IfIndex)
		}
	}
	if err := ledger.CheckKey(v.Key); err != nil {
		return nil, core.Faultf(core.CodeUsage, "%v", err)
	}
	return c, nil
}

func (s server) setValue(r *http.Request) (any, error) {
	v := &NewValue{}
	c, err := v.command(r)
	if err != nil {
		return nil, err
	}
	out, err := s.changeValue(r, c, v.Secret)
	if err == nil && v.Secret {
		callerOf(r.Context()).audit("set the secret %s", c.Key)
	}
	return out, err
}

func (s server) changeValue(r *http.Request, c *wire.SetValue, secret bool) (any, error) {
	caller := callerOf(r.Context())
	ask := node.SetValue{Command: c, Secret: secret, Admin: caller.Right >= Admin, OwnersOnly: caller.restricted()}
	return valuesOf(one[node.ValuesView](r.Context(), s, ask))
}

func (s server) unsetValue(r *http.Request) (any, error) {
	c, err := (&NewValue{}).command(r)
	if err != nil {
		return nil, err
	}
	c.Unset = true
	return s.changeValue(r, c, false)
}

func (s server) values(r *http.Request) (*longList, error) {
	q := r.URL.Query()
	v, err := one[node.ValuesView](r.Context(), s, node.GetValues{Keys: q["key"], Agreed: q.Get("agreed") == "true"})
	return listOf(noValues(v), "values", v.Values, valueOf), err
}

// watchValues streams what some keys have, each time that one of them changes.
func (s server) watchValues(r *http.Request) (node.Request, func(any) any, error) {
	q := r.URL.Query()
	return node.WatchValues{Keys: q["key"], Follow: q.Get("follow") == "true"}, func(body any) any {
		v := body.(node.ValuesView)
		return listOf(noValues(v), "values", v.Values, valueOf)
	}, nil
}

// noValues returns the document of a view without its values.
func noValues(v node.ValuesView) *Values {
	out := &Values{Schema: "hb.values/1", Age: v.Age.Seconds(), Values: []Value{}}
	out.Cluster, out.Applied = known(v.Cluster.String(), !v.Cluster.IsZero()), position(v.Applied)
	return out
}

func valuesOf(v node.ValuesView, err error) (any, error) {
	out := noValues(v)
	for _, w := range v.Values {
		out.Values = append(out.Values, valueOf(w))
	}
	return out, err
}

func valueOf(w *wire.Value) Value {
	value := Value{Key: w.Key, Index: number(w.Index), Set: time.Unix(0, w.SetNanos).UTC(), By: known(w.By, w.By != ""), Secret: w.Generation != 0}
	switch {
	case value.Secret:
	case utf8.Valid(w.Value):
		value.Value = known(string(w.Value), true)
	default:
		value.Base64 = known(base64.StdEncoding.EncodeToString(w.Value), true)
	}
	return value
}

// Values gives those of some keys, or all; agreed asks a quorum.
func (c *Client) Values(ctx context.Context, keys []string, agreed bool) (*Values, error) {
	return get[Values](ctx, c, "/v1/values?"+keyWords(keys, agreed))
}

func keyWords(keys []string, agreed bool) string {
	q := url.Values{"key": keys}
	if agreed {
		q.Set("agreed", "true")
	}
	return q.Encode()
}

// SetValue sets a value, or with unset takes it away.
func (c *Client) SetValue(ctx context.Context, v NewValue, unset bool) (*Values, error) {
	path := "/v1/values"
	if unset {
		path += "/unset"
	}
	return post[Values](ctx, c, path, v)
}
