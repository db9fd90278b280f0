package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

// ChangeOptions modify how a change is applied. They are set by command flags, words after BEGIN or
// HTTP parameters.
type ChangeOptions struct {
	Force   bool          // override guards and owners; not available to tokens
	Confirm time.Duration // revert the change unless it is confirmed within this time; 0: no confirmation needed
	Zone    record.Name   // zone to change, even for names in a child zone; empty: the closest zone to each name

	Owner   record.OwnerID // owner of the added records, whose records the change may remove (ParseOwner); empty: none
	Expires time.Duration  // lease of the added records, in whole seconds; 0: none

	ForceOnly record.Override // with Force: override only owners or only guards; 0: both
}

// Overrides returns the protections that the options override.
func (o ChangeOptions) Overrides() record.Override {
	if !o.Force {
		return 0
	}
	return cmp.Or(o.ForceOnly, record.OverrideAll)
}

// OverrideName returns the value of the option force for only owners or only guards, and otherwise "".
func OverrideName(kind record.Override) string {
	return map[record.Override]string{record.OverrideOwners: "owner", record.OverrideGuards: "guard"}[kind]
}

// SetForce parses the value of the option force.
func (o *ChangeOptions) SetForce(text string) error {
	o.Force = true
	o.ForceOnly = 0
	switch value := strings.ToLower(text); {
	case parameters.IsFalse(value):
		o.Force = false
	case value == "owner":
		o.ForceOnly = record.OverrideOwners
	case value == "guard":
		o.ForceOnly = record.OverrideGuards
	case value == "", parameters.IsTrue(value), value == "owner,guard", value == "guard,owner":
		// Both are overridden.
	default:
		o.Force = false
		return fmt.Errorf("%s: invalid value %q; use owner, guard, 1 for both, or the hazard that a refusal names",
			forceKey, phrase.Truncate(text))
	}
	return nil
}

// AddForce is SetForce for an option that may be repeated: force=owner and force=guard add up. It skips
// the names of hazards, which override nothing; see [ParseHazards].
func (o *ChangeOptions) AddForce(text string) error {
	names := slices.DeleteFunc(strings.Split(text, ","), isHazard)
	if len(names) == 0 {
		return nil
	}
	text = strings.Join(names, ",")

	earlier := o.Overrides()
	err := o.SetForce(text)
	if earlier != 0 && earlier != o.Overrides() {
		o.ForceOnly = 0
	}
	return err
}

// Ops returns the marker ops (record.OpKind.Marker) for the options.
func (o ChangeOptions) Ops() (ops []record.Op) {
	if o.Force {
		ops = append(ops, o.Overrides().Op())
	}
	if o.Confirm != 0 {
		ops = append(ops, record.Confirm(o.Confirm))
	}
	if w := (record.Writer{ID: o.Owner, Lease: uint32(o.Expires / time.Second)}); w != (record.Writer{}) {
		ops = append(ops, w.Op())
	}
	return ops
}

// Names of the options in lines and requests.
const (
	forceKey   = "force"
	confirmKey = "confirm"
	zoneKey    = "zone"
	ownerKey   = "owner"
	expiresKey = "expires"
)

// parseConfirm parses the confirmation time.
func parseConfirm(text string) (time.Duration, error) {
	d, err := usertext.ParseDuration(text)
	if err != nil {
		return 0, invalidConfirm(text)
	}
	return d, CheckConfirm(d)
}

// CheckConfirm returns an error if the confirmation time is out of range.
func CheckConfirm(d time.Duration) error {
	if d < time.Second || d > record.MaxConfirmTime {
		return invalidConfirm(d.String())
	}
	return nil
}

func invalidConfirm(text string) error {
	return fmt.Errorf("%s: invalid time %q; it must be from 1s to %.0fh, for example 10m",
		confirmKey, phrase.Truncate(text), record.MaxConfirmTime.Hours())
}

// Words returns the options as they follow BEGIN in the line protocol, such as "force confirm=10m0s".
func (o ChangeOptions) Words() string {
	var words []string
	if o.Force {
		words = append(words, strings.TrimSuffix(forceKey+"="+OverrideName(o.ForceOnly), "="))
	}
	if o.Confirm != 0 {
		words = append(words, confirmKey+"="+o.Confirm.String())
	}
	if o.Zone != "" {
		words = append(words, zoneKey+"="+o.Zone.String())
	}
	if o.Owner != "" {
		words = append(words, ownerKey+"="+string(o.Owner))
	}
	if o.Expires != 0 {
		words = append(words, expiresKey+"="+o.Expires.String())
	}
	return strings.Join(words, " ")
}

// ParseOptionWords is the inverse of Words.
func ParseOptionWords(text string) (o ChangeOptions, err error) {
	for word := range strings.FieldsSeq(text) {
		key, value, hasValue := strings.Cut(word, "=")
		switch {
		case word[0] == '#', word[0] == ';': // a comment
			return o, nil
		case strings.EqualFold(word, forceKey), strings.EqualFold(word, forceKey+"=owner"), strings.EqualFold(word, forceKey+"=guard"):
			if err := o.AddForce(value); err != nil {
				return o, err
			}
		case hasValue && strings.EqualFold(key, confirmKey):
			if o.Confirm, err = parseConfirm(value); err != nil {
				return o, err
			}
		case hasValue && strings.EqualFold(key, zoneKey):
			if o.Zone, err = zonefile.ParseName(value); err != nil {
				return o, fmt.Errorf("%s: %w", zoneKey, err)
			}
		case hasValue && strings.EqualFold(key, ownerKey):
			if o.Owner, err = ParseOwner(value); err != nil {
				return o, err
			}
		case hasValue && strings.EqualFold(key, expiresKey):
			if o.Expires, err = ParseExpires(value); err != nil {
				return o, err
			}
		default:
			return o, fmt.Errorf("the options of BEGIN are %s, %s=10m, %s=NAME, %s=24h and %s=example.com, not %q",
				forceKey, confirmKey, ownerKey, expiresKey, zoneKey, phrase.Truncate(word))
		}
	}
	return o, nil
}

// SetParams adds the options, except Zone, to the parameters of a request.
func (o ChangeOptions) SetParams(q url.Values) {
	if o.Force {
		q.Set(forceKey, cmp.Or(OverrideName(o.ForceOnly), "1"))
	}
	if o.Confirm != 0 {
		q.Set(confirmKey, o.Confirm.String())
	}
	if o.Owner != "" {
		q.Set(ownerKey, string(o.Owner))
	}
	if o.Expires != 0 {
		q.Set(expiresKey, o.Expires.String())
	}
}

// ParseChangeOptions is the inverse of SetParams. It stops at the first invalid parameter.
func ParseChangeOptions(q url.Values) (o ChangeOptions, err error) {
	for _, text := range q[forceKey] {
		if err := o.AddForce(text); err != nil {
			return o, err
		}
	}
	if q.Has(confirmKey) {
		o.Confirm, err = parseConfirm(q.Get(confirmKey))
	}
	if q.Has(ownerKey) && err == nil {
		o.Owner, err = ParseOwner(q.Get(ownerKey))
	}
	if q.Has(expiresKey) && err == nil {
		o.Expires, err = ParseExpires(q.Get(expiresKey))
	}
	return o, err
}

// WithoutForce returns the options for the first attempt of a change (WrapProposer).
func (o ChangeOptions) WithoutForce() ChangeOptions {
	o.Force = false
	o.ForceOnly = 0
	return o
}

// AddTo appends the marker ops of the options to a change. It does not write to the array of c.Ops,
// which copies of the change may share.
func (o ChangeOptions) AddTo(c *record.Change) {
	if ops := o.Ops(); len(ops) > 0 {
		c.Ops = append(c.Ops[:len(c.Ops):len(c.Ops)], ops...)
	}
}

// WrapProposer returns a Proposer that adds the options to changes. Intermediate steps of a load
// are not visible and get no options. Force is added only after a guard or an owner has refused a
// change, so that clusters without them accept it, too.
func (o ChangeOptions) WrapProposer(p Proposer) Proposer {
	if o == (ChangeOptions{}) {
		return p
	}
	return &optionsProposer{p, o}
}

// optionsProposer is the Proposer that WrapProposer returns.
type optionsProposer struct {
	Proposer
	options ChangeOptions
}

// Propose proposes the changes with all options except Force. With Force, it then proposes each
// change again that a guard or an owner has refused, so such a change is applied after the others.
// It does not modify changes.
func (p *optionsProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if options := p.options.WithoutForce(); len(options.Ops()) > 0 {
		changes = slices.Clone(changes)
		for i := range changes {
			switch {
			case changes[i].Independent && options.Confirm != 0:
				return nil, errors.New("confirmation is not supported for so many new zones at once; load fewer at a time")
			case changes[i].Independent:
				return nil, errors.New("an owner is not supported for so many new zones at once; load fewer at a time")
			case hasVisibleEffect(&changes[i]):
				options.AddTo(&changes[i])
			}
		}
	}

	results, err := p.Proposer.Propose(ctx, changes)
	for i := 0; i < len(results) && p.options.Force; i++ {
		if results[i].Status != record.Refused || results[i].Cause != record.CauseGuard {
			continue
		}

		retry := changes[i]
		retry.ID = NextRequestID(retry.ID) // a repetition of the whole call must find this result, too
		ChangeOptions{Force: true, ForceOnly: p.options.ForceOnly}.AddTo(&retry)
		retried, err := p.Proposer.Propose(ctx, []record.Change{retry})
		if err != nil {
			return results[:i], err
		}
		results[i] = retried[0]
	}
	return results, err
}

// hasVisibleEffect reports whether a change is visible to clients, unlike the intermediate steps of
// a load.
func hasVisibleEffect(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return !op.Kind.IsLoad() || op.Kind == record.OpLoadCommit
	})
}

// MaxUserReason is the maximum length in bytes of the reason that a user gives for a change.
const MaxUserReason = 1000

// UserReason returns the text of a client as the history stores it: one line of valid UTF-8, with at
// most MaxUserReason bytes.
func UserReason(text string) string {
	return record.Shorten(strings.Map(controlToSpace, text), MaxUserReason)
}

func controlToSpace(r rune) rune {
	if unicode.IsControl(r) {
		return ' '
	}
	return r
}
