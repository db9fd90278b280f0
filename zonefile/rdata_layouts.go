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

// partReader consumes the tokens of a part, of which there is at least one, and appends their wire
// form to r.wire.
type partReader func(r *rdataParser, what string, tokens []token) (consumed int, err *Error)

// part is a field of rdata in presentation format.
type part struct {
	label    string // for forms
	kind     string // as in Part
	what     string // for errors: "expected ..."
	read     partReader
	optional bool
}

func numberPart(label, what string, read partReader) part {
	return part{label: label, kind: numberKind, what: what, read: read}
}

func wordPart(label, what string, read partReader) part {
	return part{label: label, kind: wordKind, what: what, read: read}
}

func textPart(label, what string, read partReader) part {
	return part{label: label, kind: textKind, what: what, read: read}
}

func hexPart(label string) part { return wordPart(label, "hexadecimal digits", readHex) }

func base64Part(label string) part { return wordPart(label, "base64", readBase64) }

func optional(p part) part {
	p.optional = true
	return p
}

// Parts shared by several types.
var (
	preference = numberPart("Preference", "a preference from 0 to 65535", readU16)
	algorithm  = wordPart("Algorithm", "the number or name of an algorithm", readAlgorithm)
	keyTag     = numberPart("Key tag", "a key tag from 0 to 65535", readU16)
	host       = wordPart("Host", "the name of a host", readName)
	typeList   = optional(wordPart("Types", "a type such as A or MX", readTypes))
	texts      = []part{wordPart("Text", "a text", readStrings)}
	oneName    = []part{wordPart("Name", "a name", readName)}
	number32   = []part{numberPart("Number", "a number from 0 to 4294967295", readU32)}

	keyParts = []part{
		numberPart("Flags", "flags from 0 to 65535", readKeyFlags),
		numberPart("Protocol", "a protocol from 0 to 255, here 3", readKeyProtocol),
		algorithm,
		base64Part("Public key"),
	}
	digestParts = []part{
		keyTag,
		algorithm,
		wordPart("Digest type", "the number or name of a digest type", readDigestType),
		hexPart("Digest"),
	}
	tlsaParts = []part{
		numberPart("Usage", "a usage from 0 to 255", readU8),
		numberPart("Selector", "a selector from 0 to 255", readU8),
		numberPart("Matching type", "a matching type from 0 to 255", readU8),
		hexPart("Certificate data"),
	}
	signatureParts = []part{
		wordPart("Type covered", "the type covered", readType),
		algorithm,
		numberPart("Number of labels", "a number of labels from 0 to 255", readU8),
		numberPart("Original TTL", "the original TTL", readTTL),
		wordPart("Expiration", "the expiration as YYYYMMDDHHmmSS", readTime),
		wordPart("Inception", "the inception as YYYYMMDDHHmmSS", readTime),
		keyTag,
		wordPart("Signer", "the name of the signer", readName),
		base64Part("Signature"),
	}
	saltParts = []part{
		numberPart("Hash algorithm", "a hash algorithm from 0 to 255", readHash),
		numberPart("Flags", "flags from 0 to 255", readU8),
		numberPart("Iterations", "iterations from 0 to 65535", readU16),
		wordPart("Salt", "a salt in hexadecimal digits, or -", readSalt),
	}
	serviceParts = []part{
		numberPart("Priority", "a priority from 0 to 65535", readU16),
		wordPart("Target", "the name of a target, or a dot", readName),
		optional(wordPart("Parameters", "a parameter such as alpn=h2", readParams)),
	}
)

// partsByType has the parts of all types with a presentation format, except those of fieldsOf.
var partsByType = map[uint16][]part{
	dns.TypeMD: oneName, dns.TypeMF: oneName, dns.TypeMB: oneName, dns.TypeMG: oneName, dns.TypeMR: oneName, dns.TypeNSAPPTR: oneName,
	typeWKS: {
		wordPart("IPv4 address", "an IPv4 address", readIPv4),
		wordPart("Protocol and services", "tcp, udp or the number of a protocol", readServices),
	},
	dns.TypeHINFO: {
		textPart("Hardware", "the hardware", readString),
		textPart("Operating system", "the operating system", readString),
	},
	dns.TypeMINFO: {
		wordPart("Mailbox", "a mailbox as a name", readName),
		wordPart("Mailbox for errors", "a mailbox for errors as a name", readName),
	},
	dns.TypeRP: {
		wordPart("Mailbox", "a mailbox as a name", readName),
		wordPart("TXT record", "the name of a TXT record, or a dot", readName),
	},
	dns.TypeAFSDB: {numberPart("Subtype", "a subtype from 0 to 65535", readU16), host},
	dns.TypeX25:   {wordPart("Address", "an address of at least 4 digits", readX25)},
	dns.TypeISDN: {
		textPart("ISDN address", "an ISDN address", readString),
		optional(textPart("Subaddress", "a subaddress", readString)),
	},
	dns.TypeRT:  {preference, host},
	typeNSAP:    {wordPart("Address", "0x and hexadecimal digits", readNSAP)},
	dns.TypeSIG: signatureParts, dns.TypeRRSIG: signatureParts,
	dns.TypeKEY: {keyParts[0], keyParts[1], algorithm, optional(keyParts[3])},
	dns.TypePX: {
		preference,
		wordPart("RFC 822 name", "an RFC 822 name", readName),
		wordPart("X.400 name", "an X.400 name", readName),
	},
	dns.TypeGPOS: {
		textPart("Longitude", "a longitude", readString),
		textPart("Latitude", "a latitude", readString),
		textPart("Altitude", "an altitude", readString),
	},
	dns.TypeLOC: {wordPart("Location", "a latitude such as 52 22 23.000 N", readLOC)},
	dns.TypeNXT: {
		wordPart("Next name", "the next name", readName),
		optional(wordPart("Types", "a type such as A or MX", readNXTTypes)),
	},
	dns.TypeEID: {hexPart("Identifier")}, dns.TypeNIMLOC: {hexPart("Locator")},
	dns.TypeATMA: {wordPart("Address", "+ and digits, or hexadecimal digits", readATMA)},
	dns.TypeNAPTR: {
		numberPart("Order", "an order from 0 to 65535", readU16),
		preference,
		textPart("Flags", "flags", readString),
		textPart("Services", "services", readString),
		textPart("Regular expression", "a regular expression", readString),
		wordPart("Replacement", "a replacement, or a dot", readName),
	},
	dns.TypeKX:     {preference, host},
	dns.TypeCERT:   {wordPart("Type", "a type such as PKIX or PGP", readCertType), keyTag, algorithm, base64Part("Certificate")},
	uint16(typeA6): {wordPart("Prefix length, suffix and name", "a prefix length from 0 to 128", readA6)},
	typeSINK: {
		numberPart("Meaning", "a meaning from 0 to 255", readU8),
		numberPart("Coding", "a coding from 0 to 255", readU8),
		numberPart("Subcoding", "a subcoding from 0 to 255", readU8),
		optional(base64Part("Data")),
	},
	dns.TypeAPL: {optional(wordPart("Prefixes", "a prefix such as 1:192.0.2.0/24", readPrefixes))},
	dns.TypeDS:  digestParts, dns.TypeCDS: digestParts, dns.TypeTA: digestParts, dns.TypeDLV: digestParts,
	dns.TypeSSHFP: {
		numberPart("Algorithm", "an algorithm from 0 to 255", readU8),
		numberPart("Fingerprint type", "a fingerprint type from 0 to 255", readU8),
		hexPart("Fingerprint"),
	},
	dns.TypeIPSECKEY: {
		numberPart("Precedence", "a precedence from 0 to 255", readU8),
		numberPart("Gateway type", "a gateway type from 0 to 3", readGateway),
		optional(base64Part("Algorithm, gateway and public key")),
	},
	dns.TypeNSEC:   {wordPart("Next name", "the next name", readName), typeList},
	dns.TypeDNSKEY: keyParts, dns.TypeCDNSKEY: keyParts, dns.TypeRKEY: keyParts,
	dns.TypeDHCID: {base64Part("Identifier")},
	dns.TypeNSEC3: {
		saltParts[0],
		saltParts[1],
		saltParts[2],
		saltParts[3],
		wordPart("Next hash", "the next hash in base32", readBase32),
		typeList,
	},
	dns.TypeNSEC3PARAM: saltParts,
	dns.TypeTLSA:       tlsaParts, dns.TypeSMIMEA: tlsaParts,
	dns.TypeHIP: {
		numberPart("Algorithm", "an algorithm from 0 to 255", readHIP),
		optional(wordPart("HIT, public key and rendezvous servers", "the name of a rendezvous server", readNames)),
	},
	dns.TypeNINFO: texts, dns.TypeAVC: texts, dns.TypeRESINFO: texts, typeWALLET: texts,
	dns.TypeTALINK: {
		wordPart("Previous name", "the previous name", readName),
		wordPart("Next name", "the next name", readName),
	},
	dns.TypeOPENPGPKEY: {base64Part("Public key")}, typeHHIT: {base64Part("Data")}, typeBRID: {base64Part("Data")},
	dns.TypeCSYNC: {
		numberPart("Serial", "a serial from 0 to 4294967295", readU32),
		numberPart("Flags", "flags from 0 to 65535", readU16),
		typeList,
	},
	dns.TypeZONEMD: {
		numberPart("Serial", "a serial from 0 to 4294967295", readU32),
		numberPart("Scheme", "a scheme from 0 to 255", readU8),
		numberPart("Hash algorithm", "a hash algorithm from 0 to 255", readU8),
		hexPart("Digest"),
	},
	dns.TypeSVCB: serviceParts, dns.TypeHTTPS: serviceParts,
	typeDSYNC: {
		wordPart("Type", "a type such as CDS", readType),
		numberPart("Scheme", "NOTIFY, or a scheme from 0 to 255", readScheme),
		numberPart("Port", "a port from 0 to 65535", readU16),
		host,
	},
	dns.TypeUINFO: {textPart("Text", "a text", readString)}, dns.TypeUID: number32, dns.TypeGID: number32,
	dns.TypeNID:   {preference, wordPart("Node ID", "4 groups of hexadecimal digits such as 14:4fff:ff20:ee64", readNodeID)},
	dns.TypeL32:   {preference, wordPart("IPv4 address", "an IPv4 address", readIPv4)},
	dns.TypeL64:   {preference, wordPart("Locator", "4 groups of hexadecimal digits such as 2001:db8:1140:1000", readNodeID)},
	dns.TypeLP:    {preference, host},
	dns.TypeEUI48: {wordPart("Address", "an address such as 00-00-5e-00-53-2a", readEUI48)},
	dns.TypeEUI64: {wordPart("Address", "an address such as 00-00-5e-ef-10-00-00-2a", readEUI64)},
	dns.TypeURI: {
		numberPart("Priority", "a priority from 0 to 65535", readU16),
		numberPart("Weight", "a weight from 0 to 65535", readU16),
		textPart("URI", "a URI in quotes", readText),
	},
	dns.TypeCAA: {
		numberPart("Flags", "flags from 0 to 255", readU8),
		wordPart("Tag", "a tag of letters and digits such as issue", readTag),
		textPart("Value", "a value in quotes", readText),
	},
	uint16(typeDOA): {
		numberPart("Enterprise", "an enterprise from 0 to 4294967295", readU32),
		numberPart("Type", "a type from 0 to 4294967295", readU32),
		numberPart("Location", "a location from 0 to 255", readU8),
		textPart("Media type", "a media type", readString),
		wordPart("Data", "base64, or -", readBase64OrNone),
	},
	dns.TypeAMTRELAY: {
		numberPart("Precedence", "a precedence from 0 to 255", readU8),
		wordPart("Discovery and relay", "0 or 1 for discovery", readRelay),
	},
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
