package powerdns

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// This file creates, changes and deletes zones. PowerDNS has the properties of a zone in one object
// (zoneBody), whereas Eider stores them in three places:
//
//	zone settings   dnssec, nsec3param, soa_edit_api, masters, slave_tsig_key_ids, catalog, and the
//	                kinds Producer and Consumer
//	apiClientData   what is only returned to clients: account, soa_edit, api_rectify, the kinds Native
//	                and Master, and the client's spelling of soa_edit_api
//	access rules    master_tsig_key_ids
//
// A request becomes one change, so its settings and RRsets are applied together or not at all.
// Requests for variants are passed to variant_write.go.

// zoneBody is the request to create or change a zone. Missing members change nothing.
type zoneBody struct {
	Name        string                      `json:"name"`
	Kind        *string                     `json:"kind"`
	Masters     *[]string                   `json:"masters"`
	Account     *string                     `json:"account"`
	Nameservers []string                    `json:"nameservers"`
	RRsets      endpoint.BoundedList[rrset] `json:"rrsets"`
	Zone        string                      `json:"zone"` // zone file
	SOAEditAPI  *string                     `json:"soa_edit_api"`
	SOAEdit     *string                     `json:"soa_edit"`
	APIRectify  *bool                       `json:"api_rectify"`
	Catalog     *string                     `json:"catalog"`
	Serial      number                      `json:"serial"` // serial of a new zone

	DNSSEC      *bool   `json:"dnssec"`     // false: remove the signatures once no resolver expects them
	NSEC3Param  *string `json:"nsec3param"` // NSEC3PARAM data; empty: NSEC
	NSEC3Narrow bool    `json:"nsec3narrow"`
	Presigned   bool    `json:"presigned"`

	PrimaryKeys   *[]string `json:"master_tsig_key_ids"` // keys that allow clients to transfer the zone
	SecondaryKeys *[]string `json:"slave_tsig_key_ids"`  // keys for transfers from the primaries

	traits zoneload.Traits    // of Zone, set by initialContent
	marks  *zoneload.MarkPlan // of Zone, set by createChange
}

// settingsChange returns the change for the properties in the request, without its records. The ops
// are those of the zone settings, of apiClientData and of the access rules, in this order. isNew is
// true if the zone is being created. It may set b.Masters (checkMasters).
func (b *zoneBody) settingsChange(state store.Reader, apex record.Name, isNew bool) (c record.Change, err error) {
	// The first steps collect two things: settings, in the form KEY=VALUE of `eider zone set`, and
	// next, the new apiClientData.
	settings, err := b.signingSettings(state, apex)
	if err != nil {
		return c, err
	}

	next := apiClientDataOf(state, apex)

	// Several values of soa_edit_api mean the same serial policy. The client's value is stored if the
	// policy would be shown under another name.
	if b.SOAEditAPI != nil {
		policy, err := parseSOAEdit(*b.SOAEditAPI)
		if err != nil {
			return c, err
		}
		settings = append(settings, "serial="+string(policy))
		next.SOAEditAPI = nil
		if *b.SOAEditAPI != soaEditName(policy) {
			next.SOAEditAPI = b.SOAEditAPI
		}
	}

	// The kind precedes the primaries: checkMasters empties b.Masters if the zone ceases to be a secondary.
	if b.Kind != nil {
		catalog, err := next.setKind(*b.Kind, string(state.ZoneSetting(apex, record.ZoneCatalog)))
		if err != nil {
			return c, err
		}
		settings = append(settings, catalog...)
		if err := b.checkMasters(state, apex); err != nil {
			return c, err
		}
	}

	if b.Masters != nil || b.SecondaryKeys != nil {
		list, err := b.primaries(state, apex)
		if err != nil {
			return c, err
		}
		if len(list) > 0 {
			settings = append(settings, "primaries="+secondary.FormatPrimaries(list))
		} else if state.ZoneSetting(apex, record.ZoneSecondary) != nil {
			settings = append(settings, "primaries=") // the zone becomes a primary zone
		}
	}

	// An empty catalog ends the membership, except in a new zone and in the catalog of all zones.
	if b.Catalog != nil {
		setsMembership := *b.Catalog != "" || (!isNew && !isInCatalogOfAllZones(state, apex))
		if setsMembership {
			settings = append(settings, "member="+strings.TrimSuffix(*b.Catalog, "."))
		}
	}

	// Turn what was collected into ops: first settings, then next.
	if c.Ops, err = zoneconfig.ParseSettings(apex, settings); err != nil {
		return c, endpoint.Invalidf("%v", err)
	}

	if err := b.copyClientData(&next); err != nil {
		return c, err
	}

	saved, err := next.saveChange(state, apex)
	if err != nil {
		return c, err
	}
	c.Ops = append(c.Ops, saved.Ops...)
	if !isNew && len(saved.Ops) > 0 {
		c.Pre = append(c.Pre, saved.Pre...)
	}

	// The keys that may transfer the zone are stored as access rules.
	if b.PrimaryKeys == nil {
		return c, nil
	}
	rules, err := setTransferList(state, apex, true, *b.PrimaryKeys) // true: the list has keys, not addresses
	if len(rules.Ops) > 0 {
		c.Ops = append(c.Ops, rules.Ops...)
		c.Pre = append(c.Pre, rules.Pre...)
	}
	return c, err
}

// copyClientData copies the members of the request that are only stored for clients.
func (b *zoneBody) copyClientData(data *apiClientData) error {
	if b.Account != nil {
		data.Account = *b.Account
	}
	if b.APIRectify != nil {
		data.APIRectify = *b.APIRectify
	}
	if b.SOAEdit == nil {
		return nil
	}

	if !slices.Contains(knownSOAEdits, strings.ToUpper(*b.SOAEdit)) {
		return endpoint.Invalidf("invalid soa_edit %.40q; "+
			"valid values: INCREMENT-WEEKS, INCEPTION-EPOCH, INCEPTION-INCREMENT, EPOCH, NONE",
			*b.SOAEdit)
	}
	data.SOAEdit = *b.SOAEdit
	return nil
}

// isInCatalogOfAllZones reports whether the catalog of all zones lists a zone. Clients that do not
// know of it send an empty catalog, which must not remove the zone from the secondaries.
func isInCatalogOfAllZones(state store.Reader, apex record.Name) bool {
	catalog, _ := record.AllZonesCatalog(state, state.Setting(record.SettingAllZones))
	member, err := record.DecodeMember(state.ZoneSetting(apex, record.ZoneMember))
	return err == nil && member.Catalog == catalog
}

// primaries returns the requested primaries. Existing ones keep options that the PowerDNS API
// cannot express. New ones use the TSIG key of the others.
func (b *zoneBody) primaries(state store.Reader, apex record.Name) ([]secondary.Primary, error) {
	list := primariesOf(state, apex)
	if b.Masters != nil {
		existing := list
		list = nil
		for _, text := range *b.Masters {
			p, err := secondary.ParsePrimary(text)
			if err != nil || strings.ContainsAny(text, "%@#/") {
				return nil, endpoint.Invalidf("masters: invalid address %.80q; for example 192.0.2.1 or 192.0.2.1:5300", text)
			}

			for _, other := range existing {
				p.Key = cmp.Or(p.Key, other.Key)
			}
			if i := slices.IndexFunc(existing, func(q secondary.Primary) bool { return q.Addr == p.Addr }); i >= 0 {
				p = existing[i]
			}
			list = append(list, p)
		}
	}
	if b.SecondaryKeys == nil {
		return list, nil
	}

	var key record.Name
	switch ids := *b.SecondaryKeys; {
	case len(ids) > 1:
		return nil, endpoint.Invalidf("slave_tsig_key_ids: a zone can only use one key")
	case len(ids) == 1 && len(list) == 0:
		return nil, endpoint.Invalidf("slave_tsig_key_ids: the zone has no masters")
	case len(ids) == 1:
		name, err := record.ParseName(ids[0])
		if err != nil || !access.HasKey(state, name) {
			return nil, endpoint.Invalidf("slave_tsig_key_ids: unknown key %.80q", ids[0])
		}
		key = name.Lower()
	}

	for i := range list {
		list[i].Key = key
	}
	return list, nil
}

// putZone changes the settings of a zone or variant, and replaces its RRsets if the request has any.
func putZone(c *endpoint.Call) error {
	var body zoneBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}
	setsOwnership := options.Owner != "" || options.Expires != 0

	// Unlike a PATCH, the request removes records that its client may never have seen.
	if body.RRsets != nil {
		c.R = c.R.WithContext(operator.WithZoneFile(c.R.Context()))
	}

	err = editZone(c, func(state store.Reader, z record.Zone) (record.Change, error) {
		if viewName := pathViewName(c); viewName != "" {
			return body.variantChange(state, z, viewName)
		}

		change, err := body.withoutUnchangedSettings(state, z).settingsChange(state, z.Apex, false)
		if err != nil || body.RRsets == nil {
			return change, err
		}

		var unchanged map[rrsetKey]bool
		if !setsOwnership {
			unchanged = unchangedRRsets(state, z, body.RRsets)
		}

		content, err := body.contentOps(state, z, unchanged)
		change.Pre = append(change.Pre, record.Precondition{Kind: record.PreSerialIs, Name: z.Apex, Serial: z.Serial})
		change.Ops = append(content, change.Ops...)
		return change, err
	})
	if err != nil {
		return err
	}
	return c.NoContent()
}

// postZone creates a zone or a variant, and responds with it.
func postZone(c *endpoint.Call) error {
	var body zoneBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if zone, viewName := record.SplitVariant(body.Name); viewName != "" {
		return postVariant(c, &body, zone, viewName)
	}

	apex, err := endpoint.ParseAbsoluteName("zone", body.Name)
	if err != nil {
		return err
	}

	// The first snapshot serves to build the change. A second one, opened after it, provides the response.
	state, err := c.OpenView()
	if err != nil {
		return err
	}
	change, err := body.createChange(c, state, apex)
	enclosing, ok := state.ZoneOf(apex)
	exists := ok && enclosing.Apex.Equal(apex)
	if err == nil && c.R.Header.Get("If-Match") != "" && !exists {
		err = endpoint.Errorf(http.StatusPreconditionFailed, "If-Match: zone %s does not exist", apex)
	}
	state.Close()
	if err != nil {
		return err
	}

	if err := checkFitsOneChange(apex, &change); err != nil {
		return err
	}
	if _, err := c.Submit(change); err != nil {
		return err
	}
	if body.marks.NeedsFurtherChanges() {
		if err := body.marks.Finish(c.R.Context(), c.Admin.As(c.Caller)); err != nil {
			return endpoint.ChangeError(err)
		}
	}

	if state, err = c.OpenView(); err != nil {
		return err
	}
	defer state.Close()
	z, ok := record.ZoneAt(state, apex)
	if !ok {
		return endpoint.Errorf(http.StatusNotFound, "the zone %s was created, but deleted by another client since", apex)
	}
	return writeZone(c, http.StatusCreated, state, z)
}

// checkFitsOneChange returns an error if a new zone is too large. The usual advice, to split the change,
// does not help a client that creates zones with one request.
func checkFitsOneChange(apex record.Name, change *record.Change) error {
	if len(change.Ops) <= record.MaxOps && !errors.Is(change.Fits(), record.ErrTooLarge) {
		return nil
	}
	return endpoint.TooLargef("the zone %s is too large for one change of %d bytes; create it without records, and %s",
		apex, record.MaxChange, endpoint.UploadAdvice)
}

// createChange returns the change that creates the zone. It sets a missing b.SOAEditAPI to the default.
// The ops are the creation with the SOA and NS records, the settings, and the RRsets of the request.
func (b *zoneBody) createChange(c *endpoint.Call, state store.Reader, apex record.Name) (change record.Change, err error) {
	if b.SOAEditAPI == nil {
		b.SOAEditAPI = new("DEFAULT")
	}
	if change, err = b.settingsChange(state, apex, true); err != nil {
		return change, err
	}

	sets, servers, err := b.initialContent(c, apex)
	if err != nil {
		return change, err
	}
	annotations := newAnnotationReader(state, apex)
	ops, err := rrsetOps(apex, sets, annotations)
	if err != nil {
		return change, err
	}
	if ops, err = b.applyMarks(c, state, apex, ops); err != nil {
		return change, err
	}

	data, err := zoneconfig.ZoneData(apex, "", "", servers)
	if err != nil {
		return change, endpoint.Invalidf("%v", err)
	}
	data[0] = record.WithSerial(data[0], b.firstSerial()) // data is the SOA, followed by the NS records
	created := zoneconfig.CreateZone(record.CreateZoneOp(apex, zoneconfig.DefaultTTL, data), change.Ops)
	defaults := zoneconfig.DefaultsIn(zoneconfig.Templates(state))
	if created, err = defaults.AddDefaults(created, ""); err != nil {
		return change, endpoint.Invalidf("%v", err)
	}
	change.Ops = append(created, ops...)

	// Without name servers in the request, a primary zone has got the placeholder (see below). Mark it
	// as such, if all nodes support comments.
	hasServers := len(servers) > 0 ||
		slices.ContainsFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNS && op.Name.Equal(apex) })
	isSecondary := b.Masters != nil && len(*b.Masters) > 0
	if hasServers || isSecondary || annotations == nil {
		return change, nil
	}
	commentOp, err := markPlaceholder(apex)
	change.Ops = append(change.Ops, commentOp)
	return change, err
}

// applyMarks returns the ops for the records of a new zone with the owners and leases of a dump, and without
// the records whose leases have ended. A lease of the request applies to all records instead.
func (b *zoneBody) applyMarks(c *endpoint.Call, state store.Reader, apex record.Name, ops []record.Op) ([]record.Op, error) {
	options, err := c.ChangeOptions()
	if err != nil {
		return nil, err
	}
	ignores := !b.traits.HasMarks() || options.Expires != 0
	b.marks = b.traits.PlanMarks(zoneload.TargetIn(state, apex), zoneload.MarkOptions{Ignore: ignores, Change: options})
	for _, text := range b.marks.Warnings {
		c.SetWarning(text)
	}

	var kept []record.Op
	for _, op := range ops {
		wroteRecords := op.WritesRecords()
		op.Data = slices.DeleteFunc(op.Data, func(data []byte) bool { return wroteRecords && b.marks.Ended.Has(op.Name, op.Type, data) })
		if op.WritesRecords() == wroteRecords {
			kept = append(kept, op)
		}
	}
	return append(kept, b.marks.Ops...), nil
}

// initialContent returns the RRsets and name servers of a new zone.
func (b *zoneBody) initialContent(c *endpoint.Call, apex record.Name) (sets []rrset, servers []record.Name, err error) {
	for _, text := range b.Nameservers {
		name, err := endpoint.ParseAbsoluteName("nameserver", text)
		if err != nil {
			return nil, nil, err
		}
		servers = append(servers, name)
	}

	sets = mergeRRsets(b.RRsets)
	for i := range sets {
		sets[i].ChangeType = "REPLACE"
		name, err := record.ParseName(sets[i].Name)
		isApexNS := err == nil && name.Equal(apex) && strings.EqualFold(sets[i].Type, "NS")
		if len(servers) > 0 && isApexNS {
			return nil, nil, endpoint.Invalidf("nameservers and rrsets both contain the name servers; send one of them")
		}
	}

	if b.Zone != "" {
		if len(sets) > 0 {
			return nil, nil, endpoint.Invalidf("zone and rrsets both contain the records; send one of them")
		}
		sets, b.traits, err = parseZoneText(c, apex, b.Zone)
	}
	return sets, servers, err
}

// parseZoneText parses a zone file into RRsets, and adds its warnings to the response.
func parseZoneText(c *endpoint.Call, apex record.Name, text string) ([]rrset, zoneload.Traits, error) {
	type key struct {
		owner string
		t     record.Type
	}
	var out []rrset
	indexOf := map[key]int{}

	var warnings []zonefile.Warning
	reader := zoneload.Reader{Check: true, ForChange: true}
	reader.Warn = func(w zonefile.Warning) { warnings = append(warnings, w) }
	traits, err := reader.ReadZone(zoneload.UploadSource("zone", apex, strings.NewReader(text)),
		func(rr zonefile.RR) error {
			k := key{rr.Name.Lower().String(), rr.Type}
			i, ok := indexOf[k]
			if !ok {
				i = len(out)
				indexOf[k] = i
				out = append(out, rrset{
					Name:       rr.Name.String(),
					Type:       zonefile.TypeString(rr.Type),
					TTL:        numberOf(rr.TTL),
					ChangeType: "REPLACE",
				})
			}
			out[i].Records = append(out[i].Records, recordContent{Content: zonefile.FormatRData(rr.Type, rr.Data)})
			return nil
		})
	if err != nil {
		return nil, traits, endpoint.Invalidf("%v", err)
	}

	setFileWarnings(c, warnings)
	return addressesFirst(out), traits, nil
}

// addressesFirst moves the A and AAAA RRsets to the front. A POOL or an ALIAS replaces the addresses
// of its name, but refuses those that follow it, and the order of a file must not matter.
func addressesFirst(sets []rrset) []rrset {
	var addresses, others []rrset
	for _, set := range sets {
		if set.Type == "A" || set.Type == "AAAA" {
			addresses = append(addresses, set)
		} else {
			others = append(others, set)
		}
	}
	return slices.Concat(addresses, others)
}

// maxFileWarnings is the number of warnings about a zone file in a response. Proxies limit the size of
// its header.
const maxFileWarnings = 3

// setFileWarnings adds the first warnings about a zone file to the response, and counts the others.
func setFileWarnings(c *endpoint.Call, warnings []zonefile.Warning) {
	if len(warnings) > maxFileWarnings {
		c.SetWarning(phrase.AndMore("", len(warnings)-maxFileWarnings))
		warnings = warnings[:maxFileWarnings]
	}
	for _, w := range slices.Backward(warnings) {
		c.SetWarning(w.String())
	}
}

// PowerDNS allows zones without name servers; Eider does not. A zone that is created without them
// gets the placeholder ns1 below its apex, which is hidden from clients of the API. Otherwise
// Terraform would create the zone again on each run, or refuse to add the name servers.

// placeholderMark is the comment that marks the NS RRset as a placeholder. It is ignored once the
// RRset has other data.
var placeholderMark = record.Comment{Time: 1, Account: originalTextAccount}

// isPlaceholderNS reports whether the RRset is the placeholder.
func (r *annotatedRRset) isPlaceholderNS(apex record.Name) bool {
	isSingleApexNS := r.Type == record.TypeNS && len(r.Data) == 1 && r.Name.Equal(apex)
	if !isSingleApexNS || !slices.Contains(r.annotation.Comments, placeholderMark) {
		return false
	}

	defaults, err := zoneconfig.DefaultZoneData(apex)
	return err == nil && record.EqualRData(record.TypeNS, r.Data[0], defaults[1]) // defaults[0] is the SOA
}

// keepNameServer adds the placeholder if ops would remove the last name server of a zone. For a
// caller that is limited to its own records, it drops the removal instead: dnscontrol sends one in
// every run, and the resulting conflict would skip the caller's other deletions at the apex.
func keepNameServer(apex record.Name, ops []record.Op, annotations *annotationReader) ([]record.Op, error) {
	lastNS := -1
	for i := range ops {
		if ops[i].Type == record.TypeNS && ops[i].Kind.ChangesRecords() && ops[i].Name.Equal(apex) {
			lastNS = i
		}
	}

	if annotations == nil || lastNS < 0 || ops[lastNS].Kind != record.OpRemoveRRset {
		return ops, nil
	}
	if endpoint.IsLimited(annotations.state, apex) {
		return slices.Delete(ops, lastNS, lastNS+1), nil
	}

	data, err := zoneconfig.DefaultZoneData(apex)
	if err != nil {
		return nil, err
	}
	commentOp, err := markPlaceholder(apex)
	add := record.ReplaceOp(apex, apex, record.TypeNS, zoneconfig.DefaultTTL, data[1:]...) // without the SOA
	return append(ops, add, commentOp), err
}

// markPlaceholder returns the op that marks the NS RRset of a zone as a placeholder.
func markPlaceholder(apex record.Name) (record.Op, error) {
	return record.AnnotateOp(apex, apex, record.TypeNS, zoneconfig.DefaultTTL, []record.Comment{placeholderMark}, nil)
}

// editZone submits the change that build returns for the zone in the path. The preconditions of the
// change must ensure that the zone is unchanged. If the zone has changed, build is called again.
// Except in a dry run, nothing is submitted if the change has no ops. state is closed as soon as build
// returns.
func editZone(c *endpoint.Call, build func(state store.Reader, z record.Zone) (record.Change, error)) error {
	_, err := editOpenedZone(c, c.OpenZone, build)
	return err
}

// editOpenedZone is like editZone for the zone that open returns. It returns the result of the
// change.
func editOpenedZone(
	c *endpoint.Call, open func() (store.Reader, record.Zone, error),
	build func(state store.Reader, z record.Zone) (record.Change, error),
) (record.Result, error) {
	var res record.Result
	_, hasSerial, invalid := endpoint.ParseIfMatch(c.R.Header.Get("If-Match")) // SubmitForZone returns the error
	err := c.Retry(hasSerial || invalid != nil, func() error {
		res = record.Result{}
		state, z, err := open()
		if err != nil {
			return err
		}

		change, err := build(state, z)
		state.Close()
		if err != nil || (len(change.Ops) == 0 && !endpoint.IsPreview(c.R)) {
			return err
		}
		res, err = c.SubmitForZone(z.Apex, change)
		return err
	})
	return res, err
}

// settingUnchanged returns the precondition that a zone setting still has its value in state.
func settingUnchanged(state store.Reader, apex record.Name, n record.ZoneSetting) record.Precondition {
	return record.ZoneSettingIs(apex, n, state.ZoneSetting(apex, n))
}

// zoneOpener returns a function like OpenZone for a zone that is not in the path.
func zoneOpener(c *endpoint.Call, apex record.Name) func() (store.Reader, record.Zone, error) {
	return func() (store.Reader, record.Zone, error) {
		state, err := c.OpenView()
		if err != nil {
			return nil, record.Zone{}, err
		}
		z, ok := record.ZoneAt(state, apex)
		if !ok {
			state.Close()
			return nil, z, endpoint.Invalidf("zone %s does not exist; create it first, since a variant only contains the differences", apex)
		}
		return state, z, nil
	}
}
