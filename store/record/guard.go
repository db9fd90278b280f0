package record

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// GuardWindow is the period over which Guard.Removals counts removed RRsets.
const GuardWindow = time.Hour

// MaxGuard is the maximum number of required RRsets in a Guard, and of types in each of them.
const MaxGuard = 32

// Guard holds the conditions that a zone enforces for all changes. It is the value of ZoneGuard.
type Guard struct {
	Keeps    []RequiredRRset // no change may remove or hide them
	Removals int             // removing this percentage of RRsets, or more, within GuardWindow is refused; 0: no limit
	By       string          // the author of the guard, set by the state machine
}

// RequiredRRset is the condition that a name always has an RRset of one of the given types.
type RequiredRRset struct {
	Text  string // as written by the user: "www A|AAAA"
	Name  Name   // relative to the apex, followed by the root label
	Types []Type
}

// Under returns the absolute name in the zone apex, or "" if it would be too long.
func (r *RequiredRRset) Under(apex Name) Name {
	if out := r.Name[:len(r.Name)-1] + apex; out.Valid() {
		return out
	}
	return ""
}

// String returns the guard in the syntax that users write.
func (g *Guard) String() string {
	list := make([]string, 0, len(g.Keeps)+1)
	for i := range g.Keeps {
		list = append(list, g.Keeps[i].Text)
	}
	if g.Removals > 0 {
		list = append(list, g.RemovalsText())
	}
	return strings.Join(list, ", ")
}

// RemovalsText returns the text of the removal limit.
func (g *Guard) RemovalsText() string { return fmt.Sprintf("removals<%d%%", g.Removals) }

type guardJSON struct {
	Keeps    []keepJSON `json:"keeps,omitempty"`
	Removals int        `json:"removals,omitempty"`
	By       string     `json:"by,omitempty"`
}

type keepJSON struct {
	Text  string `json:"text"`
	Name  string `json:"name"`
	Types []Type `json:"types"`
}

// Encode is the inverse of DecodeGuard.
func (g *Guard) Encode() []byte {
	out := guardJSON{Removals: g.Removals, By: g.By}
	for _, r := range g.Keeps {
		out.Keeps = append(out.Keeps, keepJSON{r.Text, r.Name.String(), r.Types})
	}
	b, _ := json.Marshal(out) // cannot fail
	return b
}

// DecodeGuard decodes the value of ZoneGuard.
func DecodeGuard(value []byte) (g Guard, err error) {
	var in guardJSON
	if err := json.Unmarshal(value, &in); err != nil {
		return g, NewReason(ReasonGuardJSON, err)
	}

	switch {
	case len(in.Keeps) == 0 && in.Removals == 0:
		return g, NewReason(ReasonGuardEmpty)
	case len(in.Keeps) > MaxGuard:
		return g, NewReason(ReasonGuardCount, MaxGuard)
	case in.Removals < 0 || in.Removals > 100:
		return g, NewReason(ReasonGuardPercent, in.Removals)
	case !validAuthor(in.By):
		return g, NewReason(ReasonGuardBy)
	}

	g.Removals = in.Removals
	g.By = in.By
	for _, k := range in.Keeps {
		name, err := ParseName(k.Name)
		if err != nil {
			return g, err
		}
		if !validAuthor(k.Text) {
			return g, NewReason(ReasonGuardText, k.Text)
		}
		if len(k.Types) == 0 || len(k.Types) > MaxGuard {
			return g, NewReason(ReasonGuardTypes, k.Text, len(k.Types), MaxGuard)
		}
		g.Keeps = append(g.Keeps, RequiredRRset{Text: k.Text, Name: name, Types: k.Types})
	}
	return g, nil
}

// Marked reports whether c has a marker of the given kind.
func (c *Change) Marked(kind OpKind) bool { return c.marker(kind) != nil }

// marker returns the last marker of the given kind, or nil.
func (c *Change) marker(kind OpKind) *Op {
	for i := len(c.Ops) - 1; i >= 0 && c.Ops[i].Kind.Marker(); i-- {
		if c.Ops[i].Kind == kind {
			return &c.Ops[i]
		}
	}
	return nil
}

// OverrideAllOp returns the marker that overrides guards and owners.
func OverrideAllOp() Op { return Op{Kind: OpOverride, Name: Root} }

// Override is a set of the protections that a change overrides.
type Override uint8

// The protections. Overriding only one of them requires feature level 7.
const (
	OverrideOwners Override = 1 << iota
	OverrideGuards

	OverrideAll = OverrideOwners | OverrideGuards
)

// Op returns the marker that overrides these protections.
func (o Override) Op() Op {
	op := OverrideAllOp()
	if o != OverrideAll {
		op.TTL = uint32(o)
	}
	return op
}

// isPartialOverride reports whether o is a marker that overrides only owners or only guards.
func (o *Op) isPartialOverride() bool {
	return o.Kind == OpOverride && (o.TTL == uint32(OverrideOwners) || o.TTL == uint32(OverrideGuards))
}

// Overrides returns the protections that c overrides.
func (c *Change) Overrides() Override {
	op := c.marker(OpOverride)
	if op == nil {
		return 0
	}
	return op.Override()
}
