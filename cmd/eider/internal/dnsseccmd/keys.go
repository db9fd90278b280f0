package dnsseccmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// publishedKeys returns the RDATA of the DNSKEY records of a zone.
func publishedKeys(ctx context.Context, node *client.Client, apex record.Name) (shown [][]byte, err error) {
	_, err = node.Records(ctx, client.Filter{Zone: apex, Owner: apex, Type: record.TypeDNSKEY}, func(r history.Record) error {
		rdata, err := zonefile.ParseRData(record.TypeDNSKEY, r.RData)
		shown = append(shown, rdata)
		return err
	})
	return shown, err
}

func parseKeyImport(c *cli.Context) (record.Name, error) {
	return cmdline.FirstNameArg(c, "ZONE", 2, -1, "ZONE or FILE")
}

func importZoneKeys(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	published, err := publishedKeys(ctx, node, apex)
	if err != nil {
		return err
	}

	var keys []client.ZoneKey
	missing := slices.Clone(published)
	for _, path := range c.Args().Tail() {
		k, err := plan.ReadZoneKey(path, apex, published)
		isKey := func(dnskey []byte) bool { return string(dnskey) == string(k.DNSKEY) }

		// A zone without DNSKEY records accepts any key.
		isUnpublished := err == nil && len(published) > 0 && !slices.ContainsFunc(published, isKey)
		if errors.Is(err, dnssec.ErrNoDNSKEY) || isUnpublished {
			output.Notice(c, "skipped %s: %s has no DNSKEY record for its key", path, apex)
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}

		private, err := k.MarshalPrivate()
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		keys = append(keys, client.ZoneKey{DNSKEY: k.DNSKEY, Private: private})
		missing = slices.DeleteFunc(missing, isKey)
	}

	if len(keys) == 0 {
		return fmt.Errorf("no file contains a key that is in the DNSKEY RRset of %s; "+
			"load the zone from the old server with its signatures first",
			apex)
	}
	return storeZoneKeys(ctx, c, node, apex, keys, missing)
}

// storeZoneKeys imports keys and prints the next step. missing are the other published keys.
func storeZoneKeys(
	ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, keys []client.ZoneKey, missing [][]byte,
) error {
	if err := node.ImportZoneKeys(ctx, apex, keys); err != nil {
		return err
	}

	outcome := map[string]any{"status": "OK", "zone": apex.String(), "keys": len(keys)}
	if zones, err := node.DNSSEC(ctx, apex); err == nil && len(zones) == 1 { // the import has repaired keys
		if zones[0].Error != "" {
			output.Warning(c, "%s cannot be signed yet; import its other keys, which `eider cluster health` lists", apex)
		}
		return output.Outcome(c, outcome, "OK zone=%s keys=%d", apex, len(keys))
	}

	err := output.Outcome(c, outcome, "OK zone=%s keys=%d; to sign the zone with them: `%s`", apex, len(keys),
		output.WithTarget(c, suggest.Command("eider zone set %v dnssec=on", apex)))
	for _, dnskey := range missing {
		output.Warning(c, "the files do not contain key %d of %s; import it before you set dnssec=on", dnssec.KeyTag(dnskey), apex)
	}
	return err
}

func parseKeyExportDir(c *cli.Context) (record.Name, error) {
	return cmdline.FirstNameArg(c, "ZONE", 1, 2, "ZONE and a DIR")
}

func exportZoneKeys(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	keys, err := node.ExportZoneKeys(ctx, apex)
	if err != nil {
		return err
	}

	dir := c.Args().Get(1)
	if dir != "" {
		if err := newfile.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}

	for i := range keys {
		k, err := dnssec.ParsePrivate(keys[i].DNSKEY, keys[i].Private)
		if err != nil {
			return err
		}
		public, private, err := k.FormatBIND(apex)
		if err != nil {
			return err
		}

		path := filepath.Join(dir, k.BINDName(apex))
		if err := errors.Join(newfile.Create(path+".key", public, 0o644), newfile.Create(path+".private", private, 0o600)); err != nil {
			return err
		}
		files := map[string]any{"tag": dnssec.KeyTag(k.DNSKEY), "public_file": path + ".key", "private_file": path + ".private"}
		if err := output.Outcome(c, files, "%s.private", path); err != nil {
			return err
		}
	}
	return nil
}
