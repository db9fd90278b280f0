package zonefile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// caaCritical is the flag with which an unknown tag forbids all certificates (RFC 8659 section 4.1).
const caaCritical = 128

// The syntax of the value of an issue tag (RFC 8659 section 4.2).
const (
	caaLabel     = `[[:alnum:]](-*[[:alnum:]])*`
	caaParameter = caaLabel + `[ \t]*=[ \t]*[!-:<-~]*[ \t]*`
)

var (
	caaIssuer     = lazy.Regexp(`^[ \t]*(` + caaLabel + `(\.` + caaLabel + `)*)?[ \t]*$`)
	caaParameters = lazy.Regexp(`^[ \t]*(` + caaParameter + `(;[ \t]*` + caaParameter + `)*)?$`)
	caaReportURL  = lazy.Regexp(`(?i)^(mailto:\S+@|https?://)\S+$`)

	// The tags in the registry of IANA: those that name an issuer, and the others.
	caaIssuerTags = []string{"issue", "issuewild", "issuemail", "issuevmc"}
	caaOtherTags  = []string{"iodef", "contactemail", "contactphone"}
)

// certificateMistake describes why a valid CAA, TLSA or SMIMEA record does not have the intended effect, or
// returns "". It does not allocate for an ordinary record.
func certificateMistake(owner record.Name, t record.Type, data []byte) string {
	switch uint16(t) {
	case dns.TypeCAA:
		return caaMistake(data)
	case dns.TypeTLSA:
		return cmp.Or(tlsaMistake(owner, data), digestMistake(data))
	case dns.TypeSMIMEA:
		return digestMistake(data)
	}
	return ""
}

func caaMistake(data []byte) string {
	if len(data) < 2 || len(data) < 2+int(data[1]) {
		return ""
	}
	tag := data[2 : 2+int(data[1])]
	value := data[2+len(tag):]
	isTag := func(known string) bool { return bytes.EqualFold(tag, []byte(known)) }

	switch {
	case slices.ContainsFunc(caaIssuerTags, isTag):
		return issuerMistake(value)
	case isTag("iodef") && !caaReportURL().Match(value):
		return "has no URL, so no reports are sent; for example mailto:security@example.org"
	case slices.ContainsFunc(caaOtherTags, isTag):
		return ""
	case data[0]&caaCritical != 0:
		return fmt.Sprintf("has the unknown tag %q with the critical flag, which forbids all certificates; use issue or issuewild", tag)
	}
	return fmt.Sprintf("has the unknown tag %q, which certificate authorities ignore; use issue, issuewild or iodef", tag)
}

// issuerMistake describes a malformed value of an issue tag, which counts as one without an issuer.
func issuerMistake(value []byte) string {
	const effect = "which forbids all certificates that no other record allows"

	issuer, parameters, _ := bytes.Cut(value, []byte(";"))
	switch {
	case !caaIssuer().Match(issuer):
		return fmt.Sprintf("has the malformed issuer %.60q, %s; write one domain without a final dot, such as letsencrypt.org",
			issuer, effect)
	case !caaParameters().Match(parameters):
		return fmt.Sprintf("has malformed parameters, %s; write them as in ca.example; a=1; b=2", effect)
	}
	return ""
}

// tlsaMistake checks the name and the numbers of a TLSA record (RFC 6698 sections 2.1 and 3).
func tlsaMistake(owner record.Name, data []byte) string {
	const privateUse = 255

	for i, highest := range [...]byte{3, 1, 2} {
		if i < len(data) && data[i] > highest && data[i] != privateUse {
			return "has an unknown usage, selector or matching type, so clients ignore it; for example 3 1 1"
		}
	}

	// Other names may be the targets of CNAME records (RFC 7671 section 5.1), so only a port is a sign of a mistake.
	labels, _, _ := strings.Cut(string(owner), "\x04_tcp")
	if len(labels) < len(owner) && len(labels) > 1 && isDigit(labels[1]) {
		return "has a port without an underscore, so clients do not find it; for example _25._tcp"
	}
	return ""
}

// digestSizes has the size of the digest for each matching type (RFC 6698 section 2.1.3).
var digestSizes = map[byte]int{1: sha256.Size, 2: sha512.Size}

// digestMistake checks the length of the digest in a TLSA or SMIMEA record.
func digestMistake(data []byte) string {
	const digestOffset = 3 // after the usage, the selector and the matching type

	if len(data) < digestOffset {
		return ""
	}
	matchingType := data[digestOffset-1]
	got := len(data) - digestOffset

	if want, isDigest := digestSizes[matchingType]; isDigest && got != want {
		return fmt.Sprintf("has a digest of %d hexadecimal digits, but the matching type %d needs %d, so no certificate matches it; "+
			"copy it again", 2*got, matchingType, 2*want)
	}
	return ""
}
