package zonefile

import (
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// rootHeaderLen is the number of bytes before the rdata in a record owned by the root.
const rootHeaderLen = 11

// relayDiscovery is the D bit of an AMTRELAY, which shares a byte with the relay type (RFC 8777
// section 4.2.2).
const relayDiscovery = 1 << 7

// Types that need special handling with miekg/dns.
const (
	typeNULL record.Type = 10
	typeKEY  record.Type = 25
	typeAPL  record.Type = 42
	typeRKEY record.Type = 57

	typeAMTRELAY record.Type = 260
)

// miekgText formats rdata with miekg/dns. ok is true if the text parses back to the same bytes.
func miekgText(t record.Type, data []byte) (text string, ok bool) {
	_, known := dns.TypeToRR[uint16(t)]
	if !known || t == typeNULL || len(data) == 0 { // in a REMOVE line, an empty APL would mean the whole RRset
		return "", false
	}
	defer func() { // miekg/dns may panic on malformed rdata
		if recover() != nil {
			text = ""
			ok = false
		}
	}()

	// miekg/dns unpacks whole records, so prepend the root name, type, class, TTL and length.
	msg := append([]byte{0, byte(t >> 8), byte(t), 0, classIN, 0, 0, 0, 0, byte(len(data) >> 8), byte(len(data))}, data...)
	discovery := t == typeAMTRELAY && len(data) > 1 && data[1]&relayDiscovery != 0
	if discovery {
		msg[rootHeaderLen+1] &^= relayDiscovery // miekg/dns reads it as part of the relay type
	}
	rr, n, err := dns.UnpackRR(msg, 0)
	if err != nil || n != len(msg) {
		return "", false
	}
	if relay, is := rr.(*dns.AMTRELAY); is && discovery {
		relay.GatewayType |= relayDiscovery
	}

	text = strings.TrimPrefix(rr.String(), rr.Header().String())
	if strings.ContainsAny(text, "\n\r") {
		return "", false
	}

	p := lineParser{text: []byte(text)}
	p.rdata.absolute = true
	tokens, parseErr := p.rdataTokens(t)
	if parseErr != nil {
		return "", false
	}
	parsed, parseErr := p.rdata.parse(t, token{}, tokens)
	return text, parseErr == nil && string(parsed) == string(data)
}
