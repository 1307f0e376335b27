package api

import "time"

// Token is a join token as the cluster knows it.
type Token struct {
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	// Uses is how many machines may join with it, null for any number; Used is how many have
	// joined.
	Uses *uint32 `json:"uses"`
	Used uint32  `json:"used"`
	// State is good, expired, revoked or used up.
	State string `json:"state"`
	// ForgetAfter is after how many seconds of being down a member that joined with it is
	// forgotten; null: never automatically.
	ForgetAfter *float64 `json:"forget_after_seconds"`
	// Pending are the machines that it let in but whose node has not started; absent if there
	// are none. They can still become members after it has expired or was revoked.
	Pending []Named `json:"pending,omitempty"`
	// Worker is absent if it admits members.
	Worker *WorkerRights `json:"worker,omitempty"`
}

// Tokens is the answer to requests about join tokens.
type Tokens struct {
	Schema string `json:"schema"`
	// Authority is the certificate of the cluster's CA (DER, base64).
	Authority []byte  `json:"authority"`
	Tokens    []Token `json:"tokens"`
}

// NewToken is the body of POST /v1/tokens. The client makes up the secret and keeps it.
type NewToken struct {
	ID   string `json:"id"`   // ten hexadecimal digits
	Hash string `json:"hash"` // of the secret: 64 hexadecimal digits
	// TTL is for how many seconds it is valid; Uses is how many machines may join with it, 0
	// for any number.
	TTL  float64 `json:"ttl_seconds"`
	Uses uint32  `json:"uses"`
	// ForgetAfter is after how many seconds of being down a member that joined with it is
	// forgotten; 0: never automatically.
	ForgetAfter float64 `json:"forget_after_seconds"`
	// Worker makes it a token for workers.
	Worker *WorkerRights `json:"worker,omitempty"`
}
