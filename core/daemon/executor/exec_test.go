package executor

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/daemon/service/servicetest"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/wire"
)

func TestExecNamesADirectoryServiceThatIsTooSlow(t *testing.T) {
	for name, c := range map[string]struct {
		takes  time.Duration
		result error
		fails  bool
	}{
		"SSSD answers from its cache": {6 * time.Second, nil, false},
		"two slow answers":            {14 * time.Second, nil, true},
		"getent crashes":              {time.Second, linux.LookupError("user", "sam", linux.ErrNoAnswer), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			env, told := servicetest.NewEnv(t, nil)
			e := &Executor{env: env}
			began := time.Now()
			e.awaitExecUser(1, policy.Account{
				Err: errors.New("is still looking up the user sam"),
				Pending: func() policy.Account {
					<-time.After(c.takes)
					return policy.Account{Err: c.result}
				},
			})
			answer := (<-told).(node.RunnerAnswer).Body
			if took := time.Since(began); took >= core.ExecStartWithin {
				t.Errorf("%s: answered after %v, when the leader has given up", name, took)
			}
			end, failed := answer.(*wire.FromRunner_Ended)
			if failed != c.fails || failed && !strings.Contains(end.Ended.Result.Error, "directory service") {
				t.Errorf("%s: got %+v", name, answer)
			}
			<-time.After(c.takes)
		})
	}
}
