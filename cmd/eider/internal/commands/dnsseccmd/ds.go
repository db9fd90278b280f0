package dnsseccmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// printDS prints the DS records that the parent zone should have. If they must not be published now,
// a comment says so.
func printDS(c *cli.Context, s *signer.Status) error {
	if s.Withheld == signer.WithheldStolen {
		return fmt.Errorf("the DS record of %s is withheld: %s", s.Zone, s.ExplainWithheld(s.Zone))
	}
	if c.Bool("json") {
		return output.JSON(c, registrarKeys(s))
	}

	if s.MultiSigner != nil {
		printKeysForOtherSigners(c, s)
	}
	if warning := publicationWarning(s); warning != "" {
		output.Message(c, "; %s", warning)
	}
	keys, _ := s.KeysForParent()
	printParentRecords(c, s.Zone, keys)
	return nil
}

// publicationWarning returns the reason not to publish the DS records of a zone now, or "".
func publicationWarning(s *signer.Status) string {
	_, isEarly := s.KeysForParent()
	switch {
	case s.Withheld != "":
		return "do not publish: " + s.ExplainWithheld(s.Zone)
	case s.HasExpiredSignature(time.Now()):
		return "do not publish: " + errExpired.Error()
	case !isEarly:
		return ""
	}

	until := "unsigned records have expired from caches"
	if !s.Request.From.IsZero() {
		until = formatTime(s.Request.From)
	}
	return fmt.Sprintf("do not publish before %s: `%s` shows when it is safe", until, suggest.Command("eider dnssec status %v", s.Zone))
}

var errExpired = errors.New("signatures have expired; with a DS record, resolvers would reject the zone")

// dnskeyProtocol is the only valid protocol of a DNSKEY record (RFC 4034 section 2.1.2).
const dnskeyProtocol = 3

// registrarKey is the output with --json for a key, with the fields that registrars ask for.
type registrarKey struct {
	signer.Key
	DigestType uint8  `json:"digest_type"`
	Digest     string `json:"digest"`
	Flags      uint16 `json:"flags"`
	Protocol   uint8  `json:"protocol"`
	PublicKey  string `json:"public_key"`
	IsSafe     bool   `json:"safe"` // the parent zone may publish it now
	Warning    string `json:"warning,omitempty"`
}

func registrarKeys(s *signer.Status) (list []registrarKey) {
	warning := publicationWarning(s)
	keys, _ := s.KeysForParent()
	for _, k := range keys {
		list = append(list, registrarKey{
			Key: k, DigestType: dnssec.DigestSHA256, Digest: k.Digest(),
			Flags: dnssec.KeyFlags(k.DNSKEY), Protocol: dnskeyProtocol, PublicKey: k.PublicKey(),
			IsSafe: warning == "", Warning: warning,
		})
	}
	return list
}

func printParentRecords(c *cli.Context, zone string, keys []signer.Key) {
	for _, k := range keys {
		output.Line(c, "%s IN DS %s", zone, zonefile.FormatRData(record.TypeDS, k.DS))
		output.Line(c, "%s IN DNSKEY %s", zone, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY))
	}
}

// parseDSZones returns no zones for --pending without an argument.
func parseDSZones(c *cli.Context) ([]record.Name, error) {
	if c.Bool("pending") && c.NArg() == 0 {
		return nil, nil
	}
	return command.ParseZones(c, 1, 1, "ZONE")
}

func showDSOfZones(ctx context.Context, c *cli.Context, node *client.Client, zones []record.Name) error {
	switch {
	case command.ReadsZones(c):
		return command.ForEachZone{Request: showSafeDS, SkipsExternallySigned: true}.Run(ctx, c, node, zones)
	case !c.Bool("pending"):
		return showDS(ctx, c, node, zones[0])
	}

	var apex record.Name // empty: all signed zones
	if len(zones) > 0 {
		apex = zones[0]
	}
	list, err := node.DNSSEC(ctx, apex)
	if err != nil {
		return err
	}

	return command.ReportZones(c, list, func(s *signer.Status) (string, error) { return s.Zone, printSafeDS(c, s) })
}

func showSafeDS(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	list, err := node.DNSSEC(ctx, apex)
	if err != nil {
		return err
	}
	return printSafeDS(c, &list[0])
}

// zoneDS is the output with --json for one of several zones.
type zoneDS struct {
	Zone string         `json:"zone"`
	Keys []registrarKey `json:"keys"`
}

// printSafeDS prints the DS records of a zone if the parent zone may publish them now. The output is
// meant for a program, which would ignore a comment.
func printSafeDS(c *cli.Context, s *signer.Status) error {
	keys, isEarly := s.KeysForParent()
	switch {
	case s.State == signer.StateFailed:
		return errors.New(s.Error)
	case s.State == signer.StateLeaving, s.State == signer.StateEnding:
		return command.Skipped("signing is being disabled, so the parent zone should have no DS record")
	case isEarly && s.Withheld == signer.WithheldStolen:
		return command.Skipped(s.ExplainWithheld("ZONE"))
	case s.State == signer.StateSigning, isEarly:
		return command.Skipped("a DS record is not safe yet; `eider dnssec status` shows when it is")
	case s.HasExpiredSignature(time.Now()):
		return errExpired
	case c.Bool("pending") && !parentLacksDS(s):
		if s.Waits == "nodes" { // the request may follow as soon as they have caught up
			return command.Skipped("it may need a new DS record, but a node is behind; `eider cluster status` shows which")
		}
		return nil
	case s.Withheld != "":
		return command.Skipped(s.ExplainWithheld("ZONE"))
	case c.Bool("pending") && !slices.ContainsFunc(keys, func(k signer.Key) bool { return !k.AtParent }):
		return explainSeenDS(s)
	case c.Bool("json"):
		return output.JSON(c, zoneDS{s.Zone, registrarKeys(s)})
	}

	printParentRecords(c, s.Zone, keys)
	return nil
}

// explainSeenDS returns what remains to be done for a zone whose DS records were seen in the parent zone.
func explainSeenDS(s *signer.Status) error {
	hasOldDS := slices.ContainsFunc(s.Keys, func(k signer.Key) bool { return k.AtParent && !k.IsDSRequested })
	switch {
	case hasOldDS && s.SeesParent():
		return command.Skipped("the parent zone has the new DS record; have the old one removed")
	case hasOldDS:
		return command.Skipped("the parent zone has the new DS record; have the old one removed, and run `eider dnssec ds-seen ZONE TAG`")
	case s.SeesParent():
		return nil
	}
	return command.Skipped("the parent zone has the DS record; confirm it with `eider dnssec ds-seen ZONE TAG`")
}

// parentLacksDS reports whether the operator still has to hand over the requested DS records of a zone.
func parentLacksDS(s *signer.Status) bool {
	if s.HasLocalParent() {
		return false
	}

	isRefuted := s.ParentDS == parent.DSMissing || s.ParentDS == parent.DSWrong
	isUnconfirmed := !s.Secure && s.UnsignedParent == ""
	return s.AwaitsParent() || isUnconfirmed || isRefuted
}

func showDS(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	list, err := node.DNSSEC(ctx, apex)
	if err != nil {
		return err
	}
	s := &list[0]
	switch s.State {
	case signer.StateSigned:
		return printDS(c, s)
	case signer.StateFailed:
		return errors.New(s.Error)
	case signer.StateSigning:
		return fmt.Errorf("%s is still being signed; with a DS record, resolvers would reject it. `%s` shows the progress",
			s.Zone, suggest.Command("eider dnssec status %v", s.Zone))
	default:
		return fmt.Errorf("%s will no longer be signed; its parent zone should have no DS record", s.Zone)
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
	if ttl := c.Duration("ttl"); ttl < 0 {
		return p, cmdline.Errorf(c, "--ttl: %v is negative; expected the TTL of the DS records, for example 1h", ttl)
	}
	if c.IsSet("ttl") {
		p.TTL = uint32(max(c.Duration("ttl")/time.Second, 1)) // 0 would mean that it is unknown
	}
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

// keyRollover selects the keys of zones to replace.
type keyRollover struct {
	zones []record.Name
	client.KeyRoll
}

func parseKeyRoll(c *cli.Context) (k keyRollover, err error) {
	if k.zones, err = command.ParseZones(c, 1, 1, "ZONE"); err != nil {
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

const errRolling = command.Skipped("a key rollover is in progress")

func rollKeys(ctx context.Context, c *cli.Context, node *client.Client, k keyRollover) error {
	roll := func(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
		// This lets a repeated command continue where an interrupted one has stopped.
		if command.ReadsZones(c) && isRolling(ctx, node, apex, k.Algorithm) {
			return errRolling
		}

		list, err := node.RollKeys(ctx, apex, k.KeyRoll)

		// An attempt whose response was lost in an election may have been applied in the meantime.
		if err != nil && command.ReadsZones(c) && isRolling(ctx, node, apex, k.Algorithm) {
			return errRolling
		}
		return printSigningStatus(c, list, err)
	}

	each := command.ForEachZone{Request: roll, Changes: true, IsRepeatable: true, SkipsExternallySigned: true}
	return each.Run(ctx, c, node, k.zones)
}

// isRolling reports whether a zone is known to be replacing a key, and all that are stolen or have
// another algorithm than the named one, which may be "".
func isRolling(ctx context.Context, node *client.Client, apex record.Name, algorithmName string) bool {
	list, err := node.DNSSEC(ctx, apex)
	if err != nil || list[0].State != signer.StateSigned || list[0].NeedsNewKeys() {
		return false
	}

	algorithm, err := signer.ParseAlgorithm(algorithmName)
	keepsOtherAlgorithm := func(key signer.Key) bool { return !key.Leaves && !key.Other && key.Algorithm != algorithm }
	if err == nil && slices.ContainsFunc(list[0].Keys, keepsOtherAlgorithm) {
		return false
	}

	return slices.ContainsFunc(list[0].Keys, func(key signer.Key) bool {
		isArriving := !key.IsPublished && !key.Leaves
		isLeaving := key.IsPublished && key.Leaves
		return isArriving || isLeaving
	})
}

// printKeysForOtherSigners prints the keys that the other providers of a multi-signer zone must
// publish (RFC 8901).
func printKeysForOtherSigners(c *cli.Context, s *signer.Status) {
	output.Line(c, "; to be published by the other signers of the zone, next to their own keys:")
	for _, k := range s.Keys {
		if !k.Other && k.IsPublished && !k.Leaves {
			output.Line(c, "%s IN DNSKEY %s", s.Zone, zonefile.FormatRData(record.TypeDNSKEY, k.DNSKEY))
		}
	}
	output.Line(c, "; for the parent zone:")
}
