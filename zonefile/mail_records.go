package zonefile

import (
	"cmp"
	"crypto/ed25519"
	"encoding/asn1"
	"encoding/base64"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// The checks of TXT records for email examine only the text: SPF (RFC 7208), DKIM (RFC 6376),
// DMARC (RFC 7489), MTA-STS (RFC 8461) and TLSRPT (RFC 8460). Included policies are not looked up.

// maxSPFLookups is the limit of RFC 7208 section 4.6.4.
const maxSPFLookups = 10

var (
	spfVersion = lazy.Regexp(`(?i)^v=spf1( |$)`)

	// The next three match one term in lower case, without its qualifier: a mechanism other than ip4
	// and ip6, or a modifier; a mistyped mechanism or second version tag that would pass as a
	// modifier; and a term that counts toward maxSPFLookups.
	spfTerm   = lazy.Regexp(`^(all|(include|exists):\S+|(a|mx)(:[^/\s]+)?(/\d+)?(//\d+)?|ptr(:\S+)?|[a-z][\w.-]*=\S*)$`)
	spfTypo   = lazy.Regexp(`^(include|ip[46]|v)=`)
	spfLookup = lazy.Regexp(`^(include|a|mx|ptr|exists|redirect)([:/=]|$)`)

	dmarcVersion = lazy.Regexp(`^v\s*=\s*DMARC1\s*(;|$)`)
	dmarcAddress = lazy.Regexp(`(?i)^\s*mailto:[^\s@]+@\S+\s*$`)
	dkimKey      = lazy.Regexp(`(^|;)\s*[pk]\s*=|^v=DKIM1`)
	bimiVersion  = lazy.Regexp(`^v\s*=\s*BIMI1\s*(;|$)`)

	stsVersion    = lazy.Regexp(`^v=STSv1\b`)
	stsID         = lazy.Regexp(`^[[:alnum:]]{1,32}$`)
	tlsrptVersion = lazy.Regexp(`^v=TLSRPTv1\b`)
	tlsrptAddress = lazy.Regexp(`(?i)^(mailto:\S+@|https://)\S`)

	// transportVersion also matches the invalid spellings of these two versions.
	transportVersion = lazy.Regexp(`(?i)^v=(STS|TLSRPT)v1\b`)
)

// MailWarning returns the problem of a TXT record for email, or "".
func MailWarning(owner record.Name, t record.Type, data []byte) string {
	_, warning := checkMail(owner, t, data)
	return cmp.Or(warning, checkTransportPolicy(t, data))
}

// MailMeaning returns the effect of a valid TXT record for email, or "".
func MailMeaning(owner record.Name, t record.Type, data []byte) string {
	meaning, _ := checkMail(owner, t, data)
	return meaning
}

// uniquePolicy is a kind of TXT record of which a name must have only one.
type uniquePolicy struct {
	matches func(owner record.Name, text string) bool
	warning string // the format for a name with several
}

func hasVersion(version func() *regexp.Regexp) func(record.Name, string) bool {
	return func(_ record.Name, text string) bool { return version().MatchString(text) }
}

func isDKIMKey(owner record.Name, text string) bool {
	return strings.Contains(owner.Lower().String(), "._domainkey.") && dkimKey().MatchString(text)
}

// The policies about the senders of a domain, and those about the delivery of mail to it.
var (
	senderPolicies = []uniquePolicy{
		{hasVersion(spfVersion), "SPF: %s has several SPF records, so every check fails; list all senders in one record"},
		{hasVersion(dmarcVersion), "DMARC: %s has several DMARC records, so receivers ignore them; keep one"},
		{isDKIMKey, "DKIM: %s has several keys, so receivers may use the wrong one; give each key its own selector"},
		{hasVersion(bimiVersion), "BIMI: %s has several BIMI records, so receivers ignore them; keep one"},
	}
	deliveryPolicies = []uniquePolicy{
		{hasVersion(stsVersion), "MTA-STS: %s has several MTA-STS records, so senders ignore them; keep one"},
		{hasVersion(tlsrptVersion), "TLSRPT: %s has several TLSRPT records, so senders ignore them; keep one"},
	}
)

// IsMailPolicy reports whether a record is for email, and must be the only one of its kind at its name.
func IsMailPolicy(owner record.Name, t record.Type, data []byte) bool {
	text := joinStrings(data)
	matches := func(policy uniquePolicy) bool { return policy.matches(owner, text) }
	return t == record.TypeTXT && (slices.ContainsFunc(senderPolicies, matches) || slices.ContainsFunc(deliveryPolicies, matches))
}

// SenderWarnings returns the problems of the SPF, DKIM, DMARC and BIMI records in an RRset. It also names
// each policy at an unusual name, which is correct if a CNAME record or a wildcard leads there.
func SenderWarnings(owner record.Name, t record.Type, records [][]byte) (warnings []string) {
	for _, data := range records {
		if _, warning := checkMail(owner, t, data); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return append(warnings, repeatedPolicies(senderPolicies, owner, t, records)...)
}

// DeliveryWarnings returns the problems of the MTA-STS, TLSRPT and null MX records in an RRset.
func DeliveryWarnings(owner record.Name, t record.Type, records [][]byte) (warnings []string) {
	if t == record.TypeMX && len(records) > 1 && slices.ContainsFunc(records, IsNullMX) {
		const format = `the target "." declares that %s accepts no mail, but it has other MX records; remove one or the other`
		return []string{fmt.Sprintf(format, owner)}
	}

	for _, data := range records {
		if warning := checkTransportPolicy(t, data); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return append(warnings, repeatedPolicies(deliveryPolicies, owner, t, records)...)
}

// repeatedPolicies returns a warning for each of the policies that an RRset has more than once.
func repeatedPolicies(policies []uniquePolicy, owner record.Name, t record.Type, records [][]byte) (warnings []string) {
	if t != record.TypeTXT || len(records) < 2 {
		return nil
	}

	for _, policy := range policies {
		count := 0
		for _, data := range records {
			if policy.matches(owner, joinStrings(data)) {
				count++
			}
		}
		if count > 1 {
			warnings = append(warnings, fmt.Sprintf(policy.warning, owner))
		}
	}
	return warnings
}

// IsNullMX reports whether the rdata of an MX record has the root as its target (RFC 7505).
func IsNullMX(data []byte) bool { return len(data) == 2+len(record.Root) }

// joinStrings returns the concatenated strings of TXT rdata.
func joinStrings(data []byte) string {
	var text []byte
	for ; len(data) > 0 && len(data) > int(data[0]); data = data[1+int(data[0]):] {
		text = append(text, data[1:1+int(data[0])]...)
	}
	return string(text)
}

// checkMail returns the effect of a valid SPF, DKIM or DMARC record, or a warning about an invalid one, or
// about a policy for email at an unusual name. Both are empty for other records.
func checkMail(owner record.Name, t record.Type, data []byte) (meaning, warning string) {
	if t != record.TypeTXT {
		return "", ""
	}

	name := owner.Lower().String()
	text := joinStrings(data)
	isDKIMName := strings.Contains(name, "._domainkey.")
	switch {
	case strings.Contains(text, "PRIVATE KEY"):
		return "", "this is a private key; do not publish it"
	case spfVersion().MatchString(text):
		return checkSPF(text)
	case strings.HasPrefix(strings.ToLower(text), "v=spf1"):
		return "", "SPF: a space must follow v=spf1"
	case strings.Contains(name, "._report._dmarc."), strings.HasPrefix(text, "heritage=external-dns"): // these are not policies
	case strings.HasPrefix(name, "_dmarc.") && text != "":
		return checkDMARC(text)
	case dmarcVersion().MatchString(text):
		return "", "DMARC: the name must start with _dmarc"
	case isDKIMName && dkimKey().MatchString(text):
		return checkDKIM(text)
	case !isDKIMName && strings.HasPrefix(text, "v=DKIM1"):
		return "", "DKIM: the name must be SELECTOR._domainkey, with the selector of your mail server"
	case stsVersion().MatchString(text) && !strings.Contains(name, "_mta-sts."):
		return "", "MTA-STS: the name must start with _mta-sts"
	case tlsrptVersion().MatchString(text) && !strings.Contains(name, "_smtp._tls."):
		return "", "TLSRPT: the name must start with _smtp._tls"
	}
	return "", ""
}

// checkTransportPolicy returns a warning about an invalid MTA-STS or TLSRPT record, or "".
func checkTransportPolicy(t record.Type, data []byte) string {
	if t != record.TypeTXT {
		return ""
	}

	text := joinStrings(data)
	isSTS := stsVersion().MatchString(text)
	isTLSRPT := tlsrptVersion().MatchString(text)
	switch {
	case !isSTS && !isTLSRPT && transportVersion().MatchString(text):
		return "senders ignore a version in other letter case; write v=STSv1 for MTA-STS, and v=TLSRPTv1 for TLSRPT"
	case isSTS && !stsID().MatchString(parseTags(text)["id"]):
		return `MTA-STS: add "; id=" with 1 to 32 letters and digits`
	case isTLSRPT && !tlsrptAddress().MatchString(parseTags(text)["rua"]):
		return `TLSRPT: add "; rua=mailto:ADDRESS"`
	}
	return ""
}

var spfQualifiers = map[string]string{
	"-all": "SPF: mail from other senders fails",
	"~all": "SPF: mail from other senders is marked as suspicious",
	"?all": "SPF: no statement about other senders",
}

// checkSPF explains a valid SPF policy (RFC 7208), or returns a warning about its first problem.
func checkSPF(text string) (meaning, warning string) {
	var all string // the "all" mechanism with its qualifier, once it has occurred
	lookups := 0
	redirects := false
	for _, word := range strings.Split(strings.ToLower(text), " ")[1:] {
		if word == "" {
			continue
		}
		term := word
		if strings.ContainsAny(word[:1], "-+~?") {
			term = word[1:]
		}

		switch {
		case !isSPFTerm(term):
			return "", fmt.Sprintf("SPF: invalid term %.60q; use mx, a, ip4:192.0.2.1, ip6:2001:db8::1 or include:example.net, "+
				"separated by spaces", word)
		case all != "" && !strings.Contains(term, "="):
			return "", `SPF: receivers ignore the senders after "all"`
		case term == "all":
			all = word
		case spfLookup().MatchString(term):
			lookups++
			redirects = redirects || strings.HasPrefix(term, "redirect=")
		}
	}

	switch {
	case lookups > maxSPFLookups:
		return "", fmt.Sprintf("SPF: this needs at least %d DNS lookups; receivers allow %d", lookups, maxSPFLookups)
	case all == "" && redirects:
		return "SPF: the policy of the other domain applies to all other senders", ""
	case all == "":
		return "", "SPF: end the record with ~all or -all; otherwise it says nothing about other senders"
	case spfQualifiers[all] == "":
		return "", "SPF: this lets anyone send mail for the domain; use ~all or -all"
	}
	return spfQualifiers[all], ""
}

// isSPFTerm reports whether a mechanism without its qualifier, or a modifier, is valid.
func isSPFTerm(term string) bool {
	mechanism, value, _ := strings.Cut(term, ":")
	if mechanism != "ip4" && mechanism != "ip6" {
		return spfTerm().MatchString(term) && !spfTypo().MatchString(term)
	}
	address, err := netip.ParseAddr(value)
	if prefix, prefixErr := netip.ParsePrefix(value); prefixErr == nil {
		address = prefix.Addr()
		err = nil
	}
	return err == nil && address.Is4() == (mechanism == "ip4")
}

// parseTags parses "tag=value; ...".
func parseTags(text string) map[string]string {
	tags := map[string]string{}
	for item := range strings.SplitSeq(text, ";") {
		tag, value, _ := strings.Cut(item, "=")
		tags[strings.TrimSpace(tag)] = strings.TrimSpace(value)
	}
	return tags
}

// The DMARC policies, from the mildest on, and their effects on mail that fails.
var (
	dmarcPolicies = []string{"none", "quarantine", "reject"}
	dmarcEffects  = []string{"delivered as usual", "treated as spam", "rejected"}
)

// checkDMARC is like checkSPF for a DMARC policy (RFC 7489 and RFC 9989).
func checkDMARC(text string) (meaning, warning string) {
	tags := parseTags(text)
	policy := slices.Index(dmarcPolicies, strings.ToLower(tags["p"]))
	percent, percentErr := strconv.ParseUint(tags["pct"], 10, 8)
	isInvalidAddress := func(uri string) bool { return !dmarcAddress().MatchString(uri) }
	hasInvalidAddress := func(list string) bool {
		return list != "" && slices.ContainsFunc(strings.Split(list, ","), isInvalidAddress)
	}

	switch {
	case !dmarcVersion().MatchString(text):
		return "", `DMARC: the record must start with "v=DMARC1;"`
	case policy < 0:
		return "", "DMARC: add p=none, p=quarantine or p=reject, separated by semicolons"
	case tags["pct"] != "" && (percentErr != nil || percent > 100):
		return "", "DMARC: pct must be a number from 0 to 100"
	case hasInvalidAddress(tags["rua"]), hasInvalidAddress(tags["ruf"]):
		return "", "DMARC: write report addresses as mailto:reports@example.org"
	}

	// Receivers apply the next milder policy in test mode, and to the mail that pct excludes.
	effect := dmarcEffects[policy]
	milder := dmarcEffects[max(policy-1, 0)]
	switch {
	case policy == 0:
		meaning = "DMARC: mail that fails is " + effect
	case strings.EqualFold(tags["t"], "y"):
		meaning = "DMARC: t=y only tests the policy, so mail that fails is " + milder
	case tags["pct"] != "" && percent == 0:
		meaning = "DMARC: pct=0 only tests the policy, so mail that fails is " + milder
	case tags["pct"] != "" && percent < 100:
		meaning = fmt.Sprintf("DMARC: %d%% of the mail that fails is %s, and the rest may be %s", percent, effect, milder)
	default:
		meaning = "DMARC: mail that fails is " + effect
	}

	if tags["rua"] == "" {
		meaning += `; to get reports, add "; rua=mailto:ADDRESS"`
	}
	return meaning, ""
}

// checkDKIM is like checkSPF for a DKIM key (RFC 6376).
func checkDKIM(text string) (meaning, warning string) {
	tags := parseTags(text)
	encoded := strings.Join(strings.Fields(tags["p"]), "")
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	var sequence []asn1.RawValue
	rest, derErr := asn1.Unmarshal(key, &sequence)

	switch isEd25519 := tags["k"] == "ed25519"; {
	case encoded == "":
		return "", "DKIM: paste the public key of your mail server after p=; an empty key revokes the selector"
	case err != nil:
		return "", "DKIM: the key is not valid base64"
	case isEd25519 && len(key) == ed25519.PublicKeySize:
		return "DKIM: the Ed25519 key is complete", ""
	case derErr == nil && len(sequence) > 2: // a public key has two elements in both of its formats
		return "", "DKIM: this is a private key; do not publish it"
	case !isEd25519 && derErr == nil && len(rest) == 0:
		return "DKIM: the RSA key is complete", ""
	}
	return "", "DKIM: the key is incomplete or does not match the type k=; copy it again"
}
