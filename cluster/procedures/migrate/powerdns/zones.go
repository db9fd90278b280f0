package powerdns

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// metadata holds the metadata of a zone, by upper-case kind.
type metadata map[string][]string

// first returns the first value of a kind, or "".
func (m metadata) first(kind string) string {
	if v := m[kind]; len(v) > 0 {
		return v[0]
	}
	return ""
}

// domain is a zone in PowerDNS.
type domain struct {
	at          plan.Location
	name        string
	kind        string // NATIVE, MASTER, SLAVE, PRODUCER, CONSUMER
	masters     []string
	account     string // of the customer
	catalog     string // of which it is a member
	converted   string // see plan.Zone
	meta        metadata
	keys        []signingKey
	hasSOA      bool   // that is not disabled
	disablesSOA bool   // an SOA record is disabled
	hasNSEC     bool   // the records include NSEC or NSEC3
	soaEdit     string // SOA-EDIT rule
	text        func(context.Context) ([]byte, error)
	annotations map[string]*rawAnnotations // comments and disabled records, by name and type

	luaRecords      map[string]luaRecord // by name
	servers         map[string]bool      // names that NS records point to
	autoHintRecords []autoHintRecord
	aliases         map[string]spooledAlias // by name
	fromFile        bool                    // from a zone file of the BIND backend
}

// spooledAlias is an ALIAS record in the spool, the temporary file with the converted records.
type spooledAlias struct {
	target string
	offset int64 // offset of its line
}

// addNameServer adds the target of an NS record.
func (d *domain) addNameServer(server string) {
	if d.servers == nil {
		d.servers = make(map[string]bool)
	}
	d.servers[strings.ToLower(strings.TrimSuffix(server, "."))] = true
}

// isSecondary reports whether the zone is transferred from primaries.
func (d *domain) isSecondary() bool {
	return d.kind == "SLAVE" || d.kind == "SECONDARY" || d.kind == "CONSUMER"
}

// presigned reports whether the signatures are stored as records.
func (d *domain) presigned() bool { return d.meta.first("PRESIGNED") == "1" }

// signed reports whether PowerDNS signs the zone.
func (d *domain) signed() bool {
	return !d.presigned() && slices.ContainsFunc(d.keys, func(k signingKey) bool { return k.Active != 0 })
}

// soaEdit returns the SOA-EDIT rule that applies to a zone.
func (r *reader) soaEdit(d *domain) string {
	if d.presigned() {
		return ""
	}
	if own := d.meta.first("SOA-EDIT"); own != "" {
		return own
	}
	if d.signed() {
		return cmp.Or(r.settings["default-soa-edit-signed"].value, r.settings["default-soa-edit"].value)
	}
	return r.settings["default-soa-edit"].value
}

// addZone adds a zone to the plan. file is its definition in the BIND backend, or nil.
func (r *reader) addZone(d *domain, file *plan.Zone) error {
	apex, err := record.ParseName(d.name)
	switch {
	case strings.Contains(d.name, ".."):
		r.plan.SkipZone(d.at, d.name, "set `views=yes` in pdns.conf and import through the HTTP API, if the variant is in use",
			"zone variant for a view")
		return nil
	case err != nil:
		r.plan.SkipZone(d.at, d.name, "", "%v", err)
		return nil
	case d.kind == "PRODUCER":
		r.plan.SkipProducer(d.at, apex)
		return nil
	case d.disablesSOA && !d.hasSOA:
		r.plan.SkipZone(d.at, apex.String(), "to keep it, enable its records in PowerDNS, and repeat the import",
			"its SOA record is disabled, so PowerDNS does not serve it")
		return nil
	}

	z := plan.Zone{At: d.at, Apex: apex, Text: d.text}
	if file != nil {
		z = *file
	}

	lacksNSEC := file == nil && !d.hasNSEC
	switch {
	case file != nil && file.Secondary():
		addPrimaryKey(&z, r.primaryKey(d))
	case d.isSecondary():
		z.Text = nil
		if !r.setPrimaries(&z, d) {
			return nil
		}
	case z.Secondary():
		r.plan.SkipZone(d.at, apex.String(), "", "the zone has no records")
		return nil
	case d.presigned() && lacksNSEC && !r.Unsigned:
		r.plan.SkipZone(d.at, apex.String(), plan.HintTransfer,
			"the zone is presigned, and PowerDNS does not store the NSEC records that its signatures cover")
		return nil
	default:
		z.Annotations = r.annotationOps(d, apex)
		z.Unsigned = d.presigned() && r.Unsigned
	}

	r.setSigning(&z, d)
	r.setClientData(&z, d)
	z.HasDatabase = file == nil
	z.Converted = d.converted
	if !z.Secondary() {
		z.Unpromotable = d.unpromotable()
	}

	z.Closed |= r.closed | r.checkMetadata(d)
	script := cmp.Or(d.meta.first("LUA-AXFR-SCRIPT"), r.settings["lua-axfr-script"].value)
	if z.Secondary() && script != "" && !strings.EqualFold(script, "NONE") {
		z.Closed |= r.plan.CloseZones(d.at, access.Query|access.Transfer,
			"filter the zone on the primary, then `eider acl add --zone ZONE --prefix PREFIX --allow query`",
			"the script %s modifies incoming transfers, which Eider stores unmodified", script)
	}

	r.convertCatalog(&z, d)
	r.addRules(&z, d)
	r.addSettings(&z, d)
	return r.plan.Add(z)
}

// convertCatalog converts a consumer, and reports the membership of a zone. It needs z.Closed.
func (r *reader) convertCatalog(z *plan.Zone, d *domain) {
	switch {
	case d.kind == "CONSUMER" && z.Closed&access.Query != 0:
		r.plan.RestrictedMembers(d.at, z.Apex)
	case d.kind == "CONSUMER":
		z.Settings = append(z.Settings, "catalog="+record.CatalogConsumer)
	case d.catalog != "" && z.Secondary():
		r.plan.NotImported(d.at, "`eider zone delete MEMBER`, so that the catalog creates it",
			"the members of catalog %s become independent secondary zones, which the catalog does not remove", d.catalog)
	case d.catalog != "":
		r.plan.NotImported(d.at, "`eider zone set ZONE member=CATALOG`", "membership in catalog %s", d.catalog)
	}
}

// formatAddress converts ADDR or ADDR:PORT to ADDR[@PORT].
func formatAddress(text string) (string, bool) {
	if a, err := netip.ParseAddr(text); err == nil {
		return a.String(), true
	}
	a, err := netip.ParseAddrPort(text)
	if err != nil {
		return "", false
	}
	if a.Port() == 53 {
		return a.Addr().String(), true
	}
	return fmt.Sprintf("%s@%d", a.Addr(), a.Port()), true
}

// keySuffix returns "%KEY" for the first imported key in names, or "".
func (r *reader) keySuffix(names []string) string {
	for _, text := range names {
		if name, ok := r.plan.UseKey(text); ok {
			return plan.KeySuffix(name)
		}
	}
	return ""
}

// primaryKey returns "%KEY" if a secondary zone is transferred with an imported key, or "".
func (r *reader) primaryKey(d *domain) string {
	key := r.keySuffix(d.meta["AXFR-MASTER-TSIG"])
	if key == "" && d.meta.first("AXFR-MASTER-TSIG") != "" {
		r.plan.NotImported(d.at, "`eider key add KEY --secret SECRET`, then `eider zone set ZONE primaries=ADDR%KEY`",
			"zone %s is transferred with a key that is not imported", d.name)
	}
	return key
}

// addPrimaryKey adds the result of primaryKey to the primaries from the named.conf of the BIND backend.
func addPrimaryKey(z *plan.Zone, key string) {
	for i, setting := range z.Settings {
		if strings.HasPrefix(setting, "primaries=") {
			z.Settings[i] = strings.ReplaceAll(setting, ",", key+",") + key
		}
	}
}

func (r *reader) setPrimaries(z *plan.Zone, d *domain) bool {
	key := r.primaryKey(d)
	var texts []string
	for _, m := range d.masters {
		addr, ok := formatAddress(m)
		if _, err := secondary.ParsePrimary(addr + key); !ok || err != nil {
			r.plan.NotImported(d.at, "an IP address", "zone %s: invalid primary address %q", d.name, m)
		} else {
			texts = append(texts, addr+key)
		}
	}
	return r.plan.SetPrimaries(z, texts)
}

// matches converts a list of prefixes and sorts it, since the most specific prefix decides in
// PowerDNS. what and op describe the list in remarks.
func (r *reader) matches(d *domain, what string, op access.Operation, prefixes []string) (out []plan.Match) {
	type entry struct {
		netip.Prefix
		not bool
	}
	var all []entry
	for _, text := range prefixes {
		p, ok := plan.ParsePrefix(strings.TrimPrefix(text, "!"))
		if ok {
			all = append(all, entry{p, text[0] == '!'})
			continue
		}
		r.plan.NotImported(d.at, "`"+suggest.Command("eider acl add --zone ZONE --prefix ADDR --allow=%v", op.Names()[0])+
			"` for each address (for AUTO-NS: those of the zone's name servers)",
			"%s: unsupported address %q", what, text)
		if text[0] == '!' {
			out = append(out, plan.Match{Not: true, Unknown: true})
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(b.Bits(), a.Bits()) })
	for _, e := range all {
		out = append(out, plan.Match{Set: plan.Addresses(e.Prefix), Not: e.not})
	}
	return out
}

// defaultClients is the default of allow-axfr-ips and allow-dnsupdate-from.
var defaultClients = []string{"127.0.0.0/8", "::1"}

// addRules adds the access rules of a zone.
func (r *reader) addRules(z *plan.Zone, d *domain) {
	if !r.isRestrictionOn("disable-axfr") {
		r.addTransferRules(z, d)
	}
	r.addUpdateRules(z, d)
	z.Rules = append(z.Rules, r.queryRules[z.Apex.Lower()]...)
}

func (r *reader) addTransferRules(z *plan.Zone, d *domain) {
	clients := func() []plan.Match {
		from := []plan.Match{}
		for _, list := range [2][]plan.Match{
			r.matches(d, "allow-axfr-ips", access.Transfer, r.listOr("allow-axfr-ips", defaultClients...)),
			r.matches(d, "zone "+d.name+": ALLOW-AXFR-FROM", access.Transfer, d.meta["ALLOW-AXFR-FROM"]),
		} {
			if len(list) > 0 { // each of the lists grants access
				from = append(from, plan.Match{List: list})
			}
		}
		for _, text := range d.meta["TSIG-ALLOW-AXFR"] {
			from = append(from, r.withKey(d, text, []plan.Match{{}})...)
		}
		return from
	}

	z.Rules = append(z.Rules, r.sharedRules(access.Transfer, d.meta["ALLOW-AXFR-FROM"], d.meta["TSIG-ALLOW-AXFR"], clients)...)
}

// addUpdateRules adds the update rules of a zone, or a remark if updates remain denied although the
// configuration suggests otherwise.
func (r *reader) addUpdateRules(z *plan.Zone, d *domain) {
	if z.Secondary() {
		if s, present := r.settings["forward-dnsupdate"]; r.isOn("dnsupdate") && (!present || s.value != "no") {
			r.plan.NotImported(d.at, "send updates to the primary",
				"PowerDNS forwards updates of secondary zones to the primary; Eider refuses them")
		}
		return
	}

	if d.fromFile {
		if r.isOn("dnsupdate") {
			r.plan.Difference(d.at, "`eider acl add --zone ZONE --prefix PREFIX --allow update`",
				"`dnsupdate` is on, but the BIND backend does not support updates; they remain denied")
		}
		return
	}

	keys := d.meta["TSIG-ALLOW-DNSUPDATE"]
	own := d.meta["ALLOW-DNSUPDATE-FROM"]
	if !r.isOn("dnsupdate") {
		if len(keys)+len(own) > 0 {
			r.plan.Difference(d.at, "`eider acl add --zone ZONE --prefix PREFIX --allow update`",
				"zone metadata allows updates, but `dnsupdate` is off; they remain denied")
		}
		return
	}
	if len(keys) == 0 && r.isRestrictionOn("dnsupdate-require-tsig") {
		r.plan.Difference(d.at, "`eider acl add --zone ZONE --key KEY --allow update`",
			"updates remain denied: `dnsupdate-require-tsig` is on, and zones have no `TSIG-ALLOW-DNSUPDATE`")
		return
	}

	z.Rules = append(z.Rules, r.sharedRules(access.Update, own, keys, func() []plan.Match {
		from := r.matches(d, "zone "+d.name+": update ACL", access.Update,
			append(r.listOr("allow-dnsupdate-from", defaultClients...), own...))
		if len(keys) == 0 {
			return from
		}
		var both []plan.Match // clients need one of the keys and a listed address
		for _, text := range keys {
			both = append(both, r.withKey(d, text, from)...)
		}
		return both
	})...)
}

// sharedRules returns the rules that allow op to the clients. Zones with the same metadata share
// the rules, unless creating them added a remark.
func (r *reader) sharedRules(op access.Operation, from, keys []string, clients func() []plan.Match) []access.Rule {
	key := fmt.Sprintf("%d %q %q", op, from, keys)
	if rules, ok := r.rulesByMetadata[key]; ok {
		return rules
	}
	remarks := len(r.plan.Remarks)
	rules, _, _ := plan.Rules(clients(), op) //nolint:errcheck // no element denies a key
	if len(r.plan.Remarks) == remarks {
		if r.rulesByMetadata == nil {
			r.rulesByMetadata = make(map[string][]access.Rule)
		}
		r.rulesByMetadata[key] = rules
	}
	return rules
}

// withKey returns a copy of from whose elements also require a key.
func (r *reader) withKey(d *domain, text string, from []plan.Match) []plan.Match {
	key, ok := r.plan.UseKey(text)
	if !ok {
		r.plan.NotImported(d.at, plan.HintKey,
			"zone %s: key %q is not imported, nor are the settings that use it", d.name, text)
		return nil
	}
	from = slices.Clone(from)
	for i := range from {
		from[i].Key = key
	}
	return from
}

// addSettings converts the NOTIFY targets and the serial policy.
func (r *reader) addSettings(z *plan.Zone, d *domain) {
	r.addNotifySetting(z, d)
	if !z.Secondary() {
		addSerialSetting(z, d)
	}
}

func (r *reader) addNotifySetting(z *plan.Zone, d *domain) {
	var targets []string
	names := d.meta["ALSO-NOTIFY"]
	if d.kind != "NATIVE" {
		names = append(r.list("also-notify"), names...)
	}
	key := "" // PowerDNS signs NOTIFY with the transfer key
	if s, present := r.settings["send-signed-notify"]; !present || s.value != "no" {
		key = r.keySuffix(d.meta["TSIG-ALLOW-AXFR"])
	}

	for _, text := range names {
		addr, ok := formatAddress(text)
		if _, err := notify.Parse(addr + key); !ok || err != nil {
			r.plan.NotImported(d.at, "", "zone %s: invalid NOTIFY target %q", d.name, text)
		} else if !slices.Contains(targets, addr+key) {
			targets = append(targets, addr+key)
			r.reportImplicitTransfer(z, d, addr, key)
		}
	}

	if len(targets) > 0 || len(r.onlyNotify()) == 0 {
		targets = append(targets, takeNotifyTargets(z)...)
	}
	if setting := r.notifySetting(d.at, targets); setting != "" {
		z.Settings = append(z.Settings, "notify="+setting)
	}
}

// onlyNotify returns the networks in which PowerDNS notifies the name servers of a zone.
func (r *reader) onlyNotify() []string { return r.listOr("only-notify", "0.0.0.0/0", "::/0") }

// notifySetting returns the value of the setting notify for additional targets, or "" if none is needed.
func (r *reader) notifySetting(at plan.Location, targets []string) string {
	only := r.onlyNotify()
	slices.Sort(targets)
	setting := r.plan.JoinTargets(at, slices.Compact(targets))
	switch {
	case len(only) == 0 && len(targets) == 0:
		setting = "off"
	case len(only) == 0:
		setting = "only:" + setting
	case len(only) > 2, !slices.Contains(only, "0.0.0.0/0"), !slices.Contains(only, "::/0"):
		r.plan.Difference(r.settings["only-notify"].at, "`eider zone set ZONE notify=only:ADDR`",
			"`only-notify` is ignored: all name servers of a zone are notified")
	}
	return setting
}

func addSerialSetting(z *plan.Zone, d *domain) {
	rule := cmp.Or(d.meta.first("SOA-EDIT-DNSUPDATE"), d.meta.first("SOA-EDIT-API"))
	if strings.EqualFold(d.soaEdit, "EPOCH") {
		rule = d.soaEdit
	}

	switch strings.ToUpper(rule) {
	case "EPOCH":
		z.Settings = append(z.Settings, "serial=unixtime")
	case "DEFAULT", "INCEPTION-INCREMENT":
		z.Settings = append(z.Settings, "serial=dateserial")
	}
}

// takeNotifyTargets removes the setting notify= that a zone of the BIND backend has from named.conf,
// and returns its targets.
func takeNotifyTargets(z *plan.Zone) []string {
	at := slices.IndexFunc(z.Settings, func(s string) bool { return strings.HasPrefix(s, "notify=") })
	if at < 0 {
		return nil
	}
	list := strings.TrimPrefix(strings.TrimPrefix(z.Settings[at], "notify="), "only:")
	z.Settings = slices.Delete(z.Settings, at, at+1)
	if list == "off" {
		return nil
	}
	return strings.Split(list, ",")
}

// reportImplicitTransfer adds a remark if no rule allows a NOTIFY target to transfer the zone.
// PowerDNS allows that temporarily after each NOTIFY.
func (r *reader) reportImplicitTransfer(z *plan.Zone, d *domain, addr, key string) {
	host, _, _ := strings.Cut(addr, "@")
	from, err := netip.ParseAddr(host)
	if err != nil || key != "" {
		return
	}
	if r.isRestrictionOn("disable-axfr") || !r.isOn("primary") || d.kind == "NATIVE" {
		return
	}

	allowsTransfer := func(rule access.Rule) bool {
		return rule.Allow&access.Transfer != 0 && rule.Key == "" &&
			slices.ContainsFunc(rule.Prefixes, func(p netip.Prefix) bool { return p.Contains(from) })
	}
	if !slices.ContainsFunc(z.Rules, allowsTransfer) {
		r.plan.NotImported(d.at, "`"+suggest.Command("eider acl add --zone ZONE --prefix=%v --allow transfer", host)+"`",
			"NOTIFY target %s is not in any transfer ACL; PowerDNS allows transfers for 15 minutes after a NOTIFY, but Eider does not",
			host)
	}
}
