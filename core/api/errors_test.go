package api

import "testing"

func FuzzDecodeError(f *testing.F) {
	f.Add([]byte(`{"error":{"code":2,"message":"m","hint":null}}`))
	f.Add([]byte(`{"error":null}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if fault := DecodeError(b); fault != nil && fault.Code == 0 {
			t.Errorf("%q is an error with exit code 0", b)
		}
	})
}
