package powerdns

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// In PowerDNS, the metadata of a zone maps a "kind" to a list of texts. Eider supports these kinds:
//
//	ALLOW-AXFR-FROM, TSIG-ALLOW-AXFR   access rules for transfers (transfer_rules.go)
//	ALSO-NOTIFY                        the zone setting notify
//	X-*                                no effect
//
// The texts of each kind are also stored as the client sent them (apiClientData.Metadata). For the
// first three kinds, the rules and the setting remain authoritative, since other interfaces change
// them, too.

// metadata is a kind of zone metadata and its values.
type metadata struct {
	Type     string   `json:"type"`
	Kind     string   `json:"kind"`
	Metadata []string `json:"metadata"`
}

// metadataBody is the request to change metadata.
type metadataBody struct {
	Kind     string   `json:"kind"`
	Metadata []string `json:"metadata"`
}

// Kinds that have an effect. Other kinds are stored if they begin with customPrefix, and rejected
// otherwise, so that no setting is silently ignored.
const (
	kindAllowAXFRFrom = "ALLOW-AXFR-FROM"
	kindTSIGAllowAXFR = "TSIG-ALLOW-AXFR"
	kindAlsoNotify    = "ALSO-NOTIFY"
	customPrefix      = "X-"
)

// metadataOf returns the values of a kind, which is in upper case. Kinds that have an effect are read
// from the access rules and settings; the stored values only determine their order and spelling.
func metadataOf(c *endpoint.Call, state store.Reader, apex record.Name, kind string) []string {
	original := apiClientDataOf(state, apex).Metadata[kind]
	switch kind {
	case kindAllowAXFRFrom, kindTSIGAllowAXFR:
		return inClientOrder(transferList(c.Rules(state), apex, kind == kindTSIGAllowAXFR), original, func(text string) string {
			entry, _ := parseTransferEntry(text, kind == kindTSIGAllowAXFR) // the value was validated when it was stored
			return entry
		})
	case kindAlsoNotify:
		return inClientOrder(alsoNotify(state, apex), original, normalizeAddress)
	}
	return append([]string{}, original...)
}

// inClientOrder returns values in the order and spelling in which a client sent them, followed by
// values that it did not send. normalize converts the client's text to a value.
func inClientOrder(values, original []string, normalize func(text string) string) []string {
	out := []string{}
	for _, text := range original {
		if i := slices.Index(values, normalize(text)); i >= 0 {
			out = append(out, text)
			values = slices.Delete(slices.Clone(values), i, i+1)
		}
	}
	return append(out, values...)
}

func getAllMetadata(c *endpoint.Call, state store.Reader, z record.Zone) error {
	out := []metadata{}
	kinds := slices.AppendSeq([]string{kindAllowAXFRFrom, kindAlsoNotify, kindTSIGAllowAXFR},
		maps.Keys(apiClientDataOf(state, z.Apex).Metadata))
	slices.Sort(kinds)

	for _, kind := range slices.Compact(kinds) {
		if values := metadataOf(c, state, z.Apex, kind); len(values) > 0 {
			out = append(out, metadata{"Metadata", kind, values})
		}
	}
	return c.WriteJSON(http.StatusOK, out)
}

func getMetadata(c *endpoint.Call, state store.Reader, z record.Zone) error {
	kind := strings.ToUpper(c.R.PathValue("kind"))
	return c.WriteJSON(http.StatusOK, metadata{"Metadata", kind, metadataOf(c, state, z.Apex, kind)})
}

var errNoMetadata = endpoint.Invalidf(`metadata is not specified or not an array; for example {"metadata": ["192.0.2.0/24"]}`)

// postMetadata adds values to those of a kind.
func postMetadata(c *endpoint.Call) error {
	var body metadataBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if body.Metadata == nil {
		return errNoMetadata
	}

	kind := strings.ToUpper(body.Kind)
	values, err := setMetadata(c, kind, func(existing []string) []string {
		for _, v := range body.Metadata {
			if !slices.Contains(existing, v) {
				existing = append(existing, v)
			}
		}
		return existing
	})
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusCreated, metadata{"Metadata", kind, values})
}

// putMetadata replaces the values of a kind.
func putMetadata(c *endpoint.Call) error {
	var body metadataBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if body.Metadata == nil {
		return errNoMetadata
	}

	kind := strings.ToUpper(c.R.PathValue("kind"))
	if body.Kind != "" && !strings.EqualFold(body.Kind, kind) {
		return endpoint.Invalidf("the path contains the kind %.80s, the body %.80s", kind, body.Kind)
	}

	values, err := setMetadata(c, kind, func([]string) []string { return body.Metadata })
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, metadata{"Metadata", kind, values})
}

func deleteMetadata(c *endpoint.Call) error {
	if _, err := setMetadata(c, strings.ToUpper(c.R.PathValue("kind")), func([]string) []string { return nil }); err != nil {
		return err
	}
	return c.NoContent()
}

// setMetadata replaces the values of a kind by the result of update, and returns the stored values.
func setMetadata(c *endpoint.Call, kind string, update func(existing []string) []string) (values []string, err error) {
	isCustom := strings.HasPrefix(kind, customPrefix) && len(kind) > len(customPrefix)
	isBuiltIn := kind == kindAllowAXFRFrom || kind == kindTSIGAllowAXFR || kind == kindAlsoNotify
	if !isBuiltIn && !isCustom {
		return nil, endpoint.Invalidf("Unsupported metadata kind '%.80s'; valid kinds: %s, %s, %s and names that begin with %s",
			kind, kindAllowAXFRFrom, kindTSIGAllowAXFR, kindAlsoNotify, customPrefix)
	}

	err = editZone(c, func(state store.Reader, z record.Zone) (record.Change, error) {
		existing := metadataOf(c, state, z.Apex, kind)
		values := update(existing)
		if slices.Equal(values, existing) {
			return record.Change{}, nil
		}

		saved, err := apiClientDataOf(state, z.Apex).withMetadata(kind, values).saveChange(state, z.Apex)
		if err != nil {
			return saved, err
		}

		var change record.Change
		switch kind {
		case kindAllowAXFRFrom, kindTSIGAllowAXFR:
			change, err = setTransferList(state, z.Apex, kind == kindTSIGAllowAXFR, values)
		case kindAlsoNotify:
			change, err = setAlsoNotify(state, z.Apex, values)
		}

		change.Pre = append(change.Pre, saved.Pre...)
		change.Ops = append(change.Ops, saved.Ops...)
		return change, err
	})
	if err != nil {
		return nil, err
	}

	state, z, err := c.OpenZone()
	if err != nil {
		return nil, err
	}
	defer state.Close()
	return metadataOf(c, state, z.Apex, kind), nil
}

// withMetadata returns a copy of the data with new values of a kind.
func (data apiClientData) withMetadata(kind string, values []string) apiClientData {
	all := map[string][]string{}
	maps.Copy(all, data.Metadata)
	all[kind] = values
	if len(values) == 0 {
		delete(all, kind)
	}
	data.Metadata = all
	return data
}

// saveChange returns the change that stores the data with a zone, or deletes the setting if the data
// is empty. If the data is unchanged, the change has only its precondition and no ops.
func (data apiClientData) saveChange(state store.Reader, apex record.Name) (record.Change, error) {
	c := record.Change{Pre: []record.Precondition{settingUnchanged(state, apex, record.ZoneClient)}}

	op := record.DeleteZoneSettingOp(apex, record.ZoneClient)
	value, err := json.Marshal(data)
	switch {
	case err != nil:
		return c, err
	case len(value) > record.MaxSetting:
		return c, endpoint.Invalidf("kind, account and metadata of the zone are %d bytes long; the limit is %d",
			len(value), record.MaxSetting)
	case string(value) == string(state.ZoneSetting(apex, record.ZoneClient)):
		return c, nil
	case string(value) != "{}":
		op = record.SetZoneSettingOp(apex, record.ZoneClient, value)
	}

	handover := zoneconfig.HandoverOps(apex, zoneconfig.AccountOf(state, apex), data.Account)
	c.Ops = append([]record.Op{op}, handover...)
	return c, nil
}

// alsoNotify returns the servers that are notified in addition to the name servers of a zone, as
// ADDR or ADDR:PORT.
func alsoNotify(state store.Reader, apex record.Name) []string {
	out := []string{}
	setting, err := notify.Decode(state.ZoneSetting(apex, record.ZoneNotify))
	if err != nil {
		return out
	}
	for _, t := range setting.Targets {
		out = append(out, addressText(t.Addr))
	}
	return out
}

// addressText formats an address as PowerDNS does: without port 53.
func addressText(a netip.AddrPort) string {
	if a.Port() == 53 {
		return a.Addr().String()
	}
	return a.String()
}

// normalizeAddress formats an address like addressText. It returns invalid addresses unchanged.
func normalizeAddress(text string) string {
	if at, err := netip.ParseAddrPort(text); err == nil {
		return addressText(at)
	}
	return text
}

// setAlsoNotify replaces the additional servers to notify. Servers that are configured already keep
// their TSIG key, which the PowerDNS API cannot express.
func setAlsoNotify(state store.Reader, apex record.Name, values []string) (c record.Change, err error) {
	existing, err := notify.Decode(state.ZoneSetting(apex, record.ZoneNotify))
	if err != nil {
		return c, endpoint.Invalidf("notify: %v", err)
	}

	var targets []string
	for _, text := range values {
		address := normalizeAddress(text)
		text = address
		for _, t := range existing.Targets {
			if addressText(t.Addr) != address {
				continue
			}

			text = t.String()
			if !slices.Contains(targets, text) { // an address may be listed once for each of its keys
				break
			}
		}
		targets = append(targets, text)
	}

	text := strings.Join(targets, ",")
	switch {
	case existing.Only && text == "", existing.Off && text == "":
		text = "off"
	case existing.Only, existing.Off: // the name servers still get none
		text = "only:" + text
	}

	ops, err := zoneconfig.ParseSettings(apex, []string{"notify=" + text})
	if err != nil {
		return c, endpoint.Invalidf("%s: %v", kindAlsoNotify, err)
	}
	return record.Change{Pre: []record.Precondition{settingUnchanged(state, apex, record.ZoneNotify)}, Ops: ops}, nil
}

// soaEditPolicies maps the values of soa_edit_api to serial policies.
var soaEditPolicies = map[string]record.SerialPolicy{
	"":                  "",
	"DEFAULT":           record.SerialDate,
	"INCREASE":          record.SerialIncrement,
	"EPOCH":             record.SerialUnixTime,
	"SOA-EDIT":          record.SerialIncrement,
	"SOA-EDIT-INCREASE": record.SerialIncrement,
	"NONE":              record.SerialIncrement,
	"OFF":               record.SerialIncrement,
}

func parseSOAEdit(name string) (record.SerialPolicy, error) {
	policy, ok := soaEditPolicies[strings.ToUpper(name)]
	if !ok {
		return "",
			endpoint.Invalidf("invalid soa_edit_api %.40q; valid values: DEFAULT, INCREASE, EPOCH, SOA-EDIT, SOA-EDIT-INCREASE, NONE, OFF",
				name)
	}
	return policy, nil
}

// knownSOAEdits lists the values of soa_edit. They are stored for clients that compare them, but
// have no effect: each change of signatures increases the serial, so that secondaries transfer it.
var knownSOAEdits = []string{"", "NONE", "EPOCH", "INCREMENT-WEEKS", "INCEPTION-EPOCH", "INCEPTION-INCREMENT"}

// soaEditAPI returns the soa_edit_api of a zone. It is the client's spelling if that still matches
// the serial policy.
func soaEditAPI(state store.Reader, apex record.Name) string {
	name := soaEditName(record.SerialPolicy(state.ZoneSetting(apex, record.ZoneSerialPolicy)))
	original := apiClientDataOf(state, apex).SOAEditAPI
	if original != nil && soaEditName(soaEditPolicies[strings.ToUpper(*original)]) == name {
		return *original
	}
	return name
}

// soaEditName returns the value of soa_edit_api that stands for a serial policy.
func soaEditName(policy record.SerialPolicy) string {
	switch policy {
	case record.SerialDate:
		return "DEFAULT"
	case record.SerialUnixTime:
		return "EPOCH"
	}
	return "INCREASE"
}
