package option

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// ChangeFlags adds the flags for the options of a zone change. Commands with a broader --force
// define it themselves and use ConfirmFlag and WaitFlag.
func ChangeFlags(more ...cli.Flag) []cli.Flag {
	return append(more, ConfirmFlag(), WaitFlag(), OverrideFlag("override the guards of the zone and the owners of records"))
}

// RecordFlags is ChangeFlags for commands that change records.
func RecordFlags(more ...cli.Flag) []cli.Flag { return ChangeFlags(append(more, OwnerFlag())...) }

// OfChange returns the options set by ChangeFlags, OwnerFlag and ExpiresFlag.
func OfChange(c *cli.Context) operator.ChangeOptions {
	var o operator.ChangeOptions
	if value, ok := c.Value(Force).(*forceValue); ok {
		o = value.options
	}
	o.Force = o.Force || c.Bool(Force)
	o.Confirm = c.Duration("confirm")
	o.Owner, _ = operator.ParseOwner(c.String("owner")) // the flags have checked their values
	o.Expires, _ = operator.ParseExpires(c.String("expires"))
	return o
}

func OwnerFlag() cli.Flag {
	return CheckedFlag("owner", "make the change as this `OWNER` of records; self: your token", operator.ParseOwner)
}

func ExpiresFlag() cli.Flag {
	return CheckedFlag("expires", "remove the records after `DURATION`, for example 24h or 7d", operator.ParseExpires)
}

// CheckedFlag returns a flag whose value parse must accept. Errors of parse start with the name.
func CheckedFlag[T any](name, usage string, parse func(string) (T, error)) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage, Action: func(c *cli.Context, text string) error {
		if _, err := parse(text); err != nil {
			return cmdline.Errorf(c, "--%v", err)
		}
		return nil
	}}
}

func ConfirmFlag() cli.Flag {
	return &cli.DurationFlag{
		Name: "confirm", DefaultText: "no undo", Usage: "undo the change unless it is confirmed within `DURATION`, for example 10m",
		Action: func(c *cli.Context, within time.Duration) error {
			if err := operator.CheckConfirm(within); err != nil { // 0s would make the change permanent
				return cmdline.Errorf(c, "--%v", err)
			}
			return nil
		},
	}
}

// maxWait is the maximum of --wait.
const maxWait = 10 * time.Minute

// WaitFlag returns the flag for command.WaitForSecondaries.
func WaitFlag() cli.Flag {
	return &cli.DurationFlag{
		Name:        "wait",
		DefaultText: "no wait",
		Usage:       "wait up to `DURATION` for all secondaries, for example 30s; status 1 if some are behind",
		Action: func(c *cli.Context, d time.Duration) error {
			if d <= 0 || d > maxWait {
				return cmdline.Errorf(c, "--wait: %v is not between 0 and %v; for example 30s", d, maxWait)
			}
			return nil
		},
	}
}
