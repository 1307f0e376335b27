package control

import (
	"encoding/json"
	"strings"
	"testing"

	"hb/core/node"
	"hb/core/node/values"
	"hb/core/wire"
)

// Whoever may read sees that there is a secret, and neither what it is nor how it is sealed.
func TestASecretIsListedWithoutItsValue(t *testing.T) {
	got, err := valuesOf(values.View{Values: []*wire.Value{
		{Key: "binary", Value: []byte{0xff}, Index: 1}, {Key: "empty", Index: 2}, {Key: "password", Value: []byte("sealed"), Generation: 3, Index: 3}, {Key: "text", Value: []byte("a"), Index: 4},
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`{"key":"binary","value":null,"base64":"/w==","secret":false,"index":"1"`, `{"key":"empty","value":"","base64":null,"secret":false,"index":"2"`,
		`{"key":"password","value":null,"base64":null,"secret":true,"index":"3"`, `{"key":"text","value":"a","base64":null,"secret":false,"index":"4"`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %s", text, want)
		}
	}
}

func TestWhoeverMayOnlyReadSetsNoValue(t *testing.T) {
	for _, route := range []string{"POST /v1/values", "POST /v1/values/unset"} {
		if passes(route, &Caller{Right: Read}) || !passes(route, &Caller{Right: Submit}) {
			t.Errorf("%s is not for those alone who may submit", route)
		}
	}
}

func TestAReadOfValuesIsConfirmedUnlessItAsksForTheLocalCopy(t *testing.T) {
	for query, want := range map[string]string{
		"": "agreed", "?key=a": "agreed", "?agreed=true": "agreed", "?stale=false": "agreed",
		"?stale=true": "stale", "?agreed=false": "stale",
		"?stale=true&agreed=true": "refused", "?stale=perhaps": "refused",
	} {
		got := "refused"
		raw(t, func(r node.Request) []node.Reply {
			got = "stale"
			if r.(values.Get).Agreed {
				got = "agreed"
			}
			return last(values.View{})
		}, "GET", "/v1/values"+query, "")
		if got != want {
			t.Errorf("GET /v1/values%s: got %s, want %s", query, got, want)
		}
	}
}
