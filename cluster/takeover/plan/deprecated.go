package plan

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"go4.org/netipx"
)

// Both is the former name of MatchBoth.
//
// Deprecated: Use MatchBoth.
func Both(a []Match, b []Match) []Match { return MatchBoth(a, b) }

// None is the former name of MatchNone.
//
// Deprecated: Use MatchNone.
func None() Match { return MatchNone() }

// Everywhere is the former name of AllAddresses.
//
// Deprecated: Use AllAddresses.
var Everywhere = AllAddresses

// LetsIn is the former name of MayAllowKey.
//
// Deprecated: Use MayAllowKey.
func LetsIn(list []Match, key record.Name) bool { return MayAllowKey(list, key) }

// Limit is the former name of RestrictRule.
//
// Deprecated: Use RestrictRule.
func Limit(rule access.Rule, list []Match) []access.Rule { return RestrictRule(rule, list) }

// ByKey is the former name of KeysThatExtendAccess.
//
// Deprecated: Use KeysThatExtendAccess.
func ByKey(list []Match) []record.Name { return KeysThatExtendAccess(list) }

// Reach is the former name of UnsignedClients.
//
// Deprecated: Use UnsignedClients.
func Reach(list []Match) *netipx.IPSet { return UnsignedClients(list) }

// AllBut is the former name of ExceptAddresses.
//
// Deprecated: Use ExceptAddresses.
func AllBut(prefixes []netip.Prefix) string { return ExceptAddresses(prefixes) }

// Place is the former name of Location.
//
// Deprecated: Use Location.
type Place = Location

// Places is the former name of Regions.
//
// Deprecated: Use Regions.
type Places = Regions

// Unwanted is the former name of RefusedKeyRemark.
//
// Deprecated: Use RefusedKeyRemark.
func Unwanted(key record.Name) Remark { return RefusedKeyRemark(key) }

// Words is the former name of OptionTable.
//
// Deprecated: Use OptionTable.
type Words = OptionTable

// Word is the former name of OptionEffect.
//
// Deprecated: Use OptionEffect.
type Word = OptionEffect

// Read is the former name of Supported.
//
// Deprecated: Use Supported.
var Read = Supported

// Harmless is the former name of Unrestrictive.
//
// Deprecated: Use Unrestrictive.
func Harmless(instead string) Word { return Unrestrictive(instead) }

// Closes is the former name of Restrictive.
//
// Deprecated: Use Restrictive.
func Closes(ops access.Operation, instead string) Word { return Restrictive(ops, instead) }

// Nobody is the former name of DenyQueries.
//
// Deprecated: Use DenyQueries.
func Nobody() access.Rule { return DenyQueries() }
