package admission

import (
	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// GetTokens is answered by a TokensView, read linearizably.
type GetTokens struct{ request }

// ChangeToken proposes a command about a join token; answered by a TokensView.
type ChangeToken struct {
	request
	Command *wire.Command
}

// TokensView is the join tokens, in the order of their making.
type TokensView struct {
	// Authority is the certificate of the cluster's CA (DER); empty: it has none.
	Authority []byte
	Tokens    []*wire.JoinToken // read only
	// Wall is the Unix time in nanoseconds, as this node knows it.
	Wall int64
}

// askTokens shows the join tokens.
func (n *Part) askTokens(id uint64) {
	n.commit.ReadFor(id, func() { n.clients.Reply(id, n.tokensView()) })
}

func (n *Part) tokensView() TokensView {
	return TokensView{Authority: n.view.Ledger().Authority(), Tokens: n.view.Ledger().Tokens(), Wall: n.view.Wall()}
}

// changeToken proposes a command about a token, and shows what there is then.
func (n *Part) changeToken(id uint64, q ChangeToken) {
	if f := n.knowsLapse(q.Command.GetCreateToken()); f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.commit.ProposeFor(id, q.Command, func(commit.Result) { n.askTokens(id) })
}

// knowsLapse refuses a token that not all members know.
func (n *Part) knowsLapse(c *wire.CreateToken) *core.Fault {
	if c.GetForgetAfterNanos() == 0 || n.view.Ledger().Features() >= core.FeaturesLapse {
		return nil
	}
	return core.Faultf(core.CodeBusy, "not every member's hb can forget members automatically yet").
		WithHint("hb status names the members that run an older hb")
}
