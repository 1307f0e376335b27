package ledger

import (
	"strings"

	"hb/core"
)

// forgottenWords are by what a machine knows that it was forgotten. Members of every
// version say it so.
const forgottenWords = " was forgotten by its cluster"

// SaysForgotten reports whether a machine was refused because it was forgotten.
func SaysForgotten(f *core.Fault) bool {
	return f.Code == core.CodeBadInput && strings.Contains(f.Message, forgottenWords)
}

// nameInUseWords are in every version's refusal of a name whose holder is up.
const nameInUseWords = " is taken by a living member"

// SaysNameInUse reports whether a machine was refused because a member that is up has its name.
func SaysNameInUse(f *core.Fault) bool { return strings.Contains(f.Message, nameInUseWords) }
