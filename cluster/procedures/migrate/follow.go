package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// planFollowing decides which zones become secondaries of Follow.
func (im *Importer) planFollowing(ctx context.Context) {
	key := im.Follow.Key
	if key != "" && im.Node != nil && !slices.ContainsFunc(im.Plan.Keys, func(k plan.Key) bool { return k.Name == key }) {
		if _, err := im.Node.Key(ctx, key); err != nil {
			im.blocker = fmt.Errorf("cannot follow with key %v, which is not imported: %w; add it with `eider key add`", key, err)
		}
	}

	var members consensus.Members
	if im.Node != nil {
		members, _ = im.Node.Members(ctx) // without them, the zones follow, and health reports failed transfers
	}

	promoted := im.findPromoted(ctx)
	for i := range im.tasks {
		task := &im.tasks[i]
		isPrimaryOnBoth := task.exists && !task.isSecondary && !task.zone.Secondary()
		if isPrimaryOnBoth && !task.completesSigning && !promoted[task] {
			im.chooseContent(ctx, task)
			task.compareSerial()
		}
		switch {
		case promoted[task]:
			goBack := suggest.Command("eider zone set %v primaries=%v", task.zone.Apex, im.Follow)
			task.staysBecause = "it was promoted; to go back: " + goBack
		case task.err != nil:
			task.staysBecause = "it cannot be imported"
		case task.zone.Secondary() || task.isSecondary:
			task.staysBecause = "it is a secondary zone already, and keeps its primaries"
		case task.merged != nil || task.hasLocal:
			task.staysBecause = "a transfer would lose its views, pools or ALIAS records; make changes on both servers"
		case task.zone.Converted != "":
			task.staysBecause = "a transfer would undo the conversion of its " + task.zone.Converted + "; make changes on both servers"
		case task.mayGetLostVersion(members.Nodes, im.Follow):
			task.staysBecause = "the nodes might transfer it from a view that is not imported; make changes on both servers or, " +
				"if they are in no such view: " + suggest.Command("eider zone set %v primaries=%v", task.zone.Apex, im.Follow)
		case task.zone.Unsigned:
			task.staysBecause = "a transfer would bring its signatures back; make changes on both servers"
		case slices.Contains(task.zone.Settings, "catalog="+record.CatalogProducer):
			task.staysBecause = "the cluster produces this catalog"
		case task.served == nil && isHiddenFrom(members.Nodes, key, task.zone):
			task.staysBecause = "the nodes are in no view that has it; make changes on both servers"
		case task.exists && !im.hasSameRecords(ctx, task):
			task.staysBecause = "it has other records in the cluster; to discard them: " +
				suggest.Command("eider zone set %v primaries=%v", task.zone.Apex, im.Follow)
		case task.exists && im.hasUnservedRecords(ctx, task):
			task.staysBecause = "the old server does not serve all records of its file; reload it there or, to discard them: " +
				suggest.Command("eider zone set %v primaries=%v", task.zone.Apex, im.Follow)
		default:
			task.follows = true
		}
	}
}

// mayGetLostVersion reports whether the old server might send a node another version than the imported one.
func (t *task) mayGetLostVersion(nodes []consensus.Member, old secondary.Primary) bool {
	if t.zone.LostClients == nil {
		return false
	}

	servesOther := len(t.differences) > 0                // in its serial or its keys
	if servesOther || old.Key != "" || len(nodes) == 0 { // a key may select any view
		return true
	}

	return slices.ContainsFunc(nodes, func(node consensus.Member) bool {
		address, err := netip.ParseAddrPort(node.Address)
		from := address.Addr()
		to := old.Addr.Addr()
		isSource := err == nil && from.Is4() == to.Is4() && from.IsLoopback() == to.IsLoopback()
		return !isSource || t.zone.LostClients.Contains(from)
	})
}

// isHiddenFrom reports whether a zone exists only in some views, and none of its rules admits a node. key
// is that of the nodes, and may be empty.
func isHiddenFrom(nodes []consensus.Member, key record.Name, zone *plan.Zone) bool {
	if len(nodes) == 0 || !isHidden(zone) {
		return false
	}

	for _, node := range nodes {
		address, err := netip.ParseAddrPort(node.Address)
		admits := func(r access.Rule) bool {
			hasAddress := len(r.Prefixes) == 0 || plan.Addresses(r.Prefixes...).Contains(address.Addr())
			return hasAddress && (r.Key == "" || r.Key.Equal(key)) && !slices.Contains(r.ExceptKeys, key.Lower())
		}
		if err != nil || slices.ContainsFunc(zone.Rules, admits) { // a host name may have any address
			return false
		}
	}
	return true
}

// hasSameRecords reports whether a transfer would keep the records of an existing zone. It must not discard
// changes that were made in the cluster.
func (im *Importer) hasSameRecords(ctx context.Context, existing *task) bool {
	var dump bytes.Buffer
	_, dumpErr := im.Node.Dump(ctx, existing.zone.Apex, &dump)
	here, hereErr := readUnsigned(zoneload.TextSource("the cluster", existing.zone.Apex, bytes.NewReader(dump.Bytes())))
	src, srcErr := existing.source(ctx, im.Lenient)
	there, thereErr := readUnsigned(src)
	if errors.Join(dumpErr, hereErr, srcErr, thereErr) != nil {
		return false
	}

	generated, err := im.Node.GeneratedContent(ctx, here)
	return err == nil && sumRecords(here, generated.Records) == sumRecords(there, generated.Records)
}

// hasUnservedRecords reports whether the file of a zone has records that the old server has not loaded yet.
// It is false if this host cannot tell.
func (im *Importer) hasUnservedRecords(ctx context.Context, existing *task) bool {
	if existing.served == nil || record.SerialLess(existing.Serial, existing.served.serial) {
		return false
	}

	// A database needs no reload. With rules for queries, this host may get another view than the nodes.
	if existing.zone.File == "" || slices.ContainsFunc(existing.zone.Rules, func(r access.Rule) bool { return r.Allow == access.Query }) {
		return false
	}

	served, transferErr := im.transfer(ctx, existing.zone.Apex)
	src, srcErr := existing.source(ctx, im.Lenient)
	file, fileErr := readUnsigned(src)
	return errors.Join(transferErr, srcErr, fileErr) == nil && lacksRecords(served, file)
}

// lacksRecords reports whether a zone lacks a record of another version, apart from the SOA record.
func lacksRecords(zone, other *draft.Content) bool {
	var present draft.RecordSet
	for set := range zone.RRsets() {
		for _, data := range set.Data {
			present.Add(set.Name, set.Type, data)
		}
	}

	for set := range other.RRsets() {
		isMissing := func(data []byte) bool { return !present.Has(set.Name, set.Type, data) }
		if set.Type != record.TypeSOA && slices.ContainsFunc(set.Data, isMissing) {
			return true
		}
	}
	return false
}

// readUnsigned returns a zone as a load would store it, without its serial and the results of signing.
func readUnsigned(src zoneload.Source) (*draft.Content, error) {
	content := draft.New(src.Zone, draft.Bounds{})
	err := zoneload.EachRecord(src, func(apex record.Name, rr zonefile.RR) error {
		if record.MadeBySigning(rr.Type, rr.Name.Equal(apex)) || rr.Type == record.TypeBINDSigning || rr.Type == record.TypeZONEMD {
			return nil
		}
		if rr.Type == record.TypeSOA {
			rr.Data = record.WithSerial(rr.Data, 0)
		}
		return content.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
	})
	return content, err
}

var sumSeed = maphash.MakeSeed()

// sumRecords returns a checksum of a zone without its generated DS records, which the import of a signed
// child zone adds.
func sumRecords(content *draft.Content, generated draft.GeneratedRecords) (sum uint64) {
	for set := range content.RRsets() {
		for _, data := range set.Data {
			if set.Type != record.TypeDS || !record.HasRData(set.Type, generated.GeneratedOf(&set), data) {
				sum += maphash.Bytes(sumSeed, fmt.Appendf(nil, "%v %d %d %x", set.Name.Lower(), set.Type, set.TTL, data))
			}
		}
	}
	return sum
}

// follow makes zones secondary. It follows the loads, since signing can only adopt the keys of a primary zone.
func (im *Importer) follow(ctx context.Context) error {
	var changes []record.Change
	for i := range im.tasks {
		task := &im.tasks[i]
		if !task.follows || (!task.exists && !task.isLoaded) {
			continue
		}

		ops, err := zoneconfig.ParseSettings(task.zone.Apex, []string{"primaries=" + im.Follow.String()})
		if err != nil {
			return err
		}
		change := newChange(ops...)
		if task.exists && !task.completesSigning { // signing has raised the serial
			change.Pre = []record.Precondition{{Kind: record.PreSerialIs, Name: task.zone.Apex, Serial: task.serial}}
		}
		if task.keys != nil && (task.isLoaded || task.completesSigning) { // the old server may have newer records under a lower serial
			change.Ops = append(change.Ops, secondary.OwnSerials(task.zone.Apex))
		}
		change.Pre = append(change.Pre, neverFollowed(task.zone.Apex))
		change.Ops = append(change.Ops, MarkMigrated(task.zone.Apex, im.Follow))
		changes = append(changes, change)
	}

	for batch := range slices.Chunk(changes, batchChanges) {
		results, err := im.proposeAll(ctx, batch)
		for i, res := range results {
			if res.Status == record.Refused {
				im.fail("zone "+batch[i].Ops[0].Name.String(), errors.New("cannot follow: "+res.Reason))
			} else {
				im.result.Following++
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
