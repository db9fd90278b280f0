package dnsseccmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// printDS prints the DS records that the parent zone should have. If it is too early to publish
// them, a comment says so.
func printDS(c *cli.Context, z *signer.Status) error {
	keys, early := z.KeysForParent()
	if z.Elsewhere != nil && !c.Bool("json") {
		printKeysForOtherSigners(c, z)
	}
	until := "unsigned records have expired from caches"
	if early && !c.Bool("json") {
		if !z.Until.IsZero() {
			until = formatTime(z.Until)
		}
		output.Message(c, "; do not publish before %s: `%s` shows when it is safe",
			until, suggest.Command("eider dnssec status %v", z.Zone))
	}
	if c.Bool("json") {
		return output.JSON(c, keys)
	}
	for _, k := range keys {
		output.Line(c, "%s IN DS %s", z.Zone, zonefile.FormatRData(record.TypeDS, k.DS))
		output.Line(c, "%s IN DNSKEY %s", z.Zone, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY))
	}
	return nil
}

func showDS(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	list, err := node.DNSSEC(ctx, apex)
	if err != nil {
		return err
	}
	z := &list[0]
	switch z.State {
	case signer.StateSigned:
		return printDS(c, z)
	case signer.StateFailed:
		return errors.New(z.Error)
	case signer.StateSigning:
		return fmt.Errorf("%s is still being signed; with a DS record, resolvers would reject it. `%s` shows the progress",
			z.Zone, suggest.Command("eider dnssec status %v", z.Zone))
	default:
		return fmt.Errorf("%s will no longer be signed; its parent zone should have no DS record", z.Zone)
	}
}

// parentDS describes the DS RRset of the parent zone.
type parentDS struct {
	apex record.Name
	client.DSSeen
}

func parseDSSeen(c *cli.Context) (p parentDS, err error) {
	if p.apex, err = cmdline.FirstNameArg(c, "ZONE", 2, -1, "ZONE or TAG"); err != nil {
		return p, err
	}
	p.TTL = uint32(c.Duration("ttl") / time.Second)
	for _, text := range c.Args().Tail() {
		if strings.EqualFold(text, "none") && c.NArg() == 2 {
			break
		}
		tag, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return p, cmdline.Errorf(c, "invalid key tag %q, the first field of a DS record; use `none` if there is no DS record", text)
		}
		p.Tags = append(p.Tags, uint16(tag))
	}
	return p, nil
}

func reportDS(ctx context.Context, c *cli.Context, node *client.Client, p parentDS) error {
	list, err := node.ConfirmDS(ctx, p.apex, p.DSSeen)
	return printSigningStatus(c, list, err)
}

// keyRollover selects the keys of a zone to replace.
type keyRollover struct {
	apex record.Name
	client.KeyRoll
}

func parseKeyRoll(c *cli.Context) (k keyRollover, err error) {
	if k.apex, err = cmdline.ZoneArg(c); err != nil {
		return k, err
	}
	k.KeyRoll = client.KeyRoll{KSK: c.Bool("ksk"), ZSK: c.Bool("zsk"), Algorithm: c.String("algorithm")}
	if k.Algorithm != "" {
		if _, err := signer.ParseAlgorithm(k.Algorithm); err != nil {
			return k, cmdline.Errorf(c, "--algorithm: %w", err)
		}
	}
	if !k.KSK && !k.ZSK {
		k.KSK = true
		k.ZSK = true
	}
	return k, nil
}

func rollKeys(ctx context.Context, c *cli.Context, node *client.Client, k keyRollover) error {
	list, err := node.RollKeys(ctx, k.apex, k.KeyRoll)
	return printSigningStatus(c, list, err)
}

// printKeysForOtherSigners prints the keys that the other providers of a multi-signer zone must
// publish (RFC 8901).
func printKeysForOtherSigners(c *cli.Context, z *signer.Status) {
	output.Line(c, "; to be published by the other signers of the zone, next to their own keys:")
	for _, k := range z.Keys {
		if !k.Other && k.Shown && !k.Leaves {
			output.Line(c, "%s IN DNSKEY %s", z.Zone, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY))
		}
	}
	output.Line(c, "; for the parent zone:")
}
