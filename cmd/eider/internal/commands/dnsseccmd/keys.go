package dnsseccmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// apexRData returns the RDATA of the records of a type at the apex of a zone.
func apexRData(ctx context.Context, node *client.Client, apex record.Name, t record.Type) (list [][]byte, err error) {
	_, err = node.Records(ctx, client.Filter{Zone: apex, Name: apex, Type: t}, func(r history.Record) error {
		rdata, err := zonefile.ParseRData(t, r.RData)
		list = append(list, rdata)
		return err
	})
	return list, err
}

// noteZSKsThatSignKeys names the keys that may have the DS record, although they lack the flag of a KSK.
func noteZSKsThatSignKeys(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, keys []client.ZoneKey) {
	signatures, _ := apexRData(ctx, node, apex, record.TypeRRSIG) // the import has succeeded regardless
	set := record.RRset{Sigs: slices.DeleteFunc(signatures, func(sig []byte) bool { return record.Covered(sig) != record.TypeDNSKEY })}
	for _, key := range keys {
		set.Data = append(set.Data, key.DNSKEY)
	}

	signing := dnssec.SigningKeys(set)
	for _, dnskey := range signing {
		if len(signing) > 1 && dnssec.KeyFlags(dnskey)&dnssec.FlagSEP == 0 {
			output.Notice(c, "ZSK %d will stop signing the DNSKEY records; if the parent zone has a DS record for it, first run `%s`",
				dnssec.KeyTag(dnskey), suggest.Command("eider zone delegation %v", apex))
		}
	}
}

func parseKeyImport(c *cli.Context) (record.Name, error) {
	return cmdline.FirstNameArg(c, "ZONE", 2, -1, "ZONE or FILE")
}

func importZoneKeys(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	published, err := apexRData(ctx, node, apex, record.TypeDNSKEY)
	if err != nil {
		return err
	}

	var keys []client.ZoneKey
	missing := slices.Clone(published)
	for _, path := range c.Args().Tail() {
		if filepath.Ext(path) == ".state" { // a pattern such as K* also names these files of BIND
			continue
		}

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

		// A pattern such as K* names both files of each key.
		if slices.ContainsFunc(keys, func(other client.ZoneKey) bool { return isKey(other.DNSKEY) }) {
			continue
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
	noteZSKsThatSignKeys(ctx, c, node, apex, keys)
	for _, dnskey := range missing {
		output.Warning(c, "the files do not contain key %d of %s; before you set dnssec=on, repeat the import with all keys",
			dnssec.KeyTag(dnskey), apex)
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
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}

	uses, err := readKeyUses(ctx, node, apex)
	if err != nil {
		return err
	}

	if isRolling(ctx, node, apex, "") {
		output.Warning(c, "a key rollover of %s is in progress, and another server may drop a key that resolvers still need; "+
			"to move the zone, finish the rollover, and export into a new directory", apex)
	}

	var exported []string
	var failures []error // a file that is in the way must not keep the other keys from being saved
	for i := range keys {
		k, err := dnssec.ParsePrivate(keys[i].DNSKEY, keys[i].Private)
		if err != nil {
			return err
		}

		exported = append(exported, k.BINDName(apex))
		path := filepath.Join(dir, k.BINDName(apex))
		if err := writeKeyFiles(path, apex, &k, uses[string(k.DNSKEY)]); err != nil {
			failures = append(failures, err)
			continue
		}

		files := map[string]any{"tag": dnssec.KeyTag(k.DNSKEY), "public_file": path + ".key", "private_file": path + ".private"}
		if err := output.Outcome(c, files, "%s.private", path); err != nil {
			return err
		}
	}

	if others := otherKeyFiles(dir, apex, exported); len(others) > 0 {
		output.Warning(c, "the directory also has keys that %s does not use; move their files away before BIND reads it, "+
			"or it may drop the key that has the DS record: %s", apex, strings.Join(others, " "))
	}
	return errors.Join(failures...)
}

// otherKeyFiles returns the keys of a zone in dir, except for the exported ones. All are named like
// Kexample.org.+013+12345.
func otherKeyFiles(dir string, apex record.Name, exported []string) (others []string) {
	prefix := dnssec.BINDPrefix(apex) + "+"
	entries, _ := os.ReadDir(filepath.Clean(dir)) // only for a warning
	for _, entry := range entries {
		name, isKey := strings.CutSuffix(entry.Name(), ".private")
		if isKey && strings.HasPrefix(name, prefix) && !slices.Contains(exported, name) {
			others = append(others, name)
		}
	}
	return others
}

// bindTimeLayout is the format of the times in key files, which are in UTC.
const bindTimeLayout = "20060102150405"

// singleKeyState is the .state file of a key that signs everything, and may have a DS. BIND requires the comment.
const singleKeyState = `; exported by Eider
Algorithm: %d
Length: %d
Lifetime: 0
KSK: yes
ZSK: yes
Generated: %s
Published: %[3]s
Active: %[3]s
DNSKEYState: omnipresent
ZRRSIGState: omnipresent
KRRSIGState: omnipresent
DSState: omnipresent
GoalState: omnipresent
`

// writeKeyFiles creates the files of a key that do not exist yet. path lacks their extensions.
func writeKeyFiles(path string, apex record.Name, k *dnssec.Key, use signer.Key) error {
	public, private, err := k.FormatBIND(apex)
	if err != nil {
		return err
	}

	private = append(private, formatBINDTimes(use)...)
	for _, err := range []error{atomicfile.Create(path+".key", public, 0o644), atomicfile.Create(path+".private", private, 0o600)} {
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}

	// Existing files may differ in their comments, or belong to another key with the same tag.
	if saved, err := plan.ReadZoneKey(path+".private", apex, nil); err != nil || !bytes.Equal(saved.DNSKEY, k.DNSKEY) {
		return fmt.Errorf("cannot export key %d: %s.private or .key exists with other content; move these files away", k.Tag(), path)
	}

	// Without this file, BIND's dnssec-policy takes a single key for a KSK, and replaces it.
	if use.KSK && use.ZSK && use.IsPublished {
		state := fmt.Appendf(nil, singleKeyState, k.Algorithm(), dnssec.KeyBits(k.DNSKEY), use.Made.UTC().Format(bindTimeLayout))
		if err := atomicfile.Create(path+".state", state, 0o644); !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// readKeyUses returns the status of the keys of a zone by their DNSKEY RDATA. Keys that are only imported have none.
func readKeyUses(ctx context.Context, node *client.Client, apex record.Name) (map[string]signer.Key, error) {
	uses := map[string]signer.Key{}
	list, err := node.DNSSEC(ctx, apex)
	if refusal, ok := errors.AsType[*client.RequestError](err); ok && refusal.Status == http.StatusConflict {
		return uses, nil
	}
	if err != nil {
		return nil, err
	}

	for _, key := range list[0].Keys {
		uses[string(key.DNSKEY)] = key
	}
	return uses, nil
}

// formatBINDTimes returns the lines of a .private file without which BIND does not use a key automatically.
func formatBINDTimes(use signer.Key) string {
	if use.Made.IsZero() {
		return ""
	}

	made := use.Made.UTC().Format(bindTimeLayout)
	lines := fmt.Sprintf("Created: %s\n", made)
	if !use.IsPublished {
		return lines
	}

	lines += fmt.Sprintf("Publish: %s\n", made)
	if use.KSK || use.Signs {
		lines += fmt.Sprintf("Activate: %s\n", made)
	}
	return lines
}
