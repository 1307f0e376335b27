package api

import (
	"encoding/base64"
	"time"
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
