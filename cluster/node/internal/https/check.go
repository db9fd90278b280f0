package https

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/view"
)

const (
	typeCAA      record.Type = 257
	caaCritical              = 0x80
	useOtherName             = "use a name in a public primary zone, or --cluster-ca"
)

// checkNames returns an error if a CA could not validate a name, or if its challenge would do harm.
func checkNames(v view.Reader, isClosed func(zone record.Name) bool, names []string, issuers func() []string) error {
	for _, name := range names {
		challenge, err := challengeName(name)
		if err == nil {
			err = checkChallenge(v, isClosed, challenge)
		}
		if err == nil {
			err = checkCAA(v, challenge.Parent(), issuers)
		}
		if err != nil {
			return fmt.Errorf("cannot order a certificate for %s: %w", name, err)
		}
	}
	return nil
}

func checkChallenge(v view.Reader, isClosed func(record.Name) bool, challenge record.Name) error {
	zone, err := failover.WritableZone(v, challenge)
	if err != nil {
		return fmt.Errorf("%w; %s", err, useOtherName)
	}
	if isClosed(zone.Apex) {
		return fmt.Errorf("access rules have closed the zone %s, so the CA cannot query it; %s", zone.Apex, useOtherName)
	}
	if has(v, zone, challenge, record.TypeCNAME) {
		return fmt.Errorf("%s has a CNAME, which sends the CA elsewhere; use another name, or run `%s`",
			challenge, suggest.Command("eider record remove %v CNAME", challenge))
	}
	for name, data := range v.InViewsOf(zone) {
		in, _ := record.SplitInView(data)
		redirects := (in.Type == record.TypeNS && !name.Equal(zone.Apex)) || in.Type == record.TypeDNAME
		if name.Equal(challenge) || (redirects && challenge.In(name)) {
			return fmt.Errorf("the view %s has records at %s that may hide the challenge; remove them, or use another name", in.View, name)
		}
	}
	if wildcard := diagnose.MatchingWildcard(v, zone, challenge.Parent()); wildcard != "" {
		return fmt.Errorf("the name exists only through the wildcard %s, which the challenge record would hide; first run `%s`",
			wildcard, suggest.Command("eider record add %v A ADDRESS", challenge.Parent()))
	}
	return nil
}

// withACLWarning appends a warning to a text if an ACL refuses unlisted clients. Orders can still succeed:
// it may list a private CA, a proxy or secondaries.
func withACLWarning(text string, acl config.QueryACL) string {
	isAll := func(p netip.Prefix) bool { return p.Bits() == 0 }
	if slices.ContainsFunc(acl.Allow, isAll) || (len(acl.Allow) == 0 && !slices.ContainsFunc(acl.Deny, isAll)) {
		return text
	}
	return strings.TrimPrefix(text+"; query_acl may refuse the queries of the CA: allow them, or use --cluster-ca", "; ")
}

func has(v view.Reader, zone record.Zone, name record.Name, t record.Type) bool {
	return v.Get(zone.ID, name.Key(), t) != nil
}

// checkCAA applies the closest CAA records (RFC 8659) in the zones of the cluster. Records elsewhere
// or behind a CNAME are left to the CA.
func checkCAA(v view.Reader, name record.Name, issuers func() []string) error {
	for ; name != record.Root; name = name.Parent() {
		zone, ok := v.ZoneOf(name)
		if !ok || has(v, zone, name, record.TypeCNAME) {
			return nil
		}
		if records := draft.RRsetIn(v, zone.ID, name, typeCAA).Data; len(records) > 0 {
			return checkCAARecords(name, records, issuers())
		}
	}
	return nil
}

func checkCAARecords(name record.Name, records [][]byte, issuers []string) error {
	if len(issuers) == 0 { // private CAs ignore CAA
		return nil
	}
	known := []string{"issuewild", "iodef", "issuemail", "issuevmc", "contactemail", "contactphone"}
	isRestricted := false
	isAllowed := false
	for _, data := range records {
		if len(data) < 2 || len(data) < 2+int(data[1]) {
			continue
		}
		tag := strings.ToLower(string(data[2:][:data[1]]))
		value := string(data[2:][data[1]:])
		if tag == "issue" {
			isRestricted = true
			isAllowed = isAllowed || allowsIssuer(value, issuers)
		} else if data[0]&caaCritical != 0 && !slices.Contains(known, tag) {
			return fmt.Errorf("a CAA record at %s has the unknown critical tag %q; remove it", name, tag)
		}
	}
	if isRestricted && !isAllowed {
		return fmt.Errorf("the CAA records at %s do not allow this CA with dns-01; run `%s`",
			name, suggest.Command("eider record add %v CAA 0 issue %v", name, issuers[0]))
	}
	return nil
}

// allowsIssuer reports whether the value of an issue property names an issuer, and permits DNS-01 (RFC 8657).
func allowsIssuer(value string, issuers []string) bool {
	parts := strings.Split(strings.Join(strings.Fields(value), ""), ";")
	for _, parameter := range parts[1:] {
		methods, ok := strings.CutPrefix(parameter, "validationmethods=")
		if ok && !slices.Contains(strings.Split(methods, ","), "dns-01") {
			return false
		}
	}
	return slices.ContainsFunc(issuers, func(issuer string) bool { return strings.EqualFold(issuer, parts[0]) })
}
