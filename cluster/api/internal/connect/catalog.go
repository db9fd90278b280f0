package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A secondary that needs many zones follows a catalog zone (RFC 9432), which lists them as its members.
// The zone setting "feed" of the catalog says what the cluster does for such secondaries: with
// record.FeedNotify, the members use the NOTIFY targets of the catalog, and with record.FeedAllZones,
// new zones also become members. addZones adds the existing zones, one batch per request.

const (
	// A request adds at most batchZones zones, which fit into one change, and reads at most scannedZones.
	batchZones   = 400
	scannedZones = 10_000
	// maxNamedZones is the maximum number of zones in a message.
	maxNamedZones = 10
)

// checkQueryACL returns an error if the cluster or the file of a node sets a query_acl that may refuse
// clients, which the secondary would answer.
func checkQueryACL(s *admin.Server, nodes []monitor.NodeStatus) error {
	view, err := s.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	stored := replicated.Read(view)
	for _, key := range []string{"query_acl.allow", "query_acl.deny"} {
		values := []string{stored[key]}
		for i := range nodes {
			if report := nodes[i].Conditions.Settings; report != nil {
				values = append(values, report.File[key].Value)
			}
		}

		for _, value := range values {
			prefixes := strings.Split(value, ",")
			allowsAll := key == "query_acl.allow" && slices.Contains(prefixes, "0.0.0.0/0") && slices.Contains(prefixes, "::/0")
			if value != "" && !allowsAll {
				return invalid("force", "%s restricts queries, but the secondary will answer all clients; "+
					"restrict it, too, or accept that, and use --force", key)
			}
		}
	}
	return nil
}

// prepareCatalog finds or creates the catalog of a secondary, and makes its members use its NOTIFY targets.
// Afterwards, a.names[0] is the catalog.
func (a *attempt) prepareCatalog(ctx context.Context) error {
	view, err := a.sandbox.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	if a.allZones {
		catalog := allZonesCatalog(view)
		if catalog == "" && a.hasFormerCatalog(view) {
			a.names = []record.Name{a.connection.Zone}
			return a.setFeed(ctx, view, record.FeedAllZones)
		}
		if catalog == "" {
			return a.createCatalog(ctx, view)
		}
		a.names = []record.Name{catalog}
	}

	catalog := a.names[0]
	if view.ZoneSetting(catalog, record.ZoneCatalog) == nil {
		return invalid("catalog", "%v is not a catalog; to create one, run `%s`, or use --all-zones",
			catalog, suggest.Command("eider zone create %v --ns invalid catalog=producer", catalog))
	}

	a.warnAboutUnequalMembers(view)
	if record.Feed(view.ZoneSetting(catalog, record.ZoneFeed)).Notifies() {
		return nil
	}
	return a.setFeed(ctx, view, record.FeedNotify)
}

// hasFormerCatalog reports whether the secondary follows a catalog that has lost feed=all-zones.
func (a *attempt) hasFormerCatalog(view store.Reader) bool {
	return a.connection != nil && a.connection.AllZones &&
		string(view.ZoneSetting(a.connection.Zone, record.ZoneCatalog)) == record.CatalogProducer
}

// setFeed changes the setting feed of the catalog, a.names[0], in the sandbox.
func (a *attempt) setFeed(ctx context.Context, view store.Reader, feed record.Feed) error {
	var c record.Change
	replaceSetting(&c, view, a.names[0], record.ZoneFeed, []byte(feed))
	return commit(ctx, a.sandbox, c)
}

// allZonesCatalog returns the catalog with feed=all-zones, or "" if there is none.
func allZonesCatalog(view store.Reader) record.Name {
	catalog, _ := record.AllZonesCatalog(view, view.Setting(record.SettingAllZones))
	return catalog
}

// createCatalog creates the catalog of all zones, under a name that no zone has. A deleted zone keeps
// its name if access rules name it, since they would apply to the catalog.
func (a *attempt) createCatalog(ctx context.Context, view store.Reader) error {
	catalog := record.MustName("all-zones.invalid.")
	rules := feedRules(view)
	for n := 2; ; n++ {
		if _, exists := view.FindZone(catalog); !exists && !rules.Closed[catalog] && !rules.Fed[catalog] {
			break
		}
		catalog = record.MustName(fmt.Sprintf("all-zones-%d.invalid.", n))
	}

	a.names = []record.Name{catalog}
	invalidName := record.MustName("invalid.") // RFC 9432 section 4.1
	data, err := zoneconfig.ZoneData(catalog, invalidName, invalidName, nil)
	if err != nil {
		return err
	}

	return commit(ctx, a.sandbox, record.Change{
		Pre: []record.Precondition{record.SettingIs(record.SettingAllZones, slices.Clone(view.Setting(record.SettingAllZones)))},
		Ops: []record.Op{
			record.CreateZoneOp(catalog, zoneconfig.DefaultTTL, data),
			settingOp(catalog, record.ZoneCatalog, []byte(record.CatalogProducer)),
			settingOp(catalog, record.ZoneFeed, []byte(record.FeedAllZones)),
		},
	})
}

// feedRules passes the settings that store the access rules to record.ReadFeedRules.
func feedRules(view store.Reader) record.FeedRules {
	return record.ReadFeedRules(func(yield func([]byte) bool) {
		for n := record.SettingRules; n < record.SettingRules+record.MaxCredentials && yield(view.Setting(n)); n++ {
			continue
		}
	})
}

// warnAboutUnequalMembers warns of the members that the secondary cannot serve as the cluster does. They
// all stay in the catalog, which other secondaries may follow.
func (a *attempt) warnAboutUnequalMembers(view store.Reader) {
	var withViews, followers []record.Name
	isMember := func(apex record.Name) bool { return slices.Contains(record.CatalogsOf(view, apex), a.names[0]) }
	for zone := range view.Zones() {
		if hasClientViews(view, zone) && isMember(zone.Apex) {
			withViews = append(withViews, zone.Apex)
		}
		if a.isPrimaryOf(view, zone.Apex) && isMember(zone.Apex) {
			followers = append(followers, zone.Apex)
		}
	}

	if len(withViews) > 0 {
		a.warnings = append(a.warnings, "the secondary gives all clients the same records for members with views: "+nameSome(withViews))
	}
	if len(followers) > 0 {
		a.warnings = append(a.warnings,
			"the secondary is a primary of these members, so keep their configuration there: "+nameSome(followers))
	}
}

// warnAboutMembers names the present and future members that are for private use, or whose own setting
// notify keeps messages from the secondary. Imported zones often have one. It also sets isPrimary.
func (a *attempt) warnAboutMembers(view store.Reader) {
	catalog := a.names[0]
	rules := feedRules(view)
	filter := record.FeedFilter{State: view, Catalog: catalog, Rules: func() record.FeedRules { return rules }}
	var unnotified, withOtherKey, private []record.Name
	for zone := range view.Zones() {
		if a.isPrimaryOf(view, zone.Apex) {
			a.isPrimary = true
			continue
		}
		isMember := slices.Contains(record.CatalogsOf(view, zone.Apex), catalog)
		if !isMember && (!a.allZones || filter.Excludes(zone.Apex, hasClientViews(view, zone)) != "") {
			continue
		}

		own, _ := notify.Decode(view.ZoneSetting(zone.Apex, record.ZoneNotify)) // an invalid one has no targets
		i := slices.IndexFunc(own.Targets, func(t notify.Target) bool { return t.Addr == a.secondary })
		switch {
		case i < 0 && (own.Off || own.Only):
			unnotified = append(unnotified, zone.Apex)
		case i >= 0 && own.Targets[i].Key != "" && own.Targets[i].Key != a.key:
			withOtherKey = append(withOtherKey, zone.Apex)
		}
		if a.allZones && isForPrivateUse(zone.Apex) {
			private = append(private, zone.Apex)
		}
	}

	if len(unnotified) > 0 {
		a.warnings = append(a.warnings, "these zones have notify=off or only:, so the secondary gets their changes only at its next "+
			"refresh, and --wait ignores it: "+nameSome(unnotified)+
			"; set notify= without these words, for many zones with `eider zone set -`")
	}
	if len(withOtherKey) > 0 {
		a.warnings = append(a.warnings, "these zones notify the secondary with another key, which its new text refuses: "+
			nameSome(withOtherKey)+"; remove that target with `eider zone set ZONE notify=`, or with its key: `eider disconnect KEY`")
	}
	if len(private) > 0 {
		a.warnings = append(a.warnings, "the secondary publishes these zones for private use: "+nameSome(private)+
			"; to keep one from it, run `eider zone set ZONE member= feed=off`")
	}
	if view.ZoneSetting(catalog, record.ZoneHeld) != nil {
		a.warnings = append(a.warnings, fmt.Sprintf("a restore holds back the catalog, so the secondary gets it only after `%s`",
			suggest.Command("eider zone refresh %v --confirm-removals", catalog)))
	}
}

// privateDomains are reserved or customary for private networks (RFC 6303, RFC 6762 appendix G, RFC 8375).
var privateDomains = func() (domains []record.Name) {
	texts := strings.Fields("home.arpa internal intranet private corp home lan local " +
		"10.in-addr.arpa 168.192.in-addr.arpa 254.169.in-addr.arpa c.f.ip6.arpa d.f.ip6.arpa 8.e.f.ip6.arpa")
	for n := 16; n <= 31; n++ { // 172.16.0.0/12 (RFC 1918)
		texts = append(texts, fmt.Sprintf("%d.172.in-addr.arpa", n))
	}
	for n := 64; n <= 127; n++ { // 100.64.0.0/10 (RFC 7793)
		texts = append(texts, fmt.Sprintf("%d.100.in-addr.arpa", n))
	}

	for _, text := range texts {
		domains = append(domains, record.MustName(text+"."))
	}
	return domains
}()

func isForPrivateUse(apex record.Name) bool { return slices.ContainsFunc(privateDomains, apex.In) }

// isPrimaryOf reports whether the secondary of a request is a primary of a zone.
func (r *request) isPrimaryOf(view store.Reader, apex record.Name) bool {
	value := view.ZoneSetting(apex, record.ZoneSecondary)
	if value == nil {
		return false
	}
	primaries, _ := secondary.DecodePrimaries(value) // an invalid setting has none
	return slices.ContainsFunc(primaries, func(p secondary.Primary) bool { return p.Addr == r.secondary })
}

func hasClientViews(view store.Reader, zone record.Zone) bool {
	for range view.InViewsOf(zone) {
		return true
	}
	return false
}

// nameSome lists up to maxNamedZones zones for a message, and counts the others.
func nameSome(zones []record.Name) string {
	var names []string
	for _, apex := range zones[:min(len(zones), maxNamedZones)] {
		names = append(names, apex.String())
	}
	return strings.Join(names, ", ") + phrase.AndMore(", ", len(zones)-len(names))
}

// errNothingToAdd ends a batch without a change.
var errNothingToAdd = errors.New("no zone to add")

// addZones adds the next zones after an apex to the catalog of all zones, in one change. It sets the
// fields of out that describe the batch.
func addZones(ctx context.Context, s *admin.Server, after string, out *client.Connection) (err error) {
	var from record.Name
	if after != "" {
		if from, err = record.ParseName(after); err != nil {
			return operator.InLabeledField("after", err)
		}
	}

	ctx = operator.WithoutRequest(ctx)
	res, err := record.Edit(ctx, "the catalog", s.As(operator.CallerOf(ctx)).Propose, nil, func() (record.Change, error) {
		view, _, err := s.View(ctx)
		if err != nil {
			return record.Change{}, err
		}
		defer view.Close()
		return planBatch(view, from, out)
	})
	if err != nil && !errors.Is(err, errNothingToAdd) {
		return fmt.Errorf("the secondary is connected, but its catalog lacks zones; repeat the command: %w", err)
	}

	out.Index = max(out.Index, res.Index)
	return nil
}

// staysIn reports whether a zone is a member of a catalog, and is not moving out of it. A catalog still
// lists a zone during a part of its move, so a new secondary can get the zone and then delete it.
func staysIn(view store.Reader, apex, catalog record.Name) bool {
	member, _ := record.DecodeMember(view.ZoneSetting(apex, record.ZoneMember)) // an invalid value names no catalog
	return member.From != catalog && slices.Contains(record.CatalogsOf(view, apex), catalog)
}

// planBatch returns the change that adds the next zones after an apex to the catalog of all zones, or
// errNothingToAdd. It overwrites the fields of out that describe the batch, so it can be repeated after a
// conflict. out.Next is where the next batch starts, and is empty after the last one.
func planBatch(view store.Reader, after record.Name, out *client.Connection) (c record.Change, err error) {
	catalog := allZonesCatalog(view)
	rules := feedRules(view)
	if catalog == "" {
		return c, errors.New("no catalog has feed=all-zones")
	}

	filter := record.FeedFilter{State: view, Catalog: catalog, Rules: func() record.FeedRules { return rules }}
	c.Pre = append(c.Pre, record.SettingIs(record.SettingAccess, slices.Clone(view.Setting(record.SettingAccess))))
	replaceSetting(&c, view, catalog, record.ZoneFeed, []byte(record.FeedAllZones)) // marks the change as a batch

	out.Catalog = catalog.String()
	out.Added = 0
	out.LeftOut = nil
	out.Next = ""

	scanned := 0
	member := record.Member{Catalog: catalog}.Encode()
	for zone := range view.ZonesAfter(after) {
		if out.Added == batchZones || scanned == scannedZones {
			out.Next = after.String()
			break
		}
		scanned++
		after = zone.Apex

		if zone.Apex.Equal(catalog) || staysIn(view, zone.Apex, catalog) {
			continue
		}
		if why := filter.Excludes(zone.Apex, hasClientViews(view, zone)); why != "" {
			out.LeftOut = append(out.LeftOut, client.LeftOut{Zone: zone.Apex.String(), Reason: string(why)})
			continue
		}

		replaceSetting(&c, view, zone.Apex, record.ZoneMember, member)
		out.Added++
	}

	if out.Added == 0 {
		return c, errNothingToAdd
	}
	return c, nil
}
