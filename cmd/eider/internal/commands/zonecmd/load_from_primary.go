package zonecmd

import (
	"context"
	"iter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/procedures/zonereplace"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// loadFromPrimary implements `zone load ZONE --from-primary`: it transfers the zone, checks it
// completely, and loads it like a file.
func loadFromPrimary(c *cli.Context) error {
	apex, err := cmdline.ZoneArg(c)
	if err != nil {
		return err
	}

	primary, err := secondary.ParsePrimary(c.String("from-primary"))
	if err != nil {
		return cmdline.Errorf(c, "--from-primary: %w", err)
	}
	if c.IsSet("key") {
		if primary.Key, err = record.ParseName(c.String("key")); err != nil {
			return cmdline.Errorf(c, "--key: %w", err)
		}
	}

	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		return transferAndLoad(operator.WithZoneFile(ctx), c, node, apex, primary)
	})
}

func transferAndLoad(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, primary secondary.Primary) (err error) {
	start := time.Now()
	transfer := secondary.Client{Primary: primary, Roots: secondary.RootsIn(c.String("ca-file"))}
	transfer.Warn = func(_ record.Name, text string) { output.Warning(c, "%s", text) }
	if primary.Key != "" {
		if transfer.Key, err = dial.FetchKey(ctx, node, primary.Key); err != nil {
			return err
		}
	}

	// The version is read before the transfer, so that a change during the transfer is not overwritten.
	zone := &draft.Zone{Apex: apex, Flags: loadFlags(c)}
	if !c.Bool("force") && !c.Bool("if-absent") {
		version, err := (&zoneload.VersionReader{Node: node}).Held(ctx, apex)
		if err != nil {
			return err
		}
		zone.Pre = version.Precondition(apex)
	}

	content, err := transfer.AXFR(ctx, apex)
	if err != nil {
		return err
	}
	zonereplace.WarnTooMany(output.Warner(c), content, nil)

	sets := convertAliases(content, func(why string) { output.Warning(c, "%s", why) })
	completed, err := completeTransfer(ctx, c, node, apex, sets)
	if err != nil {
		return err
	}
	if completed != nil {
		sets = completed.RRsets()
	}

	loader := draft.Loader{Sender: draft.Sender{
		Proposer: option.OfChange(c).WrapProposer(node),
		RetryFor: c.Duration(option.RetryFor),
		Signing:  output.SigningProgress(c),
	}}
	if err := loader.Load(ctx, zone, sets); err != nil {
		return err
	}
	if err := loader.Flush(ctx); err != nil {
		return err
	}

	loaded := zoneload.LoadedZone(zoneload.Source{Path: "primary " + primary.String()}, zone)
	loaded.Took = time.Since(start)
	output.Loaded(c, loaded)
	if loaded.Err != nil {
		return exit.QuietError{}
	}

	if completed == nil && zoneload.IsSigned(content) && !loaded.Unchanged { // otherwise CompleteTransfer has warned
		// A zone that the cluster signs has a status, and ignores the signatures of a load.
		if _, err := node.DNSSEC(ctx, apex); err != nil {
			zoneload.WarnForeignSignatures(output.Warner(c), content)
		}
	}
	return command.WaitForSecondaries(c, node, output.ZoneSerial{Zone: loaded.Zone.String(), Serial: loaded.Serial})
}

// completeTransfer returns the RRsets of a transfer with the POOL, ALIAS and view records of the zone that
// it replaces, or nil if there are none.
func completeTransfer(
	ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, sets iter.Seq[record.RRset],
) (*draft.Content, error) {
	if c.Bool("if-absent") {
		return nil, nil
	}
	current, generated, err := localRecordsReader(node)(ctx, apex)
	if err != nil || current == nil {
		return nil, err
	}

	transfer := draft.New(apex, draft.Bounds{})
	if err := draft.EachRecord(sets, func(r draft.Record) error { return transfer.Add(r.Name, r.Type, r.TTL, r.Data) }); err != nil {
		return nil, err
	}
	return zoneload.CompleteTransfer(current, transfer, generated, output.Warner(c))
}

// loadFlags returns the flags of a load for --if-absent and --lenient.
func loadFlags(c *cli.Context) (flags uint8) {
	if c.Bool("if-absent") {
		flags |= record.OpIfAbsent
	}
	if c.Bool("lenient") {
		flags |= record.OpLenient
	}
	return flags
}

// convertAliases yields the RRsets of a zone transferred from a primary. It converts PowerDNS ALIAS
// records to ALIAS records of Eider, unless the zone is signed or the name has other addresses. For
// each ALIAS or LUA record that it cannot convert, it calls warn.
func convertAliases(content *draft.Content, warn func(why string)) iter.Seq[record.RRset] {
	signed := false
	addresses := map[record.Name]bool{}
	for set := range content.RRsets() {
		signed = signed || len(set.Sigs) > 0
		if set.Type.Address() || set.Type == record.TypeCNAME {
			addresses[set.Name.Lower()] = true
		}
	}

	return func(yield func(record.RRset) bool) {
		for set := range content.RRsets() {
			if len(set.Data) == 1 && !signed && !addresses[set.Name.Lower()] {
				if target, ok := secondary.AliasOf(set.Type, set.Data[0]); ok {
					set.Type = record.TypeAlias
					set.Data = [][]byte{[]byte(target)}
				}
			}

			for _, data := range set.Data {
				if why := secondary.Uncomputed(set.Name, set.Type, data); why != "" {
					warn(why)
				}
			}
			if !yield(set) {
				return
			}
		}
	}
}
