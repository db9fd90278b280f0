package record

import (
	"encoding/json"
	"slices"
)

// Class determines who changes a record. Each record has exactly one.
type Class uint8

// The classes of records.
const (
	ClassUnowned   Class = iota // changed by any writer with access
	ClassOwned                  // changed by its owner, or with an override
	ClassGenerated              // changed by the cluster; it follows its source
)

// ZoneSettings provides zones with their settings. Views of the store implement it.
type ZoneSettings interface {
	Zones
	ZoneSetting(apex Name, n ZoneSetting) []byte
}

// Classifier determines the classes of the records of one zone. With only Apex set, it describes a
// zone in which the cluster generates nothing.
type Classifier struct {
	Apex    Name
	Signed  bool // the cluster signs the zone
	Digest  bool // the cluster generates its ZONEMD record
	Catalog bool // the cluster produces this catalog
	Reverse bool // the cluster maintains its PTR records

	// IsSignedElsewhere reports that the zone has the signatures of another signer, so that the cluster
	// cannot change its DS records.
	IsSignedElsewhere bool

	// HasAddressSource reports whether a name has a POOL or an ALIAS; nil: no name has one.
	HasAddressSource func(name Name) bool

	children ZoneSettings // provides the keys of child zones; nil: the cluster maintains no DS records
}

// NewClassifier returns the Classifier of a zone, which is valid as long as zones is. The caller
// sets IsSignedElsewhere and HasAddressSource.
func NewClassifier(zones ZoneSettings, apex Name) Classifier {
	has := func(n ZoneSetting) bool { return zones.ZoneSetting(apex, n) != nil }
	c := Classifier{Apex: apex, Signed: has(ZoneDNSSEC), Digest: has(ZoneZONEMD)}
	if !has(ZoneSecondary) {
		c.Catalog = string(zones.ZoneSetting(apex, ZoneCatalog)) == CatalogProducer
		c.Reverse = string(zones.ZoneSetting(apex, ZoneReverse)) == ReverseAuto
		c.children = zones
	}
	return c
}

// ClassOf returns the class of the record of type t with the data and the owner of ownership. The
// record need not exist. Signatures have the type RRSIG.
func (c *Classifier) ClassOf(name Name, t Type, ownership Ownership) Class {
	switch {
	case c.GeneratesRRset(name, t):
		return ClassGenerated
	case t == TypePTR && c.Reverse && ownership.Owner == OwnerReverse:
		return ClassGenerated
	case t == TypeDS && c.maintainsDS(name, ownership.RData):
		return ClassGenerated
	case ownership.Owner != "":
		return ClassOwned
	}
	return ClassUnowned
}

// GeneratesRRset reports whether every record of an RRset has ClassGenerated, whatever its data and
// owner. Other RRsets of the types PTR and DS may contain single generated records.
func (c *Classifier) GeneratesRRset(name Name, t Type) bool {
	switch {
	case c.Signed && MadeBySigning(t, name.Equal(c.Apex)):
		return true
	case c.Digest && t == TypeZONEMD && name.Equal(c.Apex):
		return true
	case c.isCatalogContent(name):
		return true
	}
	return t.IsGenerated() && c.HasAddressSource != nil && c.HasAddressSource(name)
}

// isCatalogContent reports whether a name describes the version or a member of a catalog that the
// cluster produces (RFC 9432).
func (c *Classifier) isCatalogContent(name Name) bool {
	return c.Catalog && (name.In(c.Apex.Below("zones")) || name.In(c.Apex.Below("version")))
}

// maintainsDS reports whether a DS record belongs to a key with which the cluster signs a child
// zone, unless the user manages the DS records of that zone (ZoneParent).
func (c *Classifier) maintainsDS(child Name, ds []byte) bool {
	if !c.managesDSOf(child) || c.children.ZoneSetting(child, ZoneDNSSEC) == nil {
		return false
	}

	for n := ZoneKey; n < ZoneKey+MaxZoneKeys; n++ {
		dnskey, private, ok := SplitZoneKey(c.children.ZoneSetting(child, n))
		if ok && len(private) > 0 && IsDSOf(child, ds, dnskey) {
			return true
		}
	}
	return false
}

// managesDSOf reports whether a name is that of a child zone whose DS records are left to the cluster.
func (c *Classifier) managesDSOf(child Name) bool {
	if c.children == nil || c.IsSignedElsewhere || child.Equal(c.Apex) {
		return false
	}
	if setting := c.children.ZoneSetting(child, ZoneParent); setting != nil && string(setting) != "auto" {
		return false
	}

	parent, ok := c.children.ZoneOf(child.Parent())
	return ok && parent.Apex.Equal(c.Apex)
}

// RetiredDS returns the DS records that the cluster has generated for former keys of a child zone.
// They follow their source, so no file brings them back. published is the DNSKEY rdata of the child.
func (c *Classifier) RetiredDS(child Name, published [][]byte) [][]byte {
	if !c.managesDSOf(child) {
		return nil
	}

	var state struct { // see signer.State
		GeneratedDS [][]byte `json:"generated_ds"`
	}
	if json.Unmarshal(c.children.ZoneSetting(child, ZoneSigning), &state) != nil {
		return nil
	}
	return slices.DeleteFunc(state.GeneratedDS, func(ds []byte) bool { return IsDSOf(child, ds, published...) })
}

// ReplacesAutomaticPTR reports whether a record of type t that a user writes replaces the automatic
// PTR record of its name.
func (t Type) ReplacesAutomaticPTR() bool { return t == TypePTR || t == TypeCNAME }

// SurvivesReplacement reports whether a generated record of type t stays if the content of its zone
// is replaced. has reports whether the new content has a type at the name of the record. The result
// is false for records that are generated again from the new content. It does not apply to the
// content of a catalog, which always stays.
func SurvivesReplacement(t Type, has func(Type) bool) bool {
	switch t {
	case TypeDS:
		return has(TypeNS)
	case TypePTR:
		return !has(TypePTR) && !has(TypeCNAME)
	}
	return !t.IsGenerated() && !MadeBySigning(t, true)
}
