package client

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// The routes of `eider sync`.
var (
	RouteDeclared = read[DeclaredState]("/declared", "list keys, views and access rules with the owners that declare them",
		parameter{"zone", "list the settings of this zone instead; repeatable"})
	RouteEditDeclared = action[DeclaredEdit, DeclaredResult](post, "/declared",
		"apply one part of a declared configuration, for `eider sync`; a repetition changes nothing",
		parameter{"force", "the hazards that the change accepts, separated by commas; 1: override the guards of zones"},
	).withMaxBody(maxDeclaredEdit).repeated(fixedRule(harmless))
)

// maxDeclaredEdit is the maximum size of a DeclaredEdit in bytes. It has room to compare all keys at once.
const maxDeclaredEdit = 16 << 20

// The kinds of declared objects.
const (
	KindKey  = "key"
	KindView = "view"
	KindRule = "rule"
)

// DeclaredState is the part of the cluster that `eider sync` compares with a file, apart from records.
type DeclaredState struct {
	MayEdit bool             `json:"may_edit"` // the caller may compare secrets, and apply a file
	Objects []DeclaredObject `json:"objects,omitempty"`
	Zones   []DeclaredZone   `json:"zones,omitempty"`
}

// DeclaredObject is a TSIG key, a view or an access rule.
type DeclaredObject struct {
	Kind  string         `json:"kind"`            // key, view or rule
	Name  string         `json:"name"`            // for a rule, its flags with sorted lists
	Owner record.OwnerID `json:"owner,omitempty"` // empty if no file declares it
	// Missing is set if a declared object was removed, or if a rule has lost zones or is dormant.
	Missing bool `json:"missing,omitempty"`

	Algorithm string             `json:"algorithm,omitempty"` // of a key
	View      *record.ClientView `json:"view,omitempty"`
	Key       string             `json:"key,omitempty"`    // that a rule requires
	Limits    bool               `json:"limits,omitempty"` // a rule has --own or --view, and so limits other rules
}

// DeclaredZone describes a zone that a file may declare.
type DeclaredZone struct {
	Zone       string            `json:"zone"`
	Exists     bool              `json:"exists,omitempty"`
	Restorable bool              `json:"restorable,omitempty"` // it was deleted, and can be undeleted
	Settings   map[string]string `json:"settings,omitempty"`   // those that are set
}

// DeclaredEdit is a step of `eider sync`. It has exactly one of the lists from CompareKeys to RemoveRules.
// Except for Zones, a list is applied in one change, together with the owner of its objects.
type DeclaredEdit struct {
	Owner record.OwnerID `json:"owner"`

	CompareKeys []Key               `json:"compare_keys,omitempty"` // changes nothing
	Keys        []Key               `json:"keys,omitempty"`
	Views       []record.ClientView `json:"views,omitempty"`
	Rules       []access.Rule       `json:"rules,omitempty"`
	Zones       []DeclaredZoneEdit  `json:"zones,omitempty"`

	// These have the names of DeclaredObject.
	RemoveKeys  []string `json:"remove_keys,omitempty"`
	RemoveViews []string `json:"remove_views,omitempty"`
	RemoveRules []string `json:"remove_rules,omitempty"`

	// PrivateSecondaries need no consent to the hazard exposure.
	PrivateSecondaries []PrivateSecondary `json:"private_secondaries,omitempty"`
}

// DeclaredZoneEdit changes settings of a zone. An empty value removes one.
type DeclaredZoneEdit struct {
	Zone     string            `json:"zone"`
	Create   bool              `json:"create,omitempty"` // create the zone with the settings; an existing one stays as it is
	Settings map[string]string `json:"settings,omitempty"`
}

// PrivateSecondary is a private zone and a secondary that a file declares together.
type PrivateSecondary struct {
	Zone      string         `json:"zone"`
	Secondary netip.AddrPort `json:"secondary"`
}

// DeclaredResult is the response to a DeclaredEdit.
type DeclaredResult struct {
	Keys []KeyComparison `json:"keys,omitempty"` // those of CompareKeys that differ from the cluster
}

// KeyComparison is what a sync would do to a key. It has either an action or a conflict.
type KeyComparison struct {
	Name     string `json:"name"`
	Action   string `json:"action,omitempty"` // add, change or adopt
	Conflict string `json:"conflict,omitempty"`
}
