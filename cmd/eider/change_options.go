package main

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
)

// changeFlags adds the flags for the options of a zone change. Commands with a broader --force
// define it themselves and use confirmFlag and waitFlag.
func changeFlags(more ...cli.Flag) []cli.Flag {
	return append(more, confirmFlag(), waitFlag(), overrideFlag("override the guards of the zone and the owners of records"))
}

// recordFlags is changeFlags for commands that change records.
func recordFlags(more ...cli.Flag) []cli.Flag { return changeFlags(append(more, ownerFlag())...) }

// changeOptions returns the options set by changeFlags, ownerFlag and expiresFlag.
func changeOptions(c *cli.Context) operator.ChangeOptions {
	o, _ := c.Value("force").(operator.ChangeOptions) // set by overrideFlag
	o.Force, o.Confirm = o.Force || c.Bool("force"), c.Duration("confirm")
	o.Owner, _ = operator.ParseOwner(c.String("owner")) // the flags have checked their values
	o.Expires, _ = operator.ParseExpires(c.String("expires"))
	return o
}

func ownerFlag() cli.Flag {
	return checkedFlag("owner", "make the change as the owner `NAME` of records; self: your token", operator.ParseOwner)
}

func expiresFlag() cli.Flag {
	return checkedFlag("expires", "remove the records after `DURATION`, for example 24h or 7d", operator.ParseExpires)
}

// checkedFlag returns a flag whose value parse must accept. Errors of parse start with the name.
func checkedFlag[T any](name, usage string, parse func(string) (T, error)) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage, Action: func(c *cli.Context, text string) error {
		if _, err := parse(text); err != nil {
			return usageErrorf(c, "--%v", err)
		}
		return nil
	}}
}

func confirmFlag() cli.Flag {
	return &cli.DurationFlag{
		Name: "confirm", DefaultText: "no undo", Usage: "undo the change unless it is confirmed within `DURATION`, for example 10m",
		Action: func(c *cli.Context, within time.Duration) error {
			if err := operator.CheckConfirm(within); err != nil { // 0s would make the change permanent
				return usageErrorf(c, "--%v", err)
			}
			return nil
		},
	}
}
