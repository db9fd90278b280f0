package migrate

import (
	"context"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// BIND notifies the name servers of each version of a zone, at the addresses that they have in its view.
// The cluster finds most of them by the prefixes and views of its access rules. Rules with a key say little
// about addresses, so for their zones the import puts what BIND knows into the setting notify.

// viewResolver looks up name servers in the primary zones of views.
type viewResolver struct {
	lenient bool
	zones   map[*plan.Zone]*serverData
}

// serverData is the part of a zone that NOTIFY depends on.
type serverData struct {
	servers   []record.Name // of the NS records at the apex, except for the MNAME
	addresses map[record.Name][]netip.Addr
}

// read returns the data of a zone. It is empty for a secondary zone, and for an invalid one, which the dry
// run reports.
func (r *viewResolver) read(ctx context.Context, z *plan.Zone) *serverData {
	if data := r.zones[z]; data != nil {
		return data
	}

	data := &serverData{addresses: map[record.Name][]netip.Addr{}}
	r.zones[z] = data
	if z.Secondary() {
		return data
	}
	content, err := loadZoneData(ctx, z, r.lenient)
	if err != nil {
		return data
	}

	primary, _, _ := record.NameFromWire(content.soa)
	for _, server := range content.rrset(z.Apex.Lower(), record.TypeNS).Data {
		if !primary.Equal(record.Name(server)) {
			data.servers = append(data.servers, record.Name(server).Lower())
		}
	}

	for _, rr := range content.records {
		if addr, ok := netip.AddrFromSlice(rr.Data); ok && rr.Type.Address() {
			data.addresses[rr.Name.Lower()] = append(data.addresses[rr.Name.Lower()], addr.Unmap())
		}
	}
	return data
}

// serversOf returns the addresses that the name servers of a zone have in a view.
func (r *viewResolver) serversOf(ctx context.Context, z *plan.Zone, view *plan.ClientView) (addresses []netip.Addr) {
	for _, server := range r.read(ctx, z).servers {
		if enclosing := view.ZoneOf(server); enclosing != nil {
			addresses = append(addresses, r.read(ctx, enclosing).addresses[server]...)
		}
	}
	return addresses
}

// listNameServers completes the setting notify of the new zones that are merged from views.
func (im *Importer) listNameServers(ctx context.Context) {
	resolver := &viewResolver{lenient: im.Lenient, zones: map[*plan.Zone]*serverData{}}
	for i := range im.tasks {
		z := im.tasks[i].zone
		hasKeys := slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return r.Key != "" }) ||
			slices.ContainsFunc(z.Notify().Targets, func(t notify.Target) bool { return t.Key != "" })
		if !im.tasks[i].exists && len(z.Versions) > 0 && hasKeys {
			im.listNameServersOf(ctx, z, resolver)
		}
	}
}

func (im *Importer) listNameServersOf(ctx context.Context, z *plan.Zone, resolver *viewResolver) {
	listed := z.Notify().Targets
	var notified, missed []notify.Target
	for _, version := range z.Versions {
		if setting := version.Zone.Notify(); setting.Off || setting.Only {
			continue
		}

		for _, addr := range resolver.serversOf(ctx, version.Zone, version.View) {
			target := version.View.NotifyTarget(addr)
			if slices.Contains(im.Plan.Listens, target.Addr) {
				continue
			}
			notified = append(notified, target)

			// An entry for an address replaces the message that it would get as a name server.
			isReplaced := slices.ContainsFunc(listed, func(other notify.Target) bool { return other.Addr == target.Addr })
			isCovered := slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return hasAddress(r.Prefixes, addr) })
			isFound := version.View.ServesInternet() && (isCovered || !isHidden(z))
			if isReplaced || (!isFound && needsKeyToTransfer(version.Zone, addr)) {
				missed = append(missed, target)
			}
		}
	}

	if !im.reachesOtherViews(ctx, z, resolver, notified) {
		im.Plan.AddNotifyTargets(z, missed, false)
		return
	}

	im.Plan.AddNotifyTargets(z, notified, true)
	im.Plan.ZoneRemark(z, access.Notify, plan.Remark{
		Code: "notify_shared", Instead: "`eider zone set ZONE notify=only:ADDR,ADDR`, for further servers",
		What: "NOTIFY goes only to the servers that the old server finds in its own zones, so that other views do not learn of the zone",
	})
}

// reachesOtherViews reports whether the cluster would announce a hidden zone to the address that one of its
// name servers has in a view without it. notified are the name servers that the old server notifies.
func (im *Importer) reachesOtherViews(ctx context.Context, z *plan.Zone, resolver *viewResolver, notified []notify.Target) bool {
	if setting := z.Notify(); !isHidden(z) || setting.Off || setting.Only {
		return false
	}

	isStranger := func(addr netip.Addr) bool {
		isCovered := slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return r.Key != "" && hasAddress(r.Prefixes, addr) })
		isClient := slices.ContainsFunc(z.Versions, func(version plan.ClientViewVersion) bool {
			return version.View.Clients.Contains(addr)
		})
		return isCovered && !isClient && !slices.ContainsFunc(notified, func(t notify.Target) bool { return t.Addr.Addr() == addr })
	}

	for _, view := range im.Plan.Merged {
		for _, version := range z.Versions {
			if slices.ContainsFunc(resolver.serversOf(ctx, version.Zone, view), isStranger) {
				return true
			}
		}
	}
	return false
}

// needsKeyToTransfer reports whether an address may transfer a zone, but only with a key.
func needsKeyToTransfer(z *plan.Zone, addr netip.Addr) (needsKey bool) {
	for _, r := range z.Rules {
		if r.Allow&access.Transfer == 0 || (len(r.Prefixes) > 0 && !hasAddress(r.Prefixes, addr)) {
			continue
		}
		if r.Key == "" {
			return false
		}
		needsKey = true
	}
	return needsKey
}

func hasAddress(prefixes []netip.Prefix, addr netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

func isHidden(z *plan.Zone) bool {
	return slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return r.Hidden })
}
