package authority

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

const (
	// LeastForgetAfter is the shortest --forget-after. A machine that restarts should be back by then.
	LeastForgetAfter = 10 * time.Second
	// DefaultDownAfter is how long a worker may be silent before it counts as down, and its tasks
	// run elsewhere. A token can only lengthen the wait of the tasks, up to maxDownAfter.
	DefaultDownAfter = 10 * time.Second
	maxDownAfter     = 7 * 24 * time.Hour

	// maxRights limits the secrets and prefixes of one token, and maxRightsBytes their size.
	maxRights      = 64
	maxRightsBytes = 2 << 10
)

func checkLifetime(c *wire.CreateToken) *wire.Verdict {
	if ttl := time.Duration(c.TtlNanos); ttl <= 0 || ttl > MaxTokenLife {
		return subject.Refuse(core.CodeBadInput, "a token for %v: must be for more than 0 and at most %v", core.FormatDuration(ttl), core.FormatDuration(MaxTokenLife))
	}
	return nil
}

func checkForgetAfter(x subject.Context, c *wire.CreateToken) *wire.Verdict {
	switch after := time.Duration(c.ForgetAfterNanos); {
	case after == 0:
		return nil
	case x.Features < core.FeaturesLapse:
		return subject.Refuse(core.CodeBusy, "not every member's hb can forget members automatically yet")
	case after < LeastForgetAfter || after > MaxTokenLife:
		return subject.Refuse(core.CodeBadInput, "a member cannot be forgotten after %v: the time must be from %v to %v",
			core.FormatDuration(after), core.FormatDuration(LeastForgetAfter), core.FormatDuration(MaxTokenLife))
	}
	return nil
}

func checkWorkerOptions(x subject.Context, c *wire.CreateToken) *wire.Verdict {
	if c.Worker == nil {
		return nil
	}
	if x.Features < core.FeaturesWorkers {
		return subject.Refuse(core.CodeBusy, "not all members support workers yet")
	}
	if err := CheckRights(c.Worker); err != nil {
		return subject.Refuse(core.CodeBadInput, "%v", err)
	}
	if c.Worker.DownAfterNanos != 0 && x.Features < core.FeaturesResume {
		return subject.Refuse(core.CodeBusy, "not all members support --down-after yet")
	}
	if err := CheckDownAfter(c); err != nil {
		return subject.Refuse(core.CodeBadInput, "%v", err)
	}
	return nil
}

// CheckRights returns an error unless a token can give these rights to workers.
func CheckRights(r *wire.WorkerRights) error {
	if len(r.Secrets)+len(r.Values) > maxRights || proto.Size(r) > maxRightsBytes {
		return fmt.Errorf("a token can list at most %d secrets and prefixes, of %d bytes together", maxRights, maxRightsBytes)
	}
	err := CheckPoolName(r.Pool)
	for _, key := range r.Secrets {
		err = cmp.Or(err, valuetable.CheckSecretKey(key))
	}
	for _, prefix := range r.Values {
		err = cmp.Or(err, valuetable.CheckKey(prefix))
	}
	return err
}

// CheckPoolName returns an error unless a pool can have this name.
func CheckPoolName(name string) error {
	const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	wellFormed := strings.IndexAny(name, alphanumeric) == 0 && strings.Trim(name, alphanumeric+"._-") == ""
	if !wellFormed || len(name) > maxNameBytes {
		return fmt.Errorf("invalid pool %.80q: use up to %d letters, digits, '.', '_' and '-', beginning with a letter or digit", name, maxNameBytes)
	}
	return nil
}

// CheckDownAfter returns an error unless a new token can have its --down-after.
func CheckDownAfter(c *wire.CreateToken) error {
	after := time.Duration(c.GetWorker().GetDownAfterNanos())
	forget := time.Duration(c.GetForgetAfterNanos())
	switch {
	case after == 0:
		return nil
	case after < DefaultDownAfter || after > maxDownAfter:
		return fmt.Errorf("--down-after must be from %s to %s", core.FormatDuration(DefaultDownAfter), core.FormatDuration(maxDownAfter))
	case forget != 0 && forget < after:
		return fmt.Errorf("--down-after %s is longer than --forget-after %s, which ends the wait", core.FormatDuration(after), core.FormatDuration(forget))
	}
	return nil
}
