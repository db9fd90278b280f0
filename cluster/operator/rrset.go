package operator

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// RRset is an RRset in the Eider API, in the format that /changes accepts.
type RRset struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     uint32   `json:"ttl"` // in seconds
	Records []string `json:"records"`

	Comments   []Comment   `json:"comments,omitempty"` // only in lists
	Answered   []string    `json:"answered,omitempty"` // only in lists, for POOL and ALIAS: the generated addresses
	Ownerships []Ownership `json:"claims,omitempty"`   // only in lists: the records that have an owner or a lease

	RRsetDetails
}

// RRsetDetails is the part of an RRset that lists contain only on request.
type RRsetDetails struct {
	Version  string   `json:"version,omitempty"` // for a precondition on all that the RRset shows
	Disabled []string `json:"disabled,omitempty"`
	ReadOnly bool     `json:"read_only,omitempty"` // for role rules: no access rule lets the caller change it

	// The forms with Unicode, if they differ.
	ReadableName     string   `json:"readable_name,omitempty"`
	ReadableRecords  []string `json:"readable_records,omitempty"`
	ReadableDisabled []string `json:"readable_disabled,omitempty"`
}

// Comment is a comment of an RRset in the Eider API. The PowerDNS API shows the same comments.
type Comment struct {
	Text string    `json:"text"`
	By   string    `json:"by,omitempty"`
	Time time.Time `json:"time,omitzero"`
}

// Ownership is the owner and the lease of a record.
type Ownership struct {
	Record  string         `json:"record"` // as in RRset.Records
	OwnerID record.OwnerID `json:"owned_by,omitempty"`
	Expires time.Time      `json:"expires,omitzero"` // end of the lease
}

// StoredRRset is an RRset with its attributes.
type StoredRRset struct {
	record.RRset
	record.Attributes
}

// ZoneOfRRset returns the zone with that apex, or if apex is empty, the zone that contains an RRset.
func ZoneOfRRset(view store.Reader, apex, owner record.Name, t record.Type) (zone record.Zone) {
	var ok bool
	if apex != "" {
		zone, ok = record.ZoneAt(view, apex)
	} else {
		zone, ok = record.ZoneFor(view, owner, t)
	}
	if !ok {
		return record.Zone{}
	}
	return zone
}

// ReadRRset returns an RRset of a zone as users see it: without the addresses that a POOL or an
// ALIAS generates.
func ReadRRset(view store.Reader, zone record.Zone, owner record.Name, t record.Type) StoredRRset {
	if zone.Apex == "" {
		return StoredRRset{Name: owner, Type: t}
	}
	set := draft.RRsetIn(view, zone.ID, owner, t)
	if t.Address() && len(set.Data) > 0 && HasAddressSource(view, zone, owner) {
		set.Data = nil
		set.TTL = 0
	}
	return WithAttributes(view, zone.Apex, set)
}

// HasAddressSource reports whether a name has a POOL or an ALIAS for all clients.
func HasAddressSource(view store.Reader, zone record.Zone, owner record.Name) bool {
	return len(draft.RRsetIn(view, zone.ID, owner, record.TypePool).Data)+
		len(draft.RRsetIn(view, zone.ID, owner, record.TypeAlias).Data) > 0
}

// WithAttributes returns an RRset of a zone with its attributes.
func WithAttributes(view store.Reader, apex record.Name, set record.RRset) StoredRRset {
	ownerships := view.OwnershipsOf(apex, set.Name, set.Type)
	comments := view.AnnotationOf(apex, set.Name, set.Type)
	return StoredRRset{set, record.Attributes{Ownerships: ownerships, Annotation: comments}}
}

// noVersion is the version of an RRset without records and comments.
const noVersion = "none"

// Digest returns the record.RRsetDigest of s.
func (s *StoredRRset) Digest() []byte {
	return record.RRsetDigest(s.Type, s.TTL, s.Data, &s.Attributes)
}

// Version returns a text that changes whenever s is edited.
func (s *StoredRRset) Version() string {
	if len(s.Data)+len(s.Annotation.Disabled)+len(s.Annotation.UserComments()) == 0 {
		return noVersion
	}
	return hex.EncodeToString(s.Digest())
}

// maxJSONTime is the last time that JSON can represent, at the end of the year 9999.
const maxJSONTime = 253402300799

// Format returns s as text, without its details.
func (s *StoredRRset) Format() RRset {
	out := RRset{Name: s.Name.String(), Type: zonefile.TypeString(s.Type), TTL: s.TTL, Ownerships: s.formatOwnerships(s.Data)}
	out.Records = s.formatRecords(s.Data, zonefile.FormatRData)
	for _, c := range s.Annotation.UserComments() {
		comment := Comment{Text: c.Text, By: c.Account}
		if c.Time > 0 && c.Time <= maxJSONTime {
			comment.Time = time.Unix(int64(c.Time), 0).UTC()
		}
		out.Comments = append(out.Comments, comment)
	}
	return out
}

// FormatWithDetails is Format with RRsetDetails.
func (s *StoredRRset) FormatWithDetails() RRset {
	out := s.Format()
	disabled := record.WithoutRDataFold(s.Type, s.Annotation.Disabled, s.Data) // releases kept a record there when it was added again
	out.Version = s.Version()
	out.Disabled = s.formatRecords(disabled, zonefile.FormatRData)
	out.Ownerships = append(out.Ownerships, s.formatOwnerships(disabled)...)
	if len(s.Data) == 0 {
		out.TTL = s.Annotation.TTL
	}

	if readable := zonefile.ReadableName(s.Name); readable != out.Name {
		out.ReadableName = readable
	}
	if readable := s.formatRecords(s.Data, zonefile.ReadableRData); !slices.Equal(readable, out.Records) {
		out.ReadableRecords = readable
	}
	if readable := s.formatRecords(disabled, zonefile.ReadableRData); !slices.Equal(readable, out.Disabled) {
		out.ReadableDisabled = readable
	}
	return out
}

func (s *StoredRRset) formatRecords(records [][]byte, format func(record.Type, []byte) string) []string {
	texts := make([]string, len(records))
	for i, data := range records {
		texts[i] = format(s.Type, data)
	}
	return texts
}

func (s *StoredRRset) formatOwnerships(records [][]byte) (out []Ownership) {
	for _, data := range records {
		if at, found := s.Ownerships.Search(s.Type, data); found {
			out = append(out, Ownership{zonefile.FormatRData(s.Type, data), s.Ownerships[at].Owner, LeaseEnd(s.Ownerships[at])})
		}
	}
	return out
}
