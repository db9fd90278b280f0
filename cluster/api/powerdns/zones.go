package powerdns

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file shows a zone as an object of PowerDNS, and has the parts of a write request that concern
// the kind and the content; zone_write.go has the handlers for those requests.
//
// Most members are derived from the zone's settings when they are read, so that they also reflect
// changes through other interfaces. For example, the kind is Slave if the zone has primaries and is no
// catalog. What has no counterpart in Eider, such as the account, is kept in apiClientData.

// zoneInfo is a zone in the list format of PowerDNS. PowerDNS-Admin requires all members.
type zoneInfo struct {
	ID             string   `json:"id"`
	Name           string   `json:"name"`
	URL            string   `json:"url"`
	Kind           string   `json:"kind"` // Native, Master, Slave, Producer or Consumer
	Serial         uint32   `json:"serial"`
	NotifiedSerial uint32   `json:"notified_serial"`
	EditedSerial   uint32   `json:"edited_serial"`
	LastCheck      int64    `json:"last_check"` // Unix time in seconds; only for secondary zones
	DNSSEC         bool     `json:"dnssec"`
	Account        string   `json:"account"`
	Masters        []string `json:"masters"`
	Catalog        string   `json:"catalog"`
}

// zoneFull is a zone with all settings and RRsets.
type zoneFull struct {
	zoneInfo
	Type          string   `json:"type"`
	SOAEdit       string   `json:"soa_edit"`
	SOAEditAPI    string   `json:"soa_edit_api"`
	APIRectify    bool     `json:"api_rectify"`
	NSEC3Param    string   `json:"nsec3param"`
	NSEC3Narrow   bool     `json:"nsec3narrow"`
	Presigned     bool     `json:"presigned"`
	PrimaryKeys   []string `json:"master_tsig_key_ids"`
	SecondaryKeys []string `json:"slave_tsig_key_ids"`
	RRsets        []rrset  `json:"rrsets,omitempty"`
}

// apiClientData is stored with a zone for API clients and has no effect on Eider
// (record.ZoneClient).
type apiClientData struct {
	Kind         string              `json:"kind,omitempty"`
	Account      string              `json:"account,omitempty"`
	SOAEditAPI   *string             `json:"soa_edit_api,omitempty"` // as sent by the client, if the serial policy has another name
	SOAEdit      string              `json:"soa_edit,omitempty"`
	APIRectify   bool                `json:"api_rectify,omitempty"`
	Metadata     map[string][]string `json:"metadata,omitempty"` // by kind
	Variants     map[string]variant  `json:"variants,omitempty"` // by view
	DefaultViews []string            `json:"plain,omitempty"`    // views to which the zone was added without a variant; has no effect
}

// apiClientDataOf returns the data of a zone, which is empty if none is stored.
func apiClientDataOf(state store.Reader, apex record.Name) (data apiClientData) {
	_ = json.Unmarshal(state.ZoneSetting(apex, record.ZoneClient), &data) // saveChange has encoded it
	return data
}

// zonesURL is the path of zones in responses.
const zonesURL = "/api/v1/servers/localhost/zones/"

// newZoneInfo returns the summary of a zone, as far as the caller may read it.
func newZoneInfo(state store.Reader, z record.Zone) zoneInfo {
	data := apiClientDataOf(state, z.Apex)
	info := zoneInfo{
		ID: formatZoneID(z.Apex), Name: formatName(z.Apex), Kind: data.Kind, Account: data.Account,
		Serial: z.Serial, NotifiedSerial: z.Serial, EditedSerial: z.Serial, DNSSEC: isSigned(state, z.Apex), Masters: []string{},
	}
	info.URL = zonesURL + info.ID

	// The role of a secondary zone overrides the stored kind, and that of a catalog overrides both.
	if info.Kind == "" {
		info.Kind = "Native"
	}
	if state.ZoneSetting(z.Apex, record.ZoneSecondary) != nil {
		info.Kind = "Slave"
		for _, p := range primariesOf(state, z.Apex) {
			info.Masters = append(info.Masters, addressText(p.Addr))
		}
	}
	if kind := catalogKinds[string(state.ZoneSetting(z.Apex, record.ZoneCatalog))]; kind != "" {
		info.Kind = kind
	}

	if value := state.ZoneSetting(z.Apex, record.ZoneMember); value != nil {
		if m, err := record.DecodeMember(value); err == nil && endpoint.IsZoneVisible(state, m.Catalog) {
			info.Catalog = m.Catalog.String()
		}
	}

	info.restrict(state, z.Apex)
	return info
}

// restrict removes the members that a token with narrow rules may not read.
func (info *zoneInfo) restrict(state store.Reader, apex record.Name) {
	if endpoint.IsNarrow(state, apex) {
		info.Masters = []string{}
		info.Account = ""
	}
}

// primariesOf returns the primaries of a secondary zone, or nil for other zones.
func primariesOf(state store.Reader, apex record.Name) []secondary.Primary {
	value := state.ZoneSetting(apex, record.ZoneSecondary)
	if value == nil {
		return nil
	}
	list, _ := secondary.DecodePrimaries(value) // cannot be decoded if it was written by a newer release
	return list
}

// primaryKeyIDs returns the IDs of the TSIG keys for transfers from the primaries.
func primaryKeyIDs(state store.Reader, apex record.Name) []string {
	out := []string{}
	for _, p := range primariesOf(state, apex) {
		if id := p.Key.String(); p.Key != "" && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// getZones lists all zones and the variants that clients have created, or only the one that the
// parameter zone names.
func getZones(c *endpoint.Call, state store.Reader) error {
	out := endpoint.JSONArray{Call: c}
	if text := c.R.URL.Query().Get("zone"); text != "" {
		apex, viewName, err := endpoint.ParseVariantID(text)
		if err != nil {
			return err
		}
		if z, ok := record.ZoneAt(state, apex); ok && (viewName == "" || hasVariant(state, z, viewName)) {
			out.Add(variantInfo(state, z, viewName))
		}
		return out.Finish("")
	}

	for z := range state.Zones() {
		if !out.Add(newZoneInfo(state, z)) {
			return nil
		}
		for _, viewName := range createdVariants(state, z) {
			if !out.Add(variantInfo(state, z, viewName)) {
				return nil
			}
		}
	}
	return out.Finish("")
}

func getZone(c *endpoint.Call, state store.Reader, z record.Zone) error {
	c.W.Header().Set("ETag", endpoint.ETag(z.Serial))
	return writeZone(c, http.StatusOK, state, z)
}

// writeZone responds with a zone. It streams the RRsets, so the memory it needs does not depend on
// the size of the zone. VIEW records are only included if the type is requested: some clients fail
// on unknown types or delete such records.
func writeZone(c *endpoint.Call, status int, state store.Reader, z record.Zone) error {
	q := c.R.URL.Query()
	data := apiClientDataOf(state, z.Apex)
	full := zoneFull{
		zoneInfo:      newZoneInfo(state, z),
		Type:          "Zone",
		SOAEdit:       data.SOAEdit,
		SOAEditAPI:    soaEditAPI(state, z.Apex),
		APIRectify:    data.APIRectify,
		NSEC3Param:    nsec3Param(state, z.Apex),
		PrimaryKeys:   transferList(c.Rules(state), z.Apex, true),
		SecondaryKeys: primaryKeyIDs(state, z.Apex),
	}

	for i := range full.PrimaryKeys {
		full.PrimaryKeys[i] += "." // the ID of a key ends in a dot
	}
	if endpoint.IsNarrow(state, z.Apex) {
		full.PrimaryKeys = []string{}
		full.SecondaryKeys = []string{}
	}

	viewName := pathViewName(c)
	if viewName != "" {
		full.setVariant(&data, z.Apex, viewName)
		full.restrict(state, z.Apex)
		if original := data.Variants[viewName].SOAEditAPI; original != nil {
			full.SOAEditAPI = *original
		}
	}

	switch include := q.Get("rrsets"); include {
	case "false":
		return c.WriteJSON(status, full)
	case "", "true":
		// The RRsets follow.
	default:
		return endpoint.Invalidf("rrsets: invalid value %.40q; expected true or false", include)
	}

	from, onlyName, t, err := parseRRsetFilter(q.Get("rrset_name"), q.Get("rrset_type"))
	if err != nil {
		return err
	}

	// The RRsets are streamed as the last member of the object: the prefix is the object without its
	// closing brace, which Finish adds.
	head, err := json.Marshal(full)
	if err != nil {
		return err
	}
	out := endpoint.JSONArray{Call: c, Status: status, Prefix: string(head[:len(head)-1]) + `,"rrsets":`}
	includeDisabled := q.Get("include_disabled") != "false"

	if onlyName {
		state = endpoint.AtName(state, from)
	}
	sets := annotatedRRsets(state, z, from)
	if viewName != "" {
		sets = rrsetsInView(state, z, from, viewName)
	}

	for set := range sets {
		if onlyName && !set.Name.Equal(from) {
			break
		}
		wrongType := set.Type != t
		if t == 0 {
			wrongType = set.Type == record.TypeView
		}
		onlyDisabled := len(set.Data) == 0 && len(set.annotation.Comments) == 0
		if wrongType || (onlyDisabled && !includeDisabled) {
			continue
		}

		row := formatRRset(&set.RRset, &set.annotation, includeDisabled)
		row.Answered = set.generated
		if !out.Add(row) {
			return nil
		}
	}
	return out.Finish("}")
}

// parseRRsetFilter parses the name and type of the requested RRsets. Without a name, from is empty
// and onlyName is false. Without a type, t is 0.
func parseRRsetFilter(name, typ string) (from record.Name, onlyName bool, t record.Type, err error) {
	if typ != "" {
		ok := false
		if t, ok = zonefile.ParseType(typ); !ok {
			return "", false, 0, endpoint.Invalidf("rrset_type: unknown type %.40q", typ)
		}
	}

	if name == "" {
		return "", false, t, nil
	}
	from, err = record.ParseName(name)
	if err != nil {
		err = endpoint.Invalidf("rrset_name: %v", err)
	}
	return from, true, t, err
}

// catalogKinds maps the zone setting `catalog` to the kinds of PowerDNS.
var catalogKinds = map[string]string{record.CatalogProducer: "Producer", record.CatalogConsumer: "Consumer"}

// setKind sets the kind of a zone and returns the required zone settings. current is the catalog
// role of the zone, or empty. A kind cannot remove that role, since the client may not know catalogs.
func (data *apiClientData) setKind(kind, current string) (settings []string, err error) {
	role := ""
	switch strings.ToLower(kind) {
	case "", "native":
		data.Kind = ""
	case "master", "primary":
		data.Kind = "Master"
	case "slave", "secondary":
		// Not stored: a zone has this kind if it has primaries (newZoneInfo).
	case "producer":
		data.Kind = ""
		role = record.CatalogProducer
	case "consumer":
		data.Kind = ""
		role = record.CatalogConsumer
	default:
		return nil, endpoint.Invalidf("invalid kind %.40q; valid kinds: Native, Master, Slave, Producer, Consumer", kind)
	}

	switch role {
	case current:
		return nil, nil
	case "":
		return nil, endpoint.Invalidf("the zone is a catalog of kind %s; to change that, run `eider zone set ZONE catalog=`",
			catalogKinds[current])
	}
	return []string{"catalog=" + role}, nil
}

// checkMasters returns an error if the masters do not match the kind, which must be set. A zone that
// is no longer of kind Slave loses its masters: checkMasters then sets b.Masters to an empty list.
func (b *zoneBody) checkMasters(state store.Reader, apex record.Name) error {
	isSecondary := slices.Contains([]string{"slave", "secondary", "consumer"}, strings.ToLower(*b.Kind))
	hasMasters := len(primariesOf(state, apex)) > 0
	if b.Masters != nil {
		hasMasters = len(*b.Masters) > 0
	}

	switch {
	case isSecondary && !hasMasters:
		return endpoint.Invalidf("kind %s requires masters: the addresses of the primaries", *b.Kind)
	case !isSecondary && hasMasters && b.Masters != nil:
		return endpoint.Invalidf("masters: a zone of kind %s has no primaries; use kind Slave", *b.Kind)
	case !isSecondary && hasMasters:
		b.Masters = &[]string{}
	}
	return nil
}

// firstSerial returns the serial of a new zone: that in the request, or the first one of its serial
// policy. b.SOAEditAPI must be set.
func (b *zoneBody) firstSerial() uint32 {
	serial := uint32(b.Serial.n)
	switch policy := soaEditPolicies[strings.ToUpper(*b.SOAEditAPI)]; policy {
	case record.SerialDate, record.SerialUnixTime:
		return policy.Next(serial, time.Now().UnixNano())
	}
	return max(serial, 1)
}

// sentTypes are the types in a request, by name in lower case.
type sentTypes map[record.Name][]record.Type

// keepsAddresses reports whether an RRset has generated addresses whose source is in the request.
func (s sentTypes) keepsAddresses(name record.Name, t record.Type) bool {
	return t.Address() && slices.ContainsFunc(s[name.Lower()], record.Type.IsAddressSource)
}

// contentOps returns the ops that replace all RRsets of a zone. The SOA is only replaced if the
// request contains one. VIEW records stay, and so do generated records whose source remains.
// The unchanged RRsets get no ops. It modifies b.RRsets.
func (b *zoneBody) contentOps(state store.Reader, z record.Zone, unchanged map[rrsetKey]bool) ([]record.Op, error) {
	annotations := newAnnotationReader(state, z.Apex)
	sent := sentTypes{}
	targets := make([]record.Op, len(b.RRsets))
	for i := range b.RRsets {
		b.RRsets[i].ChangeType = "REPLACE"
		op, _, err := parseTarget(z.Apex, &b.RRsets[i])
		if err != nil {
			return nil, err
		}
		targets[i] = op
		name := op.Name.Lower()
		sent[name] = append(sent[name], op.Type)
	}

	var changed []rrset
	for i, set := range b.RRsets {
		if unchanged[rrsetKey{targets[i].Name.Lower(), targets[i].Type}] {
			continue
		}

		isEmpty := len(set.Records) == 0
		if isEmpty && set.Comments == nil && annotations != nil {
			set.Comments = endpoint.BoundedList[comment]{}
		}
		if isEmpty && sent.keepsAddresses(targets[i].Name, targets[i].Type) { // only their comments are listed
			set.Records = nil
		}
		changed = append(changed, set)
	}

	replacements, err := rrsetOps(z.Apex, changed, annotations)
	if err != nil {
		return nil, err
	}

	// Remove the RRsets that the request does not contain.
	var ops []record.Op
	classes := record.NewClassifier(state, z.Apex)
	for set := range annotatedRRsets(state, z, "") {
		has := func(t record.Type) bool { return slices.Contains(sent[set.Name.Lower()], t) }
		if set.Type == record.TypeSOA || set.Type == record.TypeView || has(set.Type) {
			continue
		}
		hasOnlyComments := len(set.Data) == 0 && len(set.annotation.Disabled) == 0
		if hasOnlyComments && sent.keepsAddresses(set.Name, set.Type) {
			continue
		}

		if len(ops)+len(replacements) >= record.MaxOps {
			return nil, endpoint.Invalidf("the zone has too many RRsets to replace them in one change; "+
				"use `eider zone replace`, or POST the zone file to %s/%s/import",
				endpoint.EiderPath+"/zones", formatZoneID(z.Apex))
		}

		op := record.RemoveRRsetOp(z.Apex, set.Name, set.Type)
		if annotations != nil {
			op.Flags = record.OpAnnotated
		}

		ownerships := state.OwnershipsOf(z.Apex, set.Name, set.Type)
		written := slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
			return classes.ClassOf(set.Name, set.Type, ownerships.Of(set.Type, data)) == record.ClassGenerated
		})
		if len(written) < len(set.Data) && record.SurvivesReplacement(set.Type, has) {
			op.Kind = record.OpRemove
			op.Data = append(written, set.annotation.Disabled...)
		}
		if op.Kind == record.OpRemoveRRset || len(op.Data) > 0 {
			ops = append(ops, op)
		}
	}
	return keepNameServer(z.Apex, append(ops, replacements...), annotations)
}
