package record

import "encoding/json"

// CatalogProducer is the value of ZoneCatalog for a catalog that the cluster produces (RFC 9432).
const CatalogProducer = "producer"

// CatalogConsumer is the value of ZoneCatalog for a secondary catalog whose member zones the
// cluster creates.
const CatalogConsumer = "consumer"

// MaxGroup is the maximum length of a group name in bytes: one character-string.
const MaxGroup = 255

// Member is the value of ZoneMember: the catalog that lists a zone, its group, and its member label
// (ID), which the state machine generates.
type Member struct {
	Catalog Name
	Group   string
	ID      string
	From    Name // the catalog that the zone is moving from; empty if it is not moving
	Step    Move // the current step of the move
}

// Move is a step in moving a zone from one catalog to another (RFC 9432 section 4.3.1).
type Move int

// The steps in order. MoveDone and MoveRelisted are only proposed, never stored: they end the move.
const (
	MoveAnnounced Move = iota + 1 // the old catalog lists the zone and announces the new catalog (coo)
	MoveListed                    // both catalogs list it
	MoveDropped                   // only the new catalog lists it
	MoveDone
	MoveRelisted // done with a new label, for consumers without support for coo
)

type memberJSON struct {
	Catalog string `json:"catalog"`
	Group   string `json:"group,omitempty"`
	ID      string `json:"id,omitempty"`
	From    string `json:"from,omitempty"`
	Step    Move   `json:"step,omitempty"`
}

// Encode is the inverse of DecodeMember.
func (m Member) Encode() []byte {
	j := memberJSON{Catalog: m.Catalog.String(), Group: m.Group, ID: m.ID, Step: m.Step}
	if m.From != "" {
		j.From = m.From.String()
	}
	b, _ := json.Marshal(j) // cannot fail
	return b
}

// DecodeMember decodes the value of ZoneMember.
func DecodeMember(value []byte) (m Member, err error) {
	var j memberJSON
	if err := json.Unmarshal(value, &j); err != nil {
		return m, NewReason(ReasonMemberJSON, err)
	}

	if m.Catalog, err = ParseName(j.Catalog); err != nil {
		return m, err
	}
	m.Catalog = m.Catalog.Lower()
	m.Group = j.Group
	m.ID = j.ID
	if j.From != "" {
		if m.From, err = ParseName(j.From); err != nil {
			return m, err
		}
		m.From = m.From.Lower()
		m.Step = j.Step
	}

	switch {
	case len(m.Group) > MaxGroup:
		return m, NewReason(ReasonGroupLong, MaxGroup)
	case len(m.ID) > MaxLabel:
		return m, NewReason(ReasonMemberLabel, MaxLabel)
	}
	return m, nil
}

// MaxOriginID is the maximum length of Origin.ID in bytes: a label with all bytes escaped.
const MaxOriginID = 4 * MaxLabel

// Origin is the value of ZoneOrigin: the consumed catalog that lists a zone, its member label (ID)
// in presentation format, and its group.
type Origin struct {
	Catalog Name
	ID      string
	Group   string
}

// Encode is the inverse of DecodeOrigin.
func (o Origin) Encode() []byte {
	b, _ := json.Marshal(memberJSON{Catalog: o.Catalog.String(), Group: o.Group, ID: o.ID}) // cannot fail
	return b
}

// DecodeOrigin decodes the value of ZoneOrigin.
func DecodeOrigin(value []byte) (o Origin, err error) {
	var j memberJSON
	if err := json.Unmarshal(value, &j); err != nil {
		return o, NewReason(ReasonOriginJSON, err)
	}

	if o.Catalog, err = ParseName(j.Catalog); err != nil {
		return o, err
	}
	o.Catalog = o.Catalog.Lower()
	o.ID = j.ID
	o.Group = j.Group

	switch {
	case o.ID == "" || len(o.ID) > MaxOriginID:
		return o, NewReason(ReasonOriginLabel, MaxOriginID)
	case len(o.Group) > MaxGroup:
		return o, NewReason(ReasonGroupLong, MaxGroup)
	}
	return o, nil
}

// Below returns n with the labels prepended, or "" if that would be too long.
func (n Name) Below(labels ...string) Name {
	var b []byte
	for _, l := range labels {
		b = append(append(b, byte(len(l))), l...)
	}
	out := Name(b) + n
	if !out.Valid() {
		return ""
	}
	return out
}
