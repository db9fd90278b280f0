package zonefile

import (
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// Types whose mnemonics miekg/dns does not know. See also typeA6 and typeDOA.
const (
	typeWKS    = 11
	typeNSAP   = 22
	typeSINK   = 40
	typeDSYNC  = 66
	typeHHIT   = 67
	typeBRID   = 68
	typeWALLET = 262
)

// extraMnemonics are accepted as input. These types are written as TYPEnnn, which all servers
// parse.
var extraMnemonics = map[string]record.Type{
	"WKS": typeWKS, "NSAP": typeNSAP, "A6": typeA6, "SINK": typeSINK, "DSYNC": typeDSYNC,
	"HHIT": typeHHIT, "BRID": typeBRID, "DOA": typeDOA, "WALLET": typeWALLET,
}

// part is a field of rdata in presentation format. read consumes its tokens, of which there is at
// least one, and appends their wire form to r.wire.
type part struct {
	what     string // for errors: "expected ..."
	read     func(r *rdataParser, what string, tokens []token) (consumed int, err *Error)
	optional bool
	text     bool // free text, which needs quotes if it contains white space
}

// textPart returns a part that is a single character-string.
func textPart(what string) part { return part{what: what, read: readString, text: true} }

// Parts shared by several types.
var (
	preference     = part{what: "a preference from 0 to 65535", read: readU16}
	algorithm      = part{what: "the number or name of an algorithm", read: readAlgorithm}
	keyTag         = part{what: "a key tag from 0 to 65535", read: readU16}
	host           = part{what: "the name of a host", read: readName}
	hexDigits      = part{what: "hexadecimal digits", read: readHex}
	base64Text     = part{what: "base64", read: readBase64}
	optionalBase64 = part{what: "base64", read: readBase64, optional: true}
	typeList       = part{what: "a type such as A or MX", read: readTypes, optional: true}
	texts          = []part{{what: "a text", read: readStrings}}
	oneName        = []part{{what: "a name", read: readName}}
	number32       = []part{{what: "a number from 0 to 4294967295", read: readU32}}

	keyParts = []part{
		{what: "flags from 0 to 65535", read: readKeyFlags},
		{what: "a protocol from 0 to 255, here 3", read: readKeyProtocol},
		algorithm, base64Text,
	}
	digestParts = []part{keyTag, algorithm, {what: "the number or name of a digest type", read: readDigestType}, hexDigits}
	tlsaParts   = []part{
		{what: "a usage from 0 to 255", read: readU8},
		{what: "a selector from 0 to 255", read: readU8},
		{what: "a matching type from 0 to 255", read: readU8},
		hexDigits,
	}
	signatureParts = []part{
		{what: "the type covered", read: readType},
		algorithm,
		{what: "a number of labels from 0 to 255", read: readU8},
		{what: "the original TTL", read: readTTL},
		{what: "the expiration as YYYYMMDDHHmmSS", read: readTime},
		{what: "the inception as YYYYMMDDHHmmSS", read: readTime},
		keyTag,
		{what: "the name of the signer", read: readName},
		base64Text,
	}
	saltParts = []part{
		{what: "a hash algorithm from 0 to 255", read: readHash},
		{what: "flags from 0 to 255", read: readU8},
		{what: "iterations from 0 to 65535", read: readU16},
		{what: "a salt in hexadecimal digits, or -", read: readSalt},
	}
	serviceParts = []part{
		{what: "a priority from 0 to 65535", read: readU16},
		{what: "the name of a target, or a dot", read: readName},
		{what: "a parameter such as alpn=h2", read: readParams, optional: true},
	}
)

// partsByType has the parts of all types with a presentation format, except those of fieldsOf.
var partsByType = map[uint16][]part{
	dns.TypeMD: oneName, dns.TypeMF: oneName, dns.TypeMB: oneName, dns.TypeMG: oneName, dns.TypeMR: oneName, dns.TypeNSAPPTR: oneName,
	typeWKS:       {{what: "an IPv4 address", read: readIPv4}, {what: "tcp, udp or the number of a protocol", read: readServices}},
	dns.TypeHINFO: {textPart("the hardware"), textPart("the operating system")},
	dns.TypeMINFO: {{what: "a mailbox as a name", read: readName}, {what: "a mailbox for errors as a name", read: readName}},
	dns.TypeRP:    {{what: "a mailbox as a name", read: readName}, {what: "the name of a TXT record, or a dot", read: readName}},
	dns.TypeAFSDB: {{what: "a subtype from 0 to 65535", read: readU16}, host},
	dns.TypeX25:   {{what: "an address of at least 4 digits", read: readX25}},
	dns.TypeISDN:  {textPart("an ISDN address"), {what: "a subaddress", read: readString, optional: true, text: true}},
	dns.TypeRT:    {preference, host},
	typeNSAP:      {{what: "0x and hexadecimal digits", read: readNSAP}},
	dns.TypeSIG:   signatureParts, dns.TypeRRSIG: signatureParts,
	dns.TypeKEY:  {keyParts[0], keyParts[1], algorithm, optionalBase64},
	dns.TypePX:   {preference, {what: "an RFC 822 name", read: readName}, {what: "an X.400 name", read: readName}},
	dns.TypeGPOS: {textPart("a longitude"), textPart("a latitude"), textPart("an altitude")},
	dns.TypeLOC:  {{what: "a latitude such as 52 22 23.000 N", read: readLOC}},
	dns.TypeNXT:  {{what: "the next name", read: readName}, {what: "a type such as A or MX", read: readNXTTypes, optional: true}},
	dns.TypeEID:  {hexDigits}, dns.TypeNIMLOC: {hexDigits},
	dns.TypeATMA: {{what: "+ and digits, or hexadecimal digits", read: readATMA}},
	dns.TypeNAPTR: {
		{what: "an order from 0 to 65535", read: readU16},
		preference,
		textPart("flags"),
		textPart("services"),
		textPart("a regular expression"),
		{what: "a replacement, or a dot", read: readName},
	},
	dns.TypeKX:     {preference, host},
	dns.TypeCERT:   {{what: "a type such as PKIX or PGP", read: readCertType}, keyTag, algorithm, base64Text},
	uint16(typeA6): {{what: "a prefix length from 0 to 128", read: readA6}},
	typeSINK: {
		{what: "a meaning from 0 to 255", read: readU8},
		{what: "a coding from 0 to 255", read: readU8},
		{what: "a subcoding from 0 to 255", read: readU8},
		optionalBase64,
	},
	dns.TypeAPL: {{what: "a prefix such as 1:192.0.2.0/24", read: readPrefixes, optional: true}},
	dns.TypeDS:  digestParts, dns.TypeCDS: digestParts, dns.TypeTA: digestParts, dns.TypeDLV: digestParts,
	dns.TypeSSHFP: {
		{what: "an algorithm from 0 to 255", read: readU8}, {what: "a fingerprint type from 0 to 255", read: readU8}, hexDigits,
	},
	dns.TypeIPSECKEY: {
		{what: "a precedence from 0 to 255", read: readU8}, {what: "a gateway type from 0 to 3", read: readGateway}, optionalBase64,
	},
	dns.TypeNSEC:   {{what: "the next name", read: readName}, typeList},
	dns.TypeDNSKEY: keyParts, dns.TypeCDNSKEY: keyParts, dns.TypeRKEY: keyParts,
	dns.TypeDHCID: {base64Text},
	dns.TypeNSEC3: {
		saltParts[0], saltParts[1], saltParts[2], saltParts[3], {what: "the next hash in base32", read: readBase32}, typeList,
	},
	dns.TypeNSEC3PARAM: saltParts,
	dns.TypeTLSA:       tlsaParts, dns.TypeSMIMEA: tlsaParts,
	dns.TypeHIP: {
		{what: "an algorithm from 0 to 255", read: readHIP},
		{what: "the name of a rendezvous server", read: readNames, optional: true},
	},
	dns.TypeNINFO: texts, dns.TypeAVC: texts, dns.TypeRESINFO: texts, typeWALLET: texts,
	dns.TypeTALINK:     {{what: "the previous name", read: readName}, {what: "the next name", read: readName}},
	dns.TypeOPENPGPKEY: {base64Text}, typeHHIT: {base64Text}, typeBRID: {base64Text},
	dns.TypeCSYNC: {{what: "a serial from 0 to 4294967295", read: readU32}, {what: "flags from 0 to 65535", read: readU16}, typeList},
	dns.TypeZONEMD: {
		{what: "a serial from 0 to 4294967295", read: readU32},
		{what: "a scheme from 0 to 255", read: readU8},
		{what: "a hash algorithm from 0 to 255", read: readU8},
		hexDigits,
	},
	dns.TypeSVCB: serviceParts, dns.TypeHTTPS: serviceParts,
	typeDSYNC: {
		{what: "a type such as CDS", read: readType},
		{what: "NOTIFY, or a scheme from 0 to 255", read: readScheme},
		{what: "a port from 0 to 65535", read: readU16},
		host,
	},
	dns.TypeUINFO: {textPart("a text")}, dns.TypeUID: number32, dns.TypeGID: number32,
	dns.TypeNID:   {preference, {what: "4 groups of hexadecimal digits such as 14:4fff:ff20:ee64", read: readNodeID}},
	dns.TypeL32:   {preference, {what: "an IPv4 address", read: readIPv4}},
	dns.TypeL64:   {preference, {what: "4 groups of hexadecimal digits such as 2001:db8:1140:1000", read: readNodeID}},
	dns.TypeLP:    {preference, host},
	dns.TypeEUI48: {{what: "an address such as 00-00-5e-00-53-2a", read: readEUI48}},
	dns.TypeEUI64: {{what: "an address such as 00-00-5e-ef-10-00-00-2a", read: readEUI64}},
	dns.TypeURI: {
		{what: "a priority from 0 to 65535", read: readU16},
		{what: "a weight from 0 to 65535", read: readU16},
		{what: "a URI in quotes", read: readText, text: true},
	},
	dns.TypeCAA: {
		{what: "flags from 0 to 255", read: readU8},
		{what: "a tag of letters and digits such as issue", read: readTag},
		{what: "a value in quotes", read: readText, text: true},
	},
	uint16(typeDOA): {
		{what: "an enterprise from 0 to 4294967295", read: readU32},
		{what: "a type from 0 to 4294967295", read: readU32},
		{what: "a location from 0 to 255", read: readU8},
		textPart("a media type"),
		{what: "base64, or -", read: readBase64OrNone},
	},
	dns.TypeAMTRELAY: {{what: "a precedence from 0 to 255", read: readU8}, {what: "0 or 1 for discovery", read: readRelay}},
}

// parsePool parses the rdata of a POOL.
func (r *rdataParser) parsePool(head token, tokens []token) *Error {
	if len(tokens) == 0 {
		return endOf(head, tokens).errorf("expected addresses, got the end of the record; for example: %s", example(record.TypePool))
	}
	words := make([]string, len(tokens))
	for i, t := range tokens {
		words[i] = string(t.text)
	}
	p, err := record.ParsePool(strings.Join(words, " "))
	if err != nil {
		return tokens[0].errorf("%v", err)
	}
	r.wire = append(r.wire, p.String()...)
	return nil
}
