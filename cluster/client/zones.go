package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// ZoneInfo is an entry of `zone list`.
type ZoneInfo struct {
	Zone   string `json:"zone"`
	Serial uint32 `json:"serial"`

	Secondary bool `json:"secondary,omitempty"` // transferred from a primary
	Expired   bool `json:"expired,omitempty"`   // no primary was reachable for the expiration time, or ever: queries get SERVFAIL

	Account string `json:"account,omitempty"` // only in a list of zones
}

// Zones passes each zone to each, in canonical order. It returns the index at which they were read.
func (c *Client) Zones(ctx context.Context, each func(ZoneInfo) error) (index uint64, err error) {
	return v1Zones.call(ctx, c, nil, each)
}

// ZonesAfter is like Zones, but starts after a name in canonical order, which need not be a zone.
// It stops at the first error of each.
func (c *Client) ZonesAfter(ctx context.Context, after record.Name, each func(ZoneInfo) error) (index uint64, err error) {
	if after != "" && !after.Valid() {
		if after, err = zonefile.ParseName(string(after)); err != nil {
			return 0, err
		}
	}

	return v1Zones.call(ctx, c, url.Values{"after": {nameText(after)}}, each)
}

// ZoneFilter selects the zones that meet all of its conditions. An empty field is no condition.
type ZoneFilter struct {
	Role    ZoneRole
	Signing ZoneSigning
	Account string // exactly as it is stored
	Problem string // a code of `eider cluster health`; needs a leader
}

// ZoneRole selects zones by the source of their records.
type ZoneRole string

// The values of ZoneFilter.Role.
const (
	PrimaryZones   ZoneRole = "primary" // without catalogs
	SecondaryZones ZoneRole = "secondary"
)

// ZoneSigning selects zones by their signer.
type ZoneSigning string

// The values of ZoneFilter.Signing.
const (
	SignedZones           ZoneSigning = "signed" // by the cluster or by another server
	UnsignedZones         ZoneSigning = "unsigned"
	ExternallySignedZones ZoneSigning = "external" // only by another server
)

// FilterZones is like ZonesAfter, for the zones that pass a filter. after may be empty.
func (c *Client) FilterZones(ctx context.Context, f ZoneFilter, after record.Name, each func(ZoneInfo) error) (index uint64, err error) {
	switch {
	case f == ZoneFilter{} && after == "":
		return c.Zones(ctx, each)
	case f == ZoneFilter{}:
		return c.ZonesAfter(ctx, after, each)
	}

	q := url.Values{}
	conditions := map[string]string{"role": string(f.Role), "signing": string(f.Signing), "account": f.Account, "problem": f.Problem}
	for name, value := range conditions {
		if value != "" {
			q.Set(name, value)
		}
	}
	if after != "" {
		q.Set("after", nameText(after))
	}

	return v1Zones.call(ctx, c, q, func(z ZoneInfo) error {
		if f.Account != "" && z.Account != f.Account { // a script may delete the zones of this list
			return errors.New("this node cannot filter zones by account; upgrade it to release 1.7.0 or later")
		}
		return each(z)
	})
}

// ZoneDetail is the response of `zone show`.
type ZoneDetail struct {
	Zone     string                       `json:"zone"`
	Serial   uint32                       `json:"serial"`
	Index    uint64                       `json:"index"` // applied index of the data
	Account  string                       `json:"account,omitempty"`
	Settings []zoneconfig.ZoneSettingInfo `json:"settings"`
	Lacks    []string                     `json:"lacks,omitempty"`    // problems of the delegation (diagnose.DelegationProblems)
	Findings []diagnose.Finding           `json:"findings,omitempty"` // only from ZoneWithFindings; they include Lacks
	Notes    []string                     `json:"notes,omitempty"`

	CompleteSince time.Time `json:"history_complete_since,omitzero"` // only if the zone has dropped changes

	Secondary *secondary.Status `json:"secondary,omitempty"`
	Catalog   *catalog.Status   `json:"catalog,omitempty"` // of a catalog consumer
}

// Zone returns a zone with its settings.
func (c *Client) Zone(ctx context.Context, apex record.Name) (ZoneDetail, error) {
	return v1Zone.call(ctx, c, zoneQuery(apex), NoBody{})
}

// ZoneWithFindings is like Zone, and adds what is wrong with the zone. The node reads all its records.
func (c *Client) ZoneWithFindings(ctx context.Context, apex record.Name) (ZoneDetail, error) {
	query := zoneQuery(apex)
	query.Set("findings", "1")
	return v1Zone.call(ctx, c, query, NoBody{})
}

// GeneratedRecords returns which kinds of records of a zone the cluster generates.
func (c *Client) GeneratedRecords(ctx context.Context, apex record.Name) (generated draft.Generated, err error) {
	z, err := c.Zone(ctx, apex)
	if err != nil {
		return generated, err
	}

	classes := record.NewClassifier(reportedSettings{list: z.Settings}, apex)
	return draft.Generated{Digest: classes.Digest, Signatures: classes.Signed, Catalog: classes.Catalog, Reverse: classes.Reverse}, nil
}

// reportedSettings provides the settings that a node has reported for one zone to
// record.NewClassifier. The values that it compares are reported as they are stored.
type reportedSettings struct {
	record.Zones // nil: only the classes of single records depend on other zones

	list []zoneconfig.ZoneSettingInfo
}

func (r reportedSettings) ZoneSetting(_ record.Name, number record.ZoneSetting) []byte {
	for _, s := range r.list {
		if s.Set && s.HasNumber(number) {
			return []byte(s.Value)
		}
	}
	return nil
}

// GeneratedContent is like GeneratedRecords, and also identifies the generated PTR and DS records
// in current, the content of the zone.
func (c *Client) GeneratedContent(ctx context.Context, current *draft.Content) (draft.Generated, error) {
	generated, err := c.GeneratedRecords(ctx, current.Apex())
	if err != nil {
		return generated, err
	}

	// Only the types that the zone has and that can be generated need a request.
	types := map[record.Type]bool{}
	for set := range current.RRsets() {
		if set.Type == record.TypeDS || (set.Type == record.TypePTR && generated.Reverse) {
			types[set.Type] = true
		}
	}

	records := new(draft.RecordSet)
	generated.Records = records
	for t := range types {
		_, err := c.Records(ctx, Filter{Zone: current.Apex(), Type: t}, func(rec history.Record) error {
			if !rec.Generated {
				return nil
			}

			name, nameErr := record.ParseName(rec.Name)
			data, dataErr := zonefile.ParseRData(t, rec.RData)
			records.Add(name, t, data)
			return cmp.Or(nameErr, dataErr)
		})
		if err != nil {
			return generated, err
		}
	}
	return generated, nil
}

// Refresh makes the leader check the primaries of a secondary zone. If force is set, it transfers
// the whole zone.
func (c *Client) Refresh(ctx context.Context, apex record.Name, force bool) error {
	q := url.Values{"zone": {nameText(apex)}}
	if force {
		q.Set("force", "1")
	}
	_, err := v1Refresh.call(ctx, c, q, NoBody{})
	return err
}

// Dump writes the zone file of a zone to w.
func (c *Client) Dump(ctx context.Context, apex record.Name, w io.Writer) (index uint64, err error) {
	q := zoneQuery(apex)
	q.Set(MarksParam, MarksInLine)
	return c.copyBody(ctx, v1Dump, q, "zone "+nameText(apex), w)
}

// MarksParam is the parameter of a dump with which a client requests the marks in the lines of their
// records. Commands of releases up to 1.7.0 find them only above the RRset, and their nodes ignore it.
const MarksParam, MarksInLine = "marks", "line"

// DeletedZones passes each deleted zone that can be restored to each.
func (c *Client) DeletedZones(ctx context.Context, each func(history.DeletedZone) error) (index uint64, err error) {
	return v1Deleted.call(ctx, c, nil, each)
}

// nameText returns a name for a request. A constant like "example.org." compiles as a record.Name, but
// is not in wire format. Its String would be empty and select everything, so the node parses it as it is.
func nameText(name record.Name) string {
	if name != "" && !name.Valid() {
		return string(name)
	}
	return name.String()
}

func zoneQuery(apex record.Name) url.Values {
	q := url.Values{}
	if apex != "" {
		q.Set("zone", nameText(apex))
	}
	return q
}

// Filter selects records. Empty fields match all records.
type Filter struct {
	Zone  record.Name // only this zone
	Name  record.Name // only records of this name, in its closest zone
	Below bool        // with Name: include names below it in the zone
	Type  record.Type

	OwnerID record.OwnerID // only records that belong to this writer
}

func (f Filter) params() url.Values {
	q := url.Values{}
	if f.Zone != "" {
		q.Set("zone", nameText(f.Zone))
	}
	if f.Name != "" {
		q.Set("owner", nameText(f.Name))
	}
	if f.OwnerID != "" {
		q.Set("owned_by", string(f.OwnerID))
	}
	if f.Below {
		q.Set("below", "1")
	}
	if f.Type != 0 {
		q.Set("type", zonefile.TypeString(f.Type))
	}
	return q
}

// ParseFilter parses the parameters of a request for records.
func ParseFilter(q url.Values) (f Filter, err error) {
	if s := q.Get("zone"); s != "" {
		if f.Zone, err = zonefile.ParseName(s); err != nil {
			return f, fmt.Errorf("zone: %w", err)
		}
	}
	if s := q.Get("owner"); s != "" {
		if f.Name, err = zonefile.ParseName(s); err != nil {
			return f, fmt.Errorf("owner: %w", err)
		}
	}
	if s := q.Get("type"); s != "" {
		t, ok := zonefile.ParseType(s)
		if !ok {
			return f, fmt.Errorf("type: unknown type %q; for example \"AAAA\" or \"TYPE65280\"", phrase.Truncate(s))
		}
		f.Type = t
	}
	if s := q.Get("owned_by"); s != "" {
		if f.OwnerID, err = operator.ParseOwnerFilter(s); err != nil {
			return f, err
		}
	}
	f.Below = parameters.IsTrue(q.Get("below"))
	return f, nil
}

// Records passes each record that matches the filter to each.
func (c *Client) Records(ctx context.Context, f Filter, each func(history.Record) error) (index uint64, err error) {
	return v1Records.call(ctx, c, f.params(), each)
}

// ZonePropagation lists the nodes and secondaries of a zone with their serials.
type ZonePropagation struct {
	Zone        string                `json:"zone"`
	Serial      uint32                `json:"serial"`           // on this node
	Changed     time.Time             `json:"changed,omitzero"` // time of the last change; zero if the journal does not contain it
	Nodes       []NodeZoneStatus      `json:"nodes"`
	Secondaries []SecondaryZoneStatus `json:"secondaries"`
	Catalog     *CatalogCopies        `json:"catalog,omitempty"` // only for a catalog of the cluster

	Unproven []notify.UnprovenServer `json:"unproven,omitempty"` // name servers that do not count as secondaries
}

// NodeZoneStatus is the state of a zone on a cluster node.
type NodeZoneStatus struct {
	Node   string  `json:"node"`
	Has    bool    `json:"has"` // the node has the current version
	Serial *uint32 `json:"serial,omitempty"`
	// time of the current change, or of the first missing one; zero if the journal does not contain
	// it
	Since   time.Time `json:"since,omitzero"`
	Changes int       `json:"changes,omitempty"`
	Why     string    `json:"why,omitempty"` // reason why Has is false
}

// SecondaryZoneStatus is the state of a zone on a secondary.
type SecondaryZoneStatus struct {
	notify.SecondaryStatus
	Changes int `json:"changes,omitempty"` // number of missing changes; 0 if none, or if the journal does not contain its serial
}

// SecondaryStatus is the result of waiting for secondaries.
type SecondaryStatus struct {
	Arrived bool                     `json:"arrived"`           // all secondaries have the serial
	Lacking []notify.SecondaryStatus `json:"lacking,omitempty"` // secondaries that do not have it yet
	Error   string                   `json:"error,omitempty"`   // reason why the status is unknown

	NoSecondaries bool                     `json:"no_secondaries,omitempty"` // there was no server to wait for
	Unawaited     []notify.UnawaitedServer `json:"unawaited,omitempty"`      // name servers that get NOTIFY, but do not count
}

// LaggingPage is a page of the secondaries that lag behind.
type LaggingPage struct {
	Behind   []notify.SecondaryStatus `json:"behind"`
	Next     string                   `json:"next,omitempty"`
	Complete bool                     `json:"complete"` // the status of all other secondaries is known
}

// StateLine is a line of the response of RouteSyncState. Each zone is followed by its RRsets.
type StateLine struct {
	Zone  *ZoneHeader `json:"zone,omitempty"`
	RRset *WireRRset  `json:"rrset,omitempty"`

	Disabled *WireRRset `json:"disabled,omitempty"` // the disabled records of an RRset
	// Ignored has records that a file cannot add: the keys of a signed zone, and retired DS records.
	Ignored *WireRRset `json:"ignored,omitempty"`

	Target *PTRTarget `json:"target,omitempty"` // for each parameter target that is or was the name of a DHCP host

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

	KeepsGenerated bool `json:"keeps_generated,omitempty"` // always true; a response of /v1 never loses a member

	Updatable []UpdateScope `json:"updatable,omitempty"` // decides which records of a file are DHCP hosts
}

// UpdateScope is the part of a zone that a rule lets its clients update. It does not identify these clients.
type UpdateScope struct {
	View  string   `json:"view,omitempty"`
	Match string   `json:"match,omitempty"`
	Name  []byte   `json:"name,omitempty"` // in wire format
	Types []uint16 `json:"types,omitempty"`
}

// PTRTarget is a name whose PTR records are DHCP hosts.
type PTRTarget struct {
	Name    []byte `json:"name"`               // in wire format
	HasLeft bool   `json:"has_left,omitempty"` // only the history has the host
}

// WireRRset is an RRset with its name and data in wire format.
type WireRRset struct {
	Name       []byte   `json:"name"`
	Type       uint16   `json:"type"`
	TTL        uint32   `json:"ttl"`
	Data       [][]byte `json:"data,omitempty"`
	Sigs       [][]byte `json:"sigs,omitempty"`
	Ownerships []byte   `json:"claims,omitempty"` // record.Ownerships

	Generated [][]byte `json:"generated,omitempty"` // the part of Data that has record.ClassGenerated
	Static    [][]byte `json:"static,omitempty"`    // the VIEW records that cannot be hosts, since no rule for updates covers them
	Hosts     [][]byte `json:"hosts,omitempty"`     // the part of Data that belongs to DHCP hosts, whatever a file contains
}
