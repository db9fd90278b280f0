package option

import (
	"errors"
	"flag"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
)

// Force is the name of the flag that overrides owners and guards, and accepts hazards.
const Force = "force"

// OverrideFlag returns the flag --force of a change, which can also name what it overrides or accepts.
// Context.Bool reports whether it overrides both owners and guards. It accepts a hazard only by name.
func OverrideFlag(usage string) cli.Flag {
	return newForceFlag(usage+"; --force=NAME: only owner, guard, or the hazard that a refusal names", overridesAll)
}

// ConsentFlag returns the flag --force of a change that overrides nothing. It needs the name of a hazard.
func ConsentFlag() cli.Flag {
	return newForceFlag("as --force=HAZARD: accept the harm that a refusal names", needsName)
}

// NamedConsentFlag is like [ConsentFlag], but without a name it is valid, and accepts nothing.
func NamedConsentFlag(usage string) cli.Flag { return newForceFlag(usage, acceptsNothing) }

// ExposureFlag is like [ConsentFlag], but without a name it accepts the hazard exposure.
func ExposureFlag(usage string) cli.Flag {
	return newForceFlag(usage+"; --force=HAZARD: accept the harm that a refusal names", acceptsExposure)
}

// AcceptedHazards returns the hazards that the flag --force accepts.
func AcceptedHazards(c *cli.Context) []operator.Hazard {
	value, _ := c.Value(Force).(*forceValue)
	if value == nil {
		return nil
	}
	return value.hazards
}

// IsForceFlag reports whether a flag is --force, of any kind. It avoids Flag.Names, whose regular
// expression would slow down each start.
func IsForceFlag(f cli.Flag) bool {
	if plain, ok := f.(*cli.BoolFlag); ok {
		return plain.Name == Force
	}
	_, ok := f.(forceFlag)
	return ok
}

// bareForce is the meaning of --force without a name.
type bareForce int

const (
	overridesAll bareForce = iota
	acceptsExposure
	acceptsNothing
	needsName
)

// forceFlag is a Boolean flag that also takes names.
type forceFlag struct {
	*cli.BoolFlag
	bare bareForce
}

func newForceFlag(usage string, bare bareForce) cli.Flag {
	return forceFlag{&cli.BoolFlag{DisableDefaultText: true, Name: Force, Usage: usage}, bare}
}

func (f forceFlag) Apply(set *flag.FlagSet) error {
	set.Var(&forceValue{bare: f.bare}, f.Name, f.Usage)
	return nil
}

// forceValue is the value of a forceFlag.
type forceValue struct {
	bare    bareForce
	options operator.ChangeOptions
	hazards []operator.Hazard
}

func (v *forceValue) IsBoolFlag() bool { return true }

func (v *forceValue) Get() any { return v }

func (v *forceValue) String() string {
	return strconv.FormatBool(v.options.Force && v.options.ForceOnly == 0)
}

func (v *forceValue) Set(text string) error {
	named := operator.ParseHazards(text)
	v.hazards = append(v.hazards, named...)

	isBare, err := strconv.ParseBool(text)
	isBool := err == nil
	switch {
	case v.bare == overridesAll && isBool:
		return v.options.AddForce(strconv.FormatBool(isBare))
	case v.bare == overridesAll:
		return v.options.AddForce(text)
	case isBool && (!isBare || v.bare == acceptsNothing), len(named) == strings.Count(text, ",")+1:
		return nil
	case isBool && v.bare == acceptsExposure:
		v.hazards = append(v.hazards, operator.Exposure)
		return nil
	}
	return errors.New("name the hazard of the refusal, as in --force=exposure or --force=secondary")
}
