package migrate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// viewDiff describes how a zone in one view differs from the default.
type viewDiff struct {
	view            string
	records         int  // number of view records, including NOTHING
	soaDiffers      bool // the SOA differs in more than the serial
	typesDiffer     int  // number of names in a signed zone that are skipped because their types differ
	losesSignatures bool // only the version of the view is presigned
	presigned       bool // the zone is presigned, so all view records are skipped
	acceptsUpdates  bool // a rule allows updates into the view

	unsupported []string // name and type of each RRset whose type cannot differ by view
}

// mergedZone is a zone that consists of the default records and the records of its views.
type mergedZone struct {
	plan.Zone
	original  *plan.Zone
	lenient   bool
	diffs     []viewDiff  // set by Text
	serials   int         // number of distinct serials
	latestSOA zonefile.RR // the default SOA record with the highest serial; zero unless a view has that
	deferred  []record.Op // view records to add after the cluster has signed the zone
}

// mergeViews returns a zone whose Text includes the records of z.InViews.
func mergeViews(z *plan.Zone, lenient bool) *mergedZone {
	zone := &mergedZone{Zone: *z, original: z, lenient: lenient}
	zone.File = ""
	zone.Include = nil
	zone.FileTTL = 0
	zone.LastTTL = 0
	zone.Text = zone.text
	zone.Alternatives = nil
	return zone
}

// summary formats the number of records per view.
func (z *mergedZone) summary() (text string) {
	for _, d := range z.diffs {
		if d.records > 0 && !d.presigned {
			text += fmt.Sprintf(", including %d for view %s", d.records, d.view)
		}
	}
	return text
}

// text returns the merged zone in zone file format.
func (z *mergedZone) text(ctx context.Context) ([]byte, error) {
	z.diffs = z.diffs[:0]
	z.deferred = nil
	base, err := loadZoneData(ctx, z.original, z.lenient)
	if err != nil {
		return nil, err
	}

	signed := z.Keys != nil && !z.Unsigned
	presigned := base.hasSignatures && !z.Unsigned && !signed

	versions := make([]*zoneData, len(z.InViews))
	for i, in := range z.InViews {
		if versions[i], err = loadZoneData(ctx, in.Zone, z.lenient); err != nil {
			return nil, fmt.Errorf("in view %s: %w", in.View, err)
		}
	}
	if z.Private && !signed && !presigned {
		base.keepNameServers(z.Apex.Lower(), versions)
	}

	var viewText []byte
	serial := base.serial
	serials := map[uint32]bool{base.serial: true}
	for i, in := range z.InViews {
		other := versions[i]
		d := viewDiff{view: in.View, presigned: presigned, soaDiffers: !bytes.Equal(record.WithSerial(other.soa, base.serial), base.soa)}
		d.losesSignatures = other.hasSignatures && !in.Zone.Unsigned && !base.hasSignatures
		d.acceptsUpdates = z.UpdatesView(in.View)
		serials[other.serial] = true
		if int32(other.serial-serial) > 0 { // keep the highest (RFC 1982), so that the secondaries of all views follow
			serial = other.serial
		}

		for _, rr := range base.viewRecords(other, &d, signed) {
			d.records++
			switch {
			case signed:
				z.deferred = append(z.deferred, record.AddOp("", rr.Name, rr.Type, 0, rr.Data))
			case !presigned:
				viewText = append(zonefile.AppendRR(viewText, rr), '\n')
			}
		}
		z.diffs = append(z.diffs, d)
	}

	z.serials = len(serials)

	var b []byte
	for _, rr := range base.records {
		if rr.Type == record.TypeSOA && serial != base.serial {
			z.latestSOA = rr
			z.latestSOA.Data = record.WithSerial(rr.Data, serial)
			if !presigned && !signed { // a signature covers the serial
				rr = z.latestSOA
			}
		}
		b = append(zonefile.AppendRR(b, rr), '\n')
	}
	return append(b, viewText...), nil
}

// zoneData is the parsed content of one version of a zone.
type zoneData struct {
	records []zonefile.RR
	soa     []byte
	serial  uint32
	names   map[record.Name][]record.RRset // by lower-case owner, sorted by type; without SOA and DNSSEC records

	hasSignatures bool
}

// loadZoneData parses a zone from the same source as readContent.
func loadZoneData(ctx context.Context, z *plan.Zone, lenient bool) (*zoneData, error) {
	var fileErr error
	if z.File != "" {
		zd, err := parseZoneData(z, z.File, nil, lenient)
		if !triesOldTools(z, err) {
			return zd, err
		}
		fileErr = err
	}

	b, err := z.Text(ctx)
	if err != nil {
		return nil, cmp.Or(fileErr, err)
	}
	return parseZoneData(z, z.Source(), b, lenient)
}

func parseZoneData(z *plan.Zone, path string, text []byte, lenient bool) (*zoneData, error) {
	zd := &zoneData{names: make(map[record.Name][]record.RRset)}
	o := readOptions(z, nil, lenient)
	if text != nil {
		o.Content = bytes.NewReader(text)
	}
	_, err := zonefile.ReadFile(path, o, func(rr zonefile.RR) error {
		zd.records = append(zd.records, rr)
		zd.hasSignatures = zd.hasSignatures || rr.Type == record.TypeRRSIG
		if soa, ok := record.ParseSOA(rr.Data); ok && rr.Type == record.TypeSOA {
			zd.soa = rr.Data
			zd.serial = soa.Serial
		}

		if rr.Type == record.TypeSOA || rr.Type == record.TypeBINDSigning || record.MadeBySigning(rr.Type, rr.Name.Equal(z.Apex)) {
			return nil
		}

		owner := rr.Name.Lower()
		sets := zd.names[owner]
		at, found := slices.BinarySearchFunc(sets, rr.Type, func(r record.RRset, t record.Type) int { return cmp.Compare(r.Type, t) })
		if !found {
			sets = slices.Insert(sets, at, record.RRset{Type: rr.Type, TTL: rr.TTL})
			zd.names[owner] = sets
		}
		if i, found := record.SearchRData(rr.Type, sets[at].Data, rr.Data); !found {
			sets[at].Data = slices.Insert(sets[at].Data, i, rr.Data)
		}
		return nil
	})
	return zd, err
}

// keepNameServers reduces zd to the SOA and NS records of its apex, and the delegations whose DS records all
// versions share, since a view cannot have these. It also keeps the shared addresses of their name servers.
func (zd *zoneData) keepNameServers(apex record.Name, versions []*zoneData) {
	isShared := func(owner record.Name, t record.Type) bool {
		set := zd.rrset(owner, t)
		differs := func(other *zoneData) bool { return !set.SameData(other.rrset(owner, t)) }
		return len(set.Data) > 0 && !slices.ContainsFunc(versions, differs)
	}

	isCut := map[record.Name]bool{}
	isServer := map[record.Name]bool{}
	for owner := range zd.names {
		if owner == apex || isShared(owner, record.TypeDS) {
			isCut[owner] = true
			for _, server := range zd.rrset(owner, record.TypeNS).Data {
				isServer[record.Name(server).Lower()] = true
			}
		}
	}

	isRemoved := func(owner record.Name, t record.Type) bool {
		if t == record.TypeSOA || t == record.TypeNS || t == record.TypeDS {
			return !isCut[owner]
		}
		return !t.Address() || !isServer[owner] || !isShared(owner, t)
	}

	zd.records = slices.DeleteFunc(zd.records, func(rr zonefile.RR) bool { return isRemoved(rr.Name.Lower(), rr.Type) })
	for owner, sets := range zd.names {
		zd.names[owner] = slices.DeleteFunc(slices.Clone(sets), func(set record.RRset) bool { return isRemoved(owner, set.Type) })
	}
}

// rrset returns an RRset of a name in lower case, which is empty if it does not exist.
func (zd *zoneData) rrset(owner record.Name, t record.Type) *record.RRset {
	if at := slices.IndexFunc(zd.names[owner], func(set record.RRset) bool { return set.Type == t }); at >= 0 {
		return &zd.names[owner][at]
	}
	return &record.RRset{}
}

// viewRecords returns the records that turn zd into other for the clients of a view. In a signed
// zone, a name must have the same types in all views.
func (zd *zoneData) viewRecords(other *zoneData, d *viewDiff, signed bool) (out []zonefile.RR) {
	owners := make([]record.Name, 0, len(zd.names))
	for owner := range zd.names {
		owners = append(owners, owner)
	}
	for owner := range other.names {
		if zd.names[owner] == nil {
			owners = append(owners, owner)
		}
	}
	slices.Sort(owners)

	for _, owner := range owners {
		existing := zd.names[owner]
		want := other.names[owner]
		if signed && !slices.EqualFunc(existing, want, func(a, b record.RRset) bool { return a.Type == b.Type }) {
			d.typesDiffer++
			continue
		}

		own, lost := record.ViewOverrides(d.view, existing, want)
		if overrides := len(own) > 0 && len(existing) > 0; overrides && d.acceptsUpdates && !signed {
			// An update that deletes an RRset of the view would otherwise uncover the default one.
			own, lost = record.ViewOverridesKeeping(d.view, existing, want, []record.Type{record.Nothing})
		}
		for _, set := range lost {
			d.unsupported = append(d.unsupported, owner.String()+" "+zonefile.TypeString(set.Type))
		}
		for _, data := range own {
			out = append(out, zonefile.RR{Name: owner, Type: record.TypeView, Data: data})
		}
	}
	return out
}

// reportViews adds remarks about differences between views that are not imported.
func (im *Importer) reportViews(task *task) {
	if task.merged == nil || task.err != nil {
		return
	}
	task.Records += len(task.merged.deferred)
	for _, d := range task.merged.diffs {
		at := task.zone.At
		getsDefaults := (d.presigned && d.records > 0) || d.typesDiffer > 0
		switch {
		case getsDefaults && task.zone.Private:
			task.err = fmt.Errorf("it is signed, so clients of view %s would get records that only another view has; "+
				"use --unsigned if no client validates it, or `--view NAME` into a separate cluster", d.view)
			return
		case d.presigned && d.records > 0:
			im.Plan.NotImported(at,
				"provide the keys, so that the cluster signs the zone; or remove the DS record from the parent zone and use --unsigned",
				"presigned zones cannot differ by view: clients of view %s get the default records", d.view)
		case d.typesDiffer > 0:
			im.Plan.NotImported(at, "a separate zone with `eider acl add --zone ZONE --prefix PREFIX --allow query --hidden`; "+
				"or remove the DS record from the parent zone and use --unsigned",
				"in a signed zone, a name must have the same types in all views: clients of view %s get the default records for %s",
				d.view, phrase.Count(d.typesDiffer, "name"))
		case len(d.unsupported) > 0:
			im.Plan.NotImported(at, "`eider record add` without a view, if all views may see the records and their delegation",
				"%s of zone %s in view %s, whose type cannot differ by view: %s", phrase.Count(len(d.unsupported), "RRset"),
				task.zone.Apex, d.view, strings.Join(d.unsupported[:min(len(d.unsupported), maxShown)], ", "))
		}
		if d.losesSignatures {
			im.Plan.NotImported(at, "`--view NAME` into a separate cluster", "the signatures of zone %s in view %s", task.zone.Apex, d.view)
		}
		if d.soaDiffers {
			im.Plan.Difference(at, "", "the SOA record cannot differ by view: clients of view %s get the default one", d.view)
		}
	}

	isPresigned := slices.ContainsFunc(task.merged.diffs, func(d viewDiff) bool { return d.presigned })
	if isPresigned && task.merged.latestSOA.Data != nil {
		im.Plan.NotImported(task.zone.At, "force a transfer on the secondaries of that view",
			"the later serial of a view: the signatures of zone %s cover the default one", task.zone.Apex)
	} else if task.merged.serials > 1 {
		im.Plan.Difference(task.zone.At, "",
			"the serial cannot differ by view: the highest is used, so that the secondaries of all views keep updating")
	}
}
