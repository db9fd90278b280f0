package zonecmd

import (
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// apexRRset returns an RRset at the apex of a zone, which is empty if there is none.
func apexRRset(zone *draft.Content, t record.Type) record.RRset {
	for set := range zone.RRsets() {
		if !set.Owner.Equal(zone.Apex()) {
			break // the apex sorts first
		}
		if set.Type == t {
			return set
		}
	}
	return record.RRset{}
}

func isSigned(zone *draft.Content) bool { return len(apexRRset(zone, record.TypeSOA).Sigs) > 0 }

// adaptSignatures returns a completed transfer without its DNSSEC records if they would be invalid in a
// zone that is unsigned so far. It warns whenever the zone and the transfer are signed differently.
func adaptSignatures(c *cli.Context, held, next *draft.Content, generated draft.Generated) (*draft.Content, error) {
	apex := held.Apex()
	advice := "remove its DS record from the parent zone, or sign it with `" +
		suggest.Command("eider zone set %v dnssec=on", apex) + "` and replace the DS record"
	switch {
	case generated.Signatures:
		warnDroppedKeys(c, held, next)
		return next, nil
	case isSigned(held) == isSigned(next):
		return next, nil
	case isSigned(held):
		output.Warning(c, "%s becomes unsigned, since the transfer has no signatures; %s", apex, advice)
		return next, nil
	}
	obstacle := signatureObstacle(held, next, generated)
	if obstacle == "" {
		output.Warning(c, "%s gets the signatures of the transfer, which the cluster does not renew; "+
			"before they expire, load a new version from its signer, or remove its DS record from the parent zone", apex)
		return next, nil
	}
	output.Warning(c, "%s stays unsigned: the keys, signatures and NSEC or NSEC3 records of the transfer are dropped, since %s; %s",
		apex, obstacle, advice)
	unsigned := draft.New(apex, draft.Bounds{})
	for set := range (draft.Generated{Signatures: true, Digest: true}).Without(apex, next.RRsets()) {
		if err := addRRset(unsigned, set); err != nil {
			return nil, err
		}
	}
	if !generated.Digest && len(apexRRset(next, record.TypeZONEMD).Data) > 0 {
		output.Warning(c, "the ZONEMD record of the transfer is dropped, since it covers the signatures")
	}
	return unsigned, nil
}

// signatureObstacle returns the reason why the signatures of next would be invalid, or "".
func signatureObstacle(held, next *draft.Content, generated draft.Generated) string {
	for set := range next.RRsets() {
		if set.Type.IsAddressSource() || set.Type == record.TypeView {
			return "they do not cover the POOL, ALIAS or view records at " + set.Owner.String()
		}
	}
	switch {
	case generated.Reverse:
		return "they would not cover automatic PTR records"
	case !record.SerialLess(held.Serial(), next.Serial()):
		return "the zone needs a later serial than the signed one"
	}
	return ""
}

// warnDroppedKeys names the keys of a transfer that a zone which the cluster signs does not have.
func warnDroppedKeys(c *cli.Context, held, transfer *draft.Content) {
	const t = record.TypeDNSKEY
	var tags []string
	for _, key := range record.WithoutRData(t, apexRRset(transfer, t).Data, apexRRset(held, t).Data) {
		tags = append(tags, strconv.Itoa(int(dnssec.KeyTag(key))))
	}
	if len(tags) > 0 {
		output.Warning(c, "the cluster signs %s with its own keys, and drops these DNSKEY records of the transfer: %s; "+
			"compare the DS record in the parent zone with `%s`",
			held.Apex(), joinNames(c, tags), suggest.Command("eider dnssec ds %v", held.Apex()))
	}
}
