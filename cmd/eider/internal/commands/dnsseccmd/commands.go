// Package dnsseccmd implements `eider dnssec`.
package dnsseccmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

func DNSSEC() *cli.Command {
	group := command.Group("dnssec", "manage the DNSSEC keys of zones",
		command.Client(command.Reads, "status", "show the signing state and required actions", "[ZONE]",
			command.Help("To sign a zone: `eider zone set ZONE dnssec=on`. Without ZONE all signed zones are listed.",
				"eider dnssec status", "eider dnssec status example.com", "eider dnssec status --json"),
			option.ConnectionFlags(option.JSONFlag()),
			cmdline.OptionalZoneArg, showSigning),
		command.Client(command.Reads, "ds", "show the DS records for the parent zone", "[ZONE]",
			command.Help("Some registrars ask for the DS records, others for the DNSKEY records; both are printed in zone file format.\n"+
				command.ZonesFromInputHelp+"\n"+
				"--pending prints the records of the zones whose parent lacks one; without ZONE, it considers all zones.\n"+
				"On standard error, it names the zones whose records were seen there, but that still need `eider dnssec ds-seen`.\n"+
				"With - or --pending, only records that are safe to publish now are printed, and --json prints one object for each zone.\n"+
				"They skip stolen keys, and zones that were seen delegated to servers without their keys.",
				"eider dnssec ds example.com",
				"eider dnssec ds --pending",
				"eider zone list --signed | eider dnssec ds -"),
			option.ConnectionFlags(option.BoolFlag("pending", "omit zones whose parent already has their DS records"), option.JSONFlag()),
			parseDSZones, showDSOfZones),
		command.Client(command.ChangesZones, "ds-seen", "report the DS records of the parent zone", "ZONE TAG...|none",
			command.Help("TAG is the first field of a DS record. "+
				"Report what `dig DS ZONE` returns from the parent zone, not what you requested:\nkey rollovers depend on it.\n"+
				"If a rollover waits for the new DS record, `none` ends it without one: the old key is removed after the TTL.\n"+
				"Resolvers with a trust anchor for the zone need the new key by then.\n"+
				"A later verification of the delegation that finds only the DS record of the old key revokes the report.",
				"eider dnssec ds-seen example.com 25760",
				"eider dnssec ds-seen example.com none"),
			option.ConnectionFlags(&cli.DurationFlag{
				Name:        "ttl",
				DefaultText: "24h, or a longer known one",
				Usage:       "TTL of the DS records, or of the removed ones: `DURATION`",
			},
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			parseDSSeen, reportDS),
		command.Client(command.ChangesZones, "roll", "start a key rollover", "ZONE",
			command.Help("Each step waits until it is safe for all resolvers. "+
				"`eider dnssec status` shows what the rollover waits for, and\n"+
				"when the parent zone needs another DS record. Without --ksk and --zsk all keys are replaced.\n"+
				"If the registrar refuses the new algorithm, a second rollover with another --algorithm replaces the first.\n"+
				command.ZonesFromInputHelp+" It then skips zones that another server signs, or whose rollover is in progress.",
				"eider dnssec roll example.com",
				"eider dnssec roll --zsk example.com",
				"eider dnssec roll --algorithm ed25519 example.com",
				"eider zone list --signed | eider dnssec roll -"),
			option.ConnectionFlags(option.BoolFlag("ksk", "replace the key-signing key"),
				option.BoolFlag("zsk", "replace the zone-signing key"),
				option.StringFlag("algorithm", "`ALGORITHM` of the new keys: ecdsa or ed25519; replaces all keys"),
				option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			parseKeyRoll, rollKeys),
		dnssecCheckCommand(),
		command.Client(command.ChangesZones, "import", "import the keys of a zone that was signed elsewhere", "ZONE FILE...",
			command.Help("FILE is a K*.private file of BIND, next to its K*.key file, or a .pem file of Knot. "+
				"Name the files of all keys in the DNSKEY RRset of the zone;\n"+
				"files of other keys are skipped. Load the zone with its signatures first, and enable DNSSEC afterwards:\n"+
				"the zone then always has valid signatures.",
				"eider zone load example.com --from-primary 192.0.2.1",
				"eider dnssec import example.com /var/cache/bind/Kexample.com.*.private",
				"eider zone set example.com dnssec=on"),
			option.RequestFlags(),
			parseKeyImport, importZoneKeys),
		command.Client(command.Reads, "export", "export the keys of a zone in BIND format", "ZONE [DIR]",
			command.Help("These files allow signing for the zone: keep them secret.\n"+
				"Existing files are not overwritten, so a repeated export adds only the new keys.",
				"eider dnssec export example.com keys"),
			option.ConnectionFlags(option.JSONFlag()),
			parseKeyExportDir, exportZoneKeys))
	group.Description = "To sign a zone, run `eider zone set ZONE dnssec=on`. `eider dnssec status ZONE` then shows the next step."
	return group
}

// repairShownFor is the time for which the status mentions a repair of the zone.
const repairShownFor = 7 * 24 * time.Hour

// printSigningStatus prints the signing state of each zone, followed by its next steps.
func printSigningStatus(c *cli.Context, list []signer.Status, err error) error {
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return output.JSON(c, list)
	case len(list) == 0:
		output.Message(c, "no signed zones; to sign one: eider zone set ZONE dnssec=on")
	}

	for i := range list {
		printZoneSigning(c, &list[i])
	}
	return nil
}

func printZoneSigning(c *cli.Context, s *signer.Status) {
	output.Line(c, "%s", formatSigningState(s))
	if hasEarlyDS(s) {
		output.Line(c, "   until the wait ends, resolvers that have cached unsigned records may reject the zone")
	}

	if !s.Checked.IsZero() {
		output.Message(c, "   DS in the parent zone: %s, seen %s", s.ParentDS, formatTime(s.Checked))
	} else if s.Secure && !s.HasLocalParent() {
		output.Message(c, "   DS in the parent zone: confirmed by a user or assumed by an import; not checked")
	}
	if time.Since(s.Repaired) < repairShownFor {
		output.Line(c, "   repaired at %s: signatures were missing or invalid, or the NSEC chain was wrong", formatTime(s.Repaired))
	}
	printKeptKeys(c, s)
	for _, warning := range s.Options {
		output.Message(c, "   %s; %s", warning.Cause, warning.Fix)
	}

	for _, step := range s.Steps(time.Now()) {
		output.Message(c, "   %-8s %s", step.Who, step.Text)
	}
}

// formatSigningState returns the first line of a zone's status: its state, its keys and the expiration of its signatures.
func formatSigningState(s *signer.Status) string {
	text := s.Zone + "  " + s.State
	switch {
	case hasEarlyDS(s):
		text += ", DS published early"
	case s.Secure && s.Withheld == signer.WithheldElsewhere:
		text += ", but delegated to servers without its keys"
	case s.Secure:
		text += ", secure"
	case s.Bogus:
		text += ", BOGUS: validating resolvers reject it"
	}

	for _, k := range s.Keys {
		if (k.IsPublished || !k.Leaves) && !k.Other {
			text += fmt.Sprintf("  %s %d", keyRole(k), k.Tag)
		}
	}

	switch {
	case s.Expires.IsZero():
		return text
	case s.HasExpiredSignature(time.Now()):
		return text + "  signatures expired " + formatTime(s.Expires)
	}
	return text + "  signatures valid until " + formatTime(s.Expires)
}

// printKeptKeys explains the keys that an import has found in the middle of a rollover.
func printKeptKeys(c *cli.Context, s *signer.Status) {
	for _, k := range s.Keys {
		if !k.Kept {
			continue
		}

		until := "`" + suggest.Command("eider dnssec roll --ksk %v", s.Zone) + "`"
		if keyRole(k) == "ZSK" {
			until = "`" + suggest.Command("eider dnssec roll --zsk %v", s.Zone) + "`, or set the option zsk="
		}
		if !signer.CanGenerate(k.Algorithm) {
			until = "`" + suggest.Command("eider dnssec roll --algorithm ecdsa %v", s.Zone) + "`"
		}
		output.Message(c, "   %s %d stays published, as on the old server, until you run %s", keyRole(k), k.Tag, until)
	}
}

func keyRole(k signer.Key) string {
	switch {
	case k.KSK && k.ZSK:
		return "key"
	case k.KSK, dnssec.KeyFlags(k.DNSKEY)&dnssec.FlagSEP != 0:
		return "KSK"
	}
	return "ZSK"
}

// hasEarlyDS reports whether the parent zone has a DS before the zone has asked for its first one.
func hasEarlyDS(s *signer.Status) bool {
	// With other signers, the DS is theirs, and no resolver queries this cluster yet.
	if !s.Secure || s.MultiSigner != nil {
		return false
	}

	// A request for a stolen key was withdrawn; it is not yet to come.
	if slices.ContainsFunc(s.Keys, func(k signer.Key) bool { return k.Stolen }) {
		return false
	}

	// A rollover puts its own steps before the request for the DS. The DS is still early while one
	// of them is due or in progress.
	isStepDue := s.Next == "publish" || s.Next == "resign"
	isStepInProgress := s.Waits == "nodes" || s.Waits == "signatures"
	isRequestDelayed := isStepDue || isStepInProgress || s.Waits == "caches"

	_, isEarly := s.KeysForParent()
	return isEarly && s.State == signer.StateSigned && isRequestDelayed
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func showSigning(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	list, err := node.DNSSEC(ctx, apex)
	return printSigningStatus(c, list, err)
}
