package option

import (
	"flag"
	"strconv"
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
	o, _ := c.Value("force").(operator.ChangeOptions) // set by OverrideFlag
	o.Force = o.Force || c.Bool("force")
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

// OverrideFlag returns the flag --force of a change, which can also name what it overrides. Context.Bool
// reports whether it overrides everything.
func OverrideFlag(usage string) cli.Flag {
	usage += "; --force=owner, --force=guard: only those"
	return boolOrNameFlag{&cli.BoolFlag{DisableDefaultText: true, Name: "force", Usage: usage}}
}

// boolOrNameFlag is a Boolean flag with further values.
type boolOrNameFlag struct{ *cli.BoolFlag }

func (f boolOrNameFlag) Apply(set *flag.FlagSet) error {
	set.Var(new(overrideValue), f.Name, f.Usage)
	return nil
}

// overrideValue is the value of a boolOrNameFlag.
type overrideValue struct{ options operator.ChangeOptions }

func (v *overrideValue) IsBoolFlag() bool { return true }

func (v *overrideValue) Get() any { return v.options }

func (v *overrideValue) String() string {
	return strconv.FormatBool(v.options.Force && v.options.ForceOnly == 0)
}

func (v *overrideValue) Set(text string) error {
	if b, err := strconv.ParseBool(text); err == nil {
		text = strconv.FormatBool(b)
	}
	return v.options.AddForce(text)
}
