// Package plan describes an import from another nameserver as plain values: zones, TSIG keys,
// access rules, and remarks about anything without an equivalent. The configuration readers build a
// Plan; package migrate shows and runs it.
//
// The package also contains the code that all readers share: bounded reading of configuration files
// (Files) and the conversion of address match lists to access rules (Rules). It must not depend on
// a particular server or contact a node.
//
// # An import never grants new access
//
// A reader calls New and passes every option to Plan.CheckOption, with a table of known options:
//
//	var zoneOptions = plan.OptionTable{
//		"acl":         plan.Supported,
//		"max-journal": plan.Unrestrictive("`eider zone set ZONE journal=...`"),
//		"geoip":       plan.Restrictive(access.Query, "`eider acl add`"),
//	}
//	...
//	z.Closed |= p.CheckOption(at, zoneOptions, name, "zone")
//
// CheckOption returns the operations to deny to all clients, and Plan.Add removes them from the
// access rules of the zone. An unknown option denies all operations if its name suggests access
// control. The reader adds the result for global options to Closed of every zone. If more than the
// name of an option matters, it calls Plan.CloseZones with its own message.
//
// An access list is a slice of Match. An element that cannot be converted is Match{Unknown: true},
// which never grants access, whether or not it is negated. Plan.SkipZone reports a zone that is not
// imported at all.
//
// # Signed zones
//
// A zone that the old server signs, primary or secondary, keeps its DNSSEC keys (Zone.Keys). If the
// keys cannot be read, the zone is skipped: without signatures it would be bogus while the parent
// zone has a DS record.
package plan

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// MaxZones is the maximum number of zones in a plan, ten times that of a large server.
const MaxZones = 1_000_000

// Location is a position in a file.
type Location struct {
	File string `json:"file"`
	Line int    `json:"line,omitempty"` // 1-based; 0 means the whole file
}

func (l Location) String() string {
	if l.Line == 0 {
		return l.File
	}
	return fmt.Sprintf("%s:%d", l.File, l.Line)
}

// Plan lists everything to import. It is not safe for concurrent use.
type Plan struct {
	Server  string // product name, such as "BIND"
	Zones   []Zone
	Keys    []Key
	Remarks []Remark
	Refused []record.Name    // TSIG keys that must not exist in the cluster, in lower case
	Listens []netip.AddrPort // listen addresses of the old server
	// Views defines the clients of the views in Zone.InViews.
	Views []record.ClientView
	// Merged are the views of the old server, if the plan is merged from several.
	Merged []*ClientView
	// Host has the known addresses of the old host, except for 127.0.0.1 and ::1. Only some readers set it.
	Host []netip.Addr

	// DefaultSOA is the SOA record of the zones that the old server would create, as a line of a template.
	// DefaultNotify is their setting notify. Each is empty if the old server has no such default.
	DefaultSOA, DefaultNotify string

	// AcceptsKerberos reports whether the old server accepts GSS-TSIG. Keytab is nil if it does not,
	// or if its keytab cannot be imported.
	AcceptsKerberos bool
	Keytab          *Keytab

	// Files has resolved the paths of the plan.
	Files Files

	ignore    []string            // see Options.Ignore
	zoneIndex map[record.Name]int // index in Zones, by apex in lower case
}

// New returns an empty plan for the named server.
func New(server string, o Options) *Plan {
	return &Plan{Server: server, Files: o.Files, ignore: o.Ignore}
}

// Zone is a zone to create. Zones may share Settings and Rules, so these must not be modified.
type Zone struct {
	At   Location
	Apex record.Name
	// File is the path of the zone file; Text returns the content in zone file format. A secondary
	// zone has neither and starts empty.
	File string
	Text func(context.Context) ([]byte, error)
	// Alternatives are other local files that may hold the zone. A server that has run for years
	// leaves some behind, and its configuration does not always show which one it serves.
	Alternatives []Version
	// FileTTL and LastTTL are the $TTL and the previous record's TTL, in seconds, that the old
	// server assumes at the start of File, or 0.
	FileTTL, LastTTL uint32
	// Include resolves the path in an $INCLUDE directive. If it is nil, paths are relative to the
	// including file.
	Include func(name string) string

	Settings    []string      // KEY=VALUE, as for `eider zone set`
	Rules       []access.Rule // their Zone field is empty
	Annotations []record.Op   // OpAnnotate ops: comments and disabled records
	// Closed is the set of operations denied to all clients, regardless of Rules, because the old
	// server restricts them in a way that access rules cannot express.
	Closed access.Operation
	// InViews are the versions of the zone in other views.
	InViews []InView
	// Versions are all versions from which the zone is merged, whether or not they differ.
	Versions []ClientViewVersion
	// Private means that no view of the zone serves the Internet. InViews then has all versions, and
	// an unsigned zone has only the default records that it needs to exist.
	Private bool
	// TransferSources describes the source addresses from which the old server transfers a secondary zone.
	// It only serves to compare the versions of views.
	TransferSources string
	// LostClients are the addresses that may get a version from the old server that is not imported. It is
	// nil if there is no such version.
	LostClients *netipx.IPSet
	// Unsigned removes the DNSSEC records from the content.
	Unsigned bool
	// Keys returns the keys with which the old server signs the zone; it is nil if the server does
	// not sign it. If it fails, the zone is skipped. shown is the RDATA of the zone's DNSKEY records:
	// Keys returns those of them that the files have, and ignores all other keys. If shown is empty, it
	// returns the keys that are published according to the files. The roles are those that the files
	// state. DNSSEC is the value of the dnssec setting, such as "on,nsec3"; empty means "on".
	Keys   func(shown [][]byte) ([]dnssec.Key, error)
	DNSSEC string
	// UpdateKeys replaces Keys if the old server signs only the updates of a zone that has signatures.
	// It may be nil.
	UpdateKeys func(shown [][]byte) ([]dnssec.Key, error)
	// Serial returns the serial of a secondary zone that the old server signs, or 0 if unknown. It
	// differs from the primary's serial, and downstream secondaries depend on it. Serial may be
	// nil.
	Serial func(context.Context) uint32

	// Converted names the records that the reader has converted to others, and that the old server
	// transfers unconverted. Such a zone cannot follow it.
	Converted string
	// Unpromotable is the reason why `eider zone promote` will refuse the zone, with the remedy.
	Unpromotable string
	// IsNative means that the BIND backend of PowerDNS has the zone with the type native.
	IsNative bool
	// ClientData is the value of record.ZoneClient, or nil.
	ClientData []byte
	// HasDatabase means that the old server can store ClientData and Annotations with the zone. No transfer has them.
	HasDatabase bool
}

// Version is a source of the content of a zone, like the fields of the same names in Zone.
type Version struct {
	File string
	Text func(context.Context) ([]byte, error)
}

// Secondary reports whether the zone is transferred from primaries.
func (z *Zone) Secondary() bool { return z.File == "" && z.Text == nil }

// Key is a TSIG key.
type Key struct {
	At        Location
	Name      record.Name // lower case
	Algorithm string      // "hmac-sha256"
	Secret    string      // base64; never displayed

	used bool // referenced by the configuration
}

// Remark describes something that is not imported or that behaves differently in Eider.
type Remark struct {
	At Location `json:"at"`
	// Code is the kind of the remark, and stays the same in later releases. docs/reference/imports.md lists the codes.
	Code    string `json:"code"`
	What    string `json:"what"`
	Instead string `json:"instead,omitempty"` // the closest equivalent, or a remedy; ZONES stands for Concerns
	// Lost means that a zone, key or permission is not imported, so the operator must act before
	// shutting down the old server.
	Lost bool `json:"lost,omitempty"`
	// Zone is the name of the skipped zone, if any.
	Zone string `json:"zone,omitempty"`

	// Concerns is the name of a zone in which clients notice the difference, and Operations lists the
	// operations in which they do, with commas. What names neither, so that zones can share a line of the report.
	Concerns   string `json:"concerns,omitempty"`
	Operations string `json:"operations,omitempty"`
}

// Difference adds a remark about a difference in behavior.
func (p *Plan) Difference(at Location, instead, what string, a ...any) {
	p.Remarks = append(p.Remarks, Remark{At: at, Code: "difference", What: fmt.Sprintf(what, a...), Instead: instead})
}

// NotImported adds a remark about something that is not imported.
func (p *Plan) NotImported(at Location, instead, what string, a ...any) {
	p.Remarks = append(p.Remarks, Remark{At: at, Code: "not_imported", What: fmt.Sprintf(what, a...), Instead: instead, Lost: true})
}

// SkipZone adds a remark about a zone that is not imported.
func (p *Plan) SkipZone(at Location, zone, instead, why string, a ...any) {
	what := "zone " + zone + ": " + fmt.Sprintf(why, a...)
	p.Remarks = append(p.Remarks, Remark{At: at, Code: "zone_skipped", Zone: zone, What: what, Instead: instead, Lost: true})
}

// ZoneRemark adds a remark about operations in a zone. Without a location, it gets that of the zone.
func (p *Plan) ZoneRemark(z *Zone, ops access.Operation, r Remark) {
	r.At = cmp.Or(r.At, z.At)
	r.Concerns = z.Apex.String()
	r.Operations = strings.Join(ops.Names(), ",")
	p.Remarks = append(p.Remarks, r)
}

// CloseUpdates removes the selected rules for updates from a zone, and adds a remark if there are any.
func (p *Plan) CloseUpdates(z *Zone, selects func(access.Rule) bool, instead, why string) {
	isClosed := func(r access.Rule) bool { return r.Allow == access.Update && selects(r) }
	if slices.ContainsFunc(z.Rules, isClosed) {
		z.Rules = slices.DeleteFunc(slices.Clone(z.Rules), isClosed)
		p.ZoneRemark(z, access.Update, Remark{Code: "updates_closed", What: why, Instead: instead, Lost: true})
	}
}

// Add adds a zone. For a duplicate, it only adds a remark.
func (p *Plan) Add(z Zone) error {
	if len(p.Zones) >= MaxZones {
		return fmt.Errorf("%s: more than %d zones; import them in several parts", z.At, MaxZones)
	}
	if p.zoneIndex == nil {
		p.zoneIndex = make(map[record.Name]int)
	}
	apex := z.Apex.Lower()
	if i, ok := p.zoneIndex[apex]; ok {
		p.NotImported(z.At, "", "duplicate zone %s; using the one at %s", z.Apex, p.Zones[i].At)
		return nil
	}
	if z.Closed != 0 {
		z.Rules = denyOperations(z.Rules, z.Closed)
	}
	p.zoneIndex[apex] = len(p.Zones)
	p.Zones = append(p.Zones, z)
	return nil
}

// AddKey adds a TSIG key and reports whether it is valid.
func (p *Plan) AddKey(at Location, name, algorithm, secret string) bool {
	apex, err := record.ParseName(name)
	if err == nil {
		algorithm, secret, err = canonicalKey(algorithm, secret)
	}
	if err != nil {
		p.NotImported(at, "`eider key add NAME --secret SECRET`", "key %q is skipped: %v", name, err)
		return false
	}
	apex = apex.Lower()
	if i := slices.IndexFunc(p.Keys, func(k Key) bool { return k.Name == apex }); i >= 0 {
		if k := p.Keys[i]; k.Secret != secret || k.Algorithm != algorithm {
			p.NotImported(at, "rename one of the keys, on the server and on its clients",
				"duplicate key %q with a different secret or algorithm; using the one at %s", name, k.At)
		}
		return true
	}
	p.Keys = append(p.Keys, Key{At: at, Name: apex, Algorithm: algorithm, Secret: secret})
	return true
}

// HasKey reports whether the plan contains the key, and marks it as used.
func (p *Plan) HasKey(name record.Name) bool {
	i := slices.IndexFunc(p.Keys, func(k Key) bool { return k.Name.Equal(name) })
	if i >= 0 {
		p.Keys[i].used = true
	}
	return i >= 0
}

// UseKey is like HasKey for a name in text form, which it returns in lower case.
func (p *Plan) UseKey(text string) (record.Name, bool) {
	name, err := record.ParseName(text)
	return name.Lower(), err == nil && p.HasKey(name)
}

// DropUnused removes the key unless HasKey has marked it as used.
func (p *Plan) DropUnused(name record.Name) (dropped bool) {
	n := len(p.Keys)
	p.Keys = slices.DeleteFunc(p.Keys, func(k Key) bool { return k.Name.Equal(name) && !k.used })
	return len(p.Keys) < n
}

// RefuseKey removes a key that grants no access, so that requests signed with it are refused.
func (p *Plan) RefuseKey(name record.Name) {
	p.Refused = append(p.Refused, name.Lower())
	p.Keys = slices.DeleteFunc(p.Keys, func(k Key) bool { return k.Name.Equal(name) })
}

// LocalZone reports whether apex is one of the zones that distributions configure for resolvers
// (RFC 6303, RFC 6761). Authoritative servers do not need them.
func LocalZone(apex record.Name) bool {
	switch apex.Lower() {
	case record.MustName("localhost."), record.MustName("127.in-addr.arpa."), record.MustName("0.in-addr.arpa."),
		record.MustName("255.in-addr.arpa."):
		return true
	}
	return false
}

// Options control how a configuration is read.
type Options struct {
	Files    Files
	View     string   // import only this view
	Unsigned bool     // import zones that the server signs without their signatures
	Ignore   []string // options that the user declares irrelevant to access control
	APIKey   string   // for the HTTP API of PowerDNS
	// ZonesOnly ignores access control in named.conf, as the BIND backend of PowerDNS does.
	ZonesOnly bool
	Networks  []netip.Prefix // networks of this host, for "localnets"
	Addresses []netip.Addr   // addresses that the old host has or may have, for "localhost"
}

// Source returns the origin of the zone's content, for messages.
func (z *Zone) Source() string {
	if z.File != "" {
		return z.File
	}
	return z.At.String()
}
