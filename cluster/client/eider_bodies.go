package client

import (
	"github.com/eider-dns/eider/cluster/operator"
)

// SearchPage is a page of matches in all zones, zone by zone in canonical order.
type SearchPage struct {
	RRsets []ZoneRRset `json:"rrsets"`
	Next   string      `json:"next,omitempty"`
}

// ZoneRRset is an RRset with its zone.
type ZoneRRset struct {
	Zone      string `json:"zone"`
	Secondary bool   `json:"secondary,omitempty"` // the zone can only be changed at its primaries
	operator.RRset
}

// StateOverride sets the state of an address, whatever its health checks find.
type StateOverride struct {
	State string `json:"state"`         // up, down or drained
	For   string `json:"for,omitempty"` // for example 10m; empty: until it is changed
}

// RoleChange is the request to change the role of a user.
type RoleChange struct {
	Role string `json:"role"` // admin, read or rules
}

// CertificateSelection is the request to revoke operator certificates.
type CertificateSelection struct {
	Operator string `json:"operator"`
	Serial   string `json:"serial"` // hexadecimal; empty: all certificates of the operator
}
