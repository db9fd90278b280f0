package option

import (
	"flag"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
)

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
	return v.options.SetForce(text)
}
