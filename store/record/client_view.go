package record

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
)

// A client may belong to a view, in which a name may have other records than its default ones. Each
// such record is written as the rdata of a VIEW record, a type that is never sent (Type.Local). The
// state machine converts them to RRsets, so that queries need no further work.

const (
	// MaxViews is the maximum number of views.
	MaxViews = 32
	// MaxViewName is the maximum length of a view name in bytes.
	MaxViewName = 32
	// MaxNameViews is the maximum number of views in which one name has records.
	MaxNameViews = 16
	// MaxViewPrefixes is the maximum number of prefixes in a view, which must fit in one setting.
	MaxViewPrefixes = 64
)

// ClientView defines the clients of a view. It is the value of a setting from SettingView on.
type ClientView struct {
	Name     string         `json:"name"`
	Prefixes []netip.Prefix `json:"prefixes,omitempty"` // source addresses; the longest prefix of all views wins

	// Clients that match no prefix are located by the GeoIP database. A country takes precedence
	// over its continent.
	Countries  []string `json:"countries,omitempty"`  // two capital letters each (ISO 3166-1)
	Continents []string `json:"continents,omitempty"` // AF, AN, AS, EU, NA, OC, SA

	// Keys are ViewKey values as text. For a signed query, they take precedence over its address.
	// They need ViewKeysLevel.
	Keys []string `json:"keys,omitempty"`
}

// Continents lists all continent codes.
var Continents = []string{"AF", "AN", "AS", "EU", "NA", "OC", "SA"}

// The prefixes of locations in commands: country=DE continent=EU.
const (
	CountryWord   = "country="
	ContinentWord = "continent="
)

// Locations returns the countries and continents of the view, with their prefixes.
func (v *ClientView) Locations() (words []string) {
	for _, s := range v.Countries {
		words = append(words, CountryWord+s)
	}
	for _, s := range v.Continents {
		words = append(words, ContinentWord+s)
	}
	return words
}

// HasLocations reports whether the view selects clients by country or continent.
func (v *ClientView) HasLocations() bool { return len(v.Countries)+len(v.Continents) > 0 }

// ViewKeys returns the valid entries of Keys.
func (v *ClientView) ViewKeys() (keys []ViewKey) {
	for _, text := range v.Keys {
		if k, err := ParseViewKey(text); err == nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// NamesKey reports whether a TSIG key selects the view from any address. name is in lower case.
func (v *ClientView) NamesKey(name Name) bool {
	return slices.ContainsFunc(v.ViewKeys(), func(k ViewKey) bool { return k.Name == name })
}

// Clients returns the prefixes, locations and keys of the view, as `eider view set` takes them.
func (v *ClientView) Clients() (words []string) {
	for _, p := range v.Prefixes {
		words = append(words, p.String())
	}
	words = append(words, v.Locations()...)
	for _, key := range v.Keys {
		words = append(words, KeyWord+key)
	}
	return words
}

// FitsInSetting reports whether the view can be stored.
func (v *ClientView) FitsInSetting() bool {
	value, err := json.Marshal(v)
	return err == nil && len(value) <= MaxSetting
}

// DecodeClientView decodes the value of a setting, ignoring unknown fields of newer releases. ok is
// false if the value is invalid.
func DecodeClientView(value []byte) (v ClientView, ok bool) {
	err := json.Unmarshal(value, &v)
	return v, err == nil && ValidViewName(v.Name)
}

// ValidViewName reports whether s consists of lower-case letters, digits, - and _, and starts and
// ends with a letter or digit.
func ValidViewName(s string) bool {
	if len(s) == 0 || len(s) > MaxViewName || strings.ContainsAny(s[:1]+s[len(s)-1:], "-_") {
		return false
	}

	for _, c := range []byte(s) {
		isAlphanumeric := (c >= 'a' && c <= 'z') || isDigit(c)
		if !isAlphanumeric && c != '-' && c != '_' {
			return false
		}
	}
	return true
}

// InView is the rdata of a VIEW record: one record for the clients of a view.
type InView struct {
	View  string
	Type  Type // 0: Nothing
	TTL   uint32
	RData []byte
}

// Nothing is the type of an InView without data that hides the default records of the name from the
// view.
const Nothing Type = 0

// AllInView is the type of an InView without data that selects all records of its view for removal.
const AllInView = TypeANY

// NothingText is the presentation format of Nothing.
const NothingText = "NOTHING"

const inViewHeader = 2 + 4 // type and TTL, after the length-prefixed view name

// AppendBinary appends the rdata of the VIEW record.
func (v *InView) AppendBinary(dst []byte) []byte {
	dst = append(append(dst, byte(len(v.View))), v.View...)
	dst = binary.BigEndian.AppendUint16(dst, uint16(v.Type))
	dst = binary.BigEndian.AppendUint32(dst, v.TTL)
	return append(dst, v.RData...)
}

// RDataOf returns the rdata of the VIEW record in a new slice.
func (v *InView) RDataOf() []byte {
	return v.AppendBinary(make([]byte, 0, 1+len(v.View)+inViewHeader+len(v.RData)))
}

// SplitInView is the inverse of AppendBinary. v.RData shares memory with rdata. ok is false if
// rdata is too short.
func SplitInView(rdata []byte) (v InView, ok bool) {
	if len(rdata) == 0 || len(rdata) < 1+int(rdata[0])+inViewHeader {
		return v, false
	}
	n := 1 + int(rdata[0])
	v.View = string(rdata[1:n])
	v.Type = Type(binary.BigEndian.Uint16(rdata[n:]))
	v.TTL = binary.BigEndian.Uint32(rdata[n+2:])
	v.RData = rdata[n+inViewHeader:]
	return v, true
}

// Same reports whether both records have the same view and type.
func (v *InView) Same(other *InView) bool { return v.View == other.View && v.Type == other.Type }

// checkInView verifies the rdata of a VIEW record.
func checkInView(rdata []byte) error {
	v, ok := SplitInView(rdata)
	switch {
	case !ok || !ValidViewName(v.View):
		return NewReason(ReasonViewRData)
	case v.TTL > MaxTTL:
		return NewReason(ReasonViewTTL, v.TTL, MaxTTL)
	case (v.Type == Nothing || v.Type == AllInView) && len(v.RData) > 0:
		return NewReason(ReasonViewNothing, NothingText)
	case v.Type == Nothing || v.Type == AllInView:
		return nil
	}

	if err := CheckViewType(v.Type); err != nil {
		return NewReason(ReasonBadRData, err)
	}
	if len(v.RData) == 0 { // selects all records of the type for removal
		return nil
	}
	return CheckRData(v.Type, v.RData)
}

// CheckViewType returns an error if records of type t cannot differ between views.
func CheckViewType(t Type) error {
	switch {
	case t == TypeSOA:
		return NewReason(ReasonViewSOA)
	case t.Meta() && !t.IsAddressSource(), t.IsSignerOutput(), t.IsKey(), t == TypeRRSIG, t == TypeDS:
		return NewReason(ReasonViewType, t)
	}
	return nil
}

// MergeInViews adds VIEW records to the existing ones of a name. A record replaces an equal one,
// and sets the TTL of its view and type, unless keepTTL is set and such records exist. With
// replace, the existing records of the added views and types are removed first. A record without
// data only sets the TTL, or adds nothing with replace.
func MergeInViews(existing, added [][]byte, replace, keepTTL bool) [][]byte {
	out := slices.Clone(existing)
	seenGroups := map[string]bool{}
	for _, rdata := range added {
		v, ok := SplitInView(rdata)
		if !ok {
			continue
		}
		group := viewGroup(rdata[:len(rdata)-len(v.RData)-ttlSize])

		// The TTL is read first, since replace may remove the records that have it.
		if i := slices.IndexFunc(out, group.contains); i >= 0 && keepTTL {
			v.TTL = binary.BigEndian.Uint32(group.ttlOf(out[i]))
		}

		// Only the first record of a group replaces it. Later ones would remove those just added.
		if replace && !seenGroups[string(group)] {
			out = slices.DeleteFunc(out, group.contains)
		}
		seenGroups[string(group)] = true

		isRecord := len(v.RData) > 0 || v.Type == Nothing
		if !isRecord {
			group.setTTL(out, v.TTL)
			continue
		}

		out = slices.DeleteFunc(out, func(other []byte) bool {
			return group.contains(other) && EqualRData(v.Type, group.rdataOf(other), v.RData)
		})
		group.setTTL(out, v.TTL)
		out = append(out, v.RDataOf())
	}
	return SortRData(TypeView, out)
}

// viewGroup identifies the VIEW records with one view and type, which form an RRset in that view. It
// is the common beginning of their rdata, up to the TTL.
type viewGroup []byte

// ttlSize is the size of an encoded TTL in bytes.
const ttlSize = 4

func (g viewGroup) contains(viewRecord []byte) bool { return bytes.HasPrefix(viewRecord, g) }

func (g viewGroup) ttlOf(viewRecord []byte) []byte { return viewRecord[len(g):][:ttlSize] }

func (g viewGroup) rdataOf(viewRecord []byte) []byte { return viewRecord[len(g)+ttlSize:] }

// setTTL replaces the records of the group in a list by copies with this TTL.
func (g viewGroup) setTTL(viewRecords [][]byte, ttl uint32) {
	for i := range viewRecords {
		if g.contains(viewRecords[i]) {
			viewRecords[i] = slices.Clone(viewRecords[i])
			binary.BigEndian.PutUint32(g.ttlOf(viewRecords[i]), ttl)
		}
	}
}

// WithoutInViews removes VIEW records from the existing ones of a name, ignoring TTLs. A record
// without data removes all records of its view and type, or of its view if the type is AllInView.
func WithoutInViews(existing, removed [][]byte) [][]byte {
	out := slices.Clone(existing)
	for _, rdata := range removed {
		if removal, ok := SplitInView(rdata); ok {
			out = slices.DeleteFunc(out, removal.selects)
		}
	}
	return out
}

// selects reports whether the removal of v applies to a VIEW record.
func (v *InView) selects(viewRecord []byte) bool {
	other, _ := SplitInView(viewRecord)
	switch {
	case other.View != v.View:
		return false
	case v.Type == AllInView:
		return true
	case other.Type != v.Type:
		return false
	}
	return len(v.RData) == 0 || EqualRData(v.Type, other.RData, v.RData)
}

// HiddenAtApex is HiddenInView for the apex. A zone needs name servers, so only NS records of the view
// replace them.
func HiddenAtApex(viewSets []TypeSet, t Type) bool {
	if t == TypeNS {
		return slices.ContainsFunc(viewSets, func(s TypeSet) bool { return s.Type == TypeNS })
	}
	return HiddenInView(viewSets, t)
}

// HiddenInView reports whether the RRsets of a view at a name hide the default records of type t.
func HiddenInView(viewSets []TypeSet, t Type) bool {
	if sameInAllViews(t) {
		return false
	}
	for _, s := range viewSets {
		if hides(s.Type, t) || (t == TypeCNAME && s.Set.Count() > 0) {
			return true
		}
	}
	return false
}

// sameInAllViews reports whether no view can hide records of type t.
func sameInAllViews(t Type) bool { return t == TypeNSEC || t == TypeNSEC3 || t == TypeSOA }

// hides reports whether an RRset of a view, even an empty one, hides the default RRset of type t.
func hides(viewType, t Type) bool {
	return viewType == t || viewType == Nothing || viewType == TypeCNAME
}
