package taskopt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core"
)

// Seconds is a duration that the API has as a number of seconds.
type Seconds float64

// rows returns the options of all groups.
func (o *Options) rows() (rows []option) {
	for _, g := range o.table() {
		rows = append(rows, g.options...)
	}
	return rows
}

// Flags returns the flags of a command, in the groups of its help.
func Flags(command Commands) (flags []cli.Flag) {
	for _, g := range new(Options).table() {
		for _, opt := range g.options {
			if opt.name == "on" && command == Schedule { // it takes no list
				opt.usage = "run on `NODE` (a name, an ID, or @leader); implies --once"
			}
			if opt.in&command != 0 {
				flags = append(flags, opt.flag(g.title))
			}
		}
	}
	return flags
}

// Flag returns the flag with the given name, without a group.
func Flag(name string) cli.Flag {
	rows := new(Options).rows()
	return rows[slices.IndexFunc(rows, func(opt option) bool { return opt.name == name })].flag("")
}

// FlagWithUsage is like Flag, with another group and text for the help.
func FlagWithUsage(group, name, usage string) cli.Flag {
	rows := new(Options).rows()
	opt := rows[slices.IndexFunc(rows, func(opt option) bool { return opt.name == name })]
	opt.usage = usage
	return opt.flag(group)
}

func (opt *option) flag(group string) cli.Flag {
	name, short, usage := opt.name, strings.Fields(opt.short), opt.usage
	switch opt.field.(type) {
	case *bool:
		return &cli.BoolFlag{Name: name, Aliases: short, Usage: usage, Category: group, Action: opt.check}
	case *uint32:
		return &cli.UintFlag{Name: name, Aliases: short, Usage: usage, Category: group}
	case *float64:
		return &cli.Float64Flag{Name: name, Aliases: short, Usage: usage, Category: group}
	case *time.Duration, *Seconds:
		return &cli.DurationFlag{Name: name, Aliases: short, Usage: usage, Category: group}
	case *[]string:
		return &cli.StringSliceFlag{Name: name, Aliases: short, Usage: usage, Category: group, KeepSpace: opt.keepSpace}
	default:
		return &cli.StringFlag{Name: name, Aliases: short, Usage: usage, Category: group}
	}
}

// Fields returns a pointer to the field of each flag.
func (o *Options) Fields() map[string]any {
	fields := map[string]any{}
	for _, opt := range o.rows() {
		fields[opt.name] = opt.field
	}
	return fields
}

// maxCount bounds --retries and --parallel, so that they fit their fields.
const maxCount = 1 << 20

// LimitCount returns the value n of a flag, or maxCount with a warning if n is greater.
func LimitCount(c *console.Console, flag string, n uint64) uint32 {
	if n > maxCount {
		c.Notef("hb: --%s %d is lowered to the limit of %d", flag, n, maxCount)
	}
	return uint32(min(n, maxCount))
}

// SetField stores the value of a flag, which cmdline.CheckValue has accepted. A list grows.
func SetField(c *console.Console, field any, flag, value string) (err error) {
	switch f := field.(type) {
	case *string:
		*f = value
	case *[]string:
		*f = append(*f, value)
	case *bool:
		*f, err = strconv.ParseBool(value)
	case *time.Duration:
		*f, err = core.ParseDuration(value)
	case *Seconds:
		var d time.Duration
		d, err = core.ParseDuration(value)
		*f = Seconds(d.Seconds())
	case *float64:
		*f, err = strconv.ParseFloat(value, 64)
	case *uint32:
		var n uint64
		n, err = strconv.ParseUint(value, 10, 64)
		if err == nil {
			*f = LimitCount(c, flag, n)
		}
	default:
		err = fmt.Errorf("a flag has no field for its value %q", value)
	}
	return err
}

// ReadFlags stores the flags of the call in their fields, and returns the names of those that
// were given. A flag without a field is an error, so that none can be ignored.
func ReadFlags(c *call.Call, fields map[string]any) (given map[string]bool, err error) {
	given = map[string]bool{}
	for _, flag := range c.Command.Flags {
		name := flag.Names()[0]
		if !c.IsSet(name) {
			continue
		}
		given[name] = true
		values := c.StringSlice(name)
		if _, list := flag.(*cli.StringSliceFlag); !list {
			values = []string{c.String(name)}
		}
		for _, value := range values {
			if err := SetField(c.Console(), fields[name], name, value); err != nil {
				return nil, err
			}
		}
	}
	return given, nil
}
