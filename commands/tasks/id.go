package tasks

import (
	"encoding/binary"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/client"
)

const (
	// taskIDLength is the length of a whole ID.
	taskIDLength = 26
	// mintSlack is how much a client's clock may have been ahead of the leader's when it made an ID.
	mintSlack = 24 * time.Hour
)

// taskArg returns the task that the first argument names.
func taskArg(c *call.Call) (string, error) {
	if len(c.Words) == 0 {
		return "", call.Usagef("%s needs the ID of a task", c.Name()).WithHint("hb tasks lists them")
	}
	return resolveID(c, c.Words[0])
}

// resolveIDs replaces each prefix in the lists with its whole ID. A colon and a path may follow the prefix.
func resolveIDs(c *call.Call, lists ...[]string) error {
	for _, words := range lists {
		for i, word := range words {
			prefix, _, _ := strings.Cut(word, ":")
			id, err := resolveID(c, prefix)
			if err != nil {
				return err
			}
			words[i] = id + word[len(prefix):]
		}
	}
	return nil
}

// resolveID completes an unambiguous prefix of a task's ID, with or without the
// number of an element. It returns any other word as it is.
func resolveID(c *call.Call, word string) (string, error) {
	prefix, element, hasElement := strings.Cut(strings.ToLower(word), ".")
	if len(prefix) < core.MinTaskPrefix || len(prefix) >= taskIDLength || prefix[0] != '0' {
		return word, nil
	}
	least, _, err := core.TaskIDRange(prefix)
	if err != nil {
		return word, nil
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return "", err
	}
	defer done()
	found := ""
	// An ID begins with the time at which it was made, so a node that ignores IDPrefix need not send older tasks.
	minted := int64(binary.BigEndian.Uint64(least[:]) >> 16)
	q := client.TaskQuery{IDPrefix: prefix, Since: time.UnixMilli(minted).Add(-mintSlack)}
	for {
		page, err := cl.TaskPage(ctx, q)
		if err != nil {
			return "", err
		}
		for _, t := range page.Tasks {
			if !strings.HasPrefix(t.ID, prefix) {
				continue
			}
			if found != "" {
				return "", call.Usagef("%s is the beginning of several IDs, such as %s and %s", prefix, found, t.ID).WithHint("give more of it")
			}
			found = t.ID
		}
		if q.After = render.Text(page.Next); q.After == "" {
			break
		}
	}
	switch {
	case found == "":
		return word, nil
	case hasElement:
		return found + "." + element, nil
	}
	return found, nil
}
