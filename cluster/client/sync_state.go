package client

import (
	"github.com/eider-dns/eider/store/record"
)

// StateLine is a line of the response of RouteSyncState. Each zone is followed by its RRsets.
type StateLine struct {
	Zone  *ZoneHeader `json:"zone,omitempty"`
	RRset *WireRRset  `json:"rrset,omitempty"`

	Disabled *WireRRset `json:"disabled,omitempty"` // the disabled records of an RRset

	End    bool           `json:"end,omitempty"`    // set in the last line, so that clients detect truncation
	Caller record.OwnerID `json:"caller,omitempty"` // in the last line: the identity of the caller as an owner
}

// ZoneHeader describes a zone.
type ZoneHeader struct {
	Name      string `json:"name"`
	Exists    bool   `json:"exists"`
	Serial    uint32 `json:"serial,omitempty"`
	Secondary bool   `json:"secondary,omitempty"`
	Signed    bool   `json:"signed,omitempty"` // the cluster generates its DNSSEC records
	Digest    bool   `json:"digest,omitempty"` // the cluster generates its ZONEMD record

	KeepsGenerated bool `json:"keeps_generated,omitempty"` // the cluster has record.KeepGeneratedLevel
}

// WireRRset is an RRset with its name and data in wire format.
type WireRRset struct {
	Name   []byte   `json:"name"`
	Type   uint16   `json:"type"`
	TTL    uint32   `json:"ttl"`
	Data   [][]byte `json:"data,omitempty"`
	Sigs   [][]byte `json:"sigs,omitempty"`
	Claims []byte   `json:"claims,omitempty"` // record.Claims

	Generated [][]byte `json:"generated,omitempty"` // the part of Data that has record.ClassGenerated
}
