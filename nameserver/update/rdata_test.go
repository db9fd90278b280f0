package update

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// recordExamples contains a record of each type with several fields, and the shorter lengths at
// which its RDATA is still valid.
var recordExamples = []struct {
	text string
	ends []int
}{
	{text: "A 192.0.2.1", ends: nil},
	{text: "AAAA 2001:db8::1", ends: nil},
	{text: "AFSDB 1 a.", ends: nil},
	{text: "TYPE260 \\# 6 01 81 c0000201", ends: nil},
	{text: "TYPE260 \\# 5 01 03 016100", ends: nil},
	{text: "APL 1:10.0.0.0/8 1:11.0.0.0/8", ends: []int{0, 5}},
	{text: "AVC \"ab\" \"c\"", ends: []int{3}},
	{text: "CAA 0 issue \"le.org\"", ends: []int{7, 8, 9, 10, 11, 12}},
	{
		text: "CDNSKEY 257 3 13 mdsswUyr3DPW132mOi8V9xESWE8jTo0dxCjjnopKl+GqJxpVXckHAeF+KkxLbxILfDLUT0rAK9iUzy1L53eKGQ==",
		ends: everyFrom(5, 68),
	},
	{text: "CDS 12345 13 2 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85", ends: nil},
	{text: "CERT PKIX 1 RSASHA256 MxFcby9k/yvedMfQgKzhH5er0Mu/vILz", ends: everyFrom(6, 29)},
	{text: "CSYNC 1 3 A", ends: []int{6}},
	{text: "DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=", ends: everyFrom(1, 35)},
	{text: "DLV 12345 13 1 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B", ends: nil},
	{text: "DS 12345 13 4 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A853A85DE2A5B3A85DE2A5B3A85DE2A5B3A", ends: nil},
	{text: "EUI48 00-00-5e-00-53-2a", ends: nil},
	{text: "EUI64 00-00-5e-ef-10-00-00-2a", ends: nil},
	{text: "GPOS 1.2 1.3 1.4", ends: nil},
	{text: "HINFO a b", ends: nil},
	{
		text: "HIP 2 200100107B1A74DF365639CC39F1D578 AwEAAbdxyhNuSutc5EMzxTs9LBPCIkOFH8cIvM4p9+LrV4e19WzK00+CI" +
			"6zBCQTdtWsuxKbWIy87UOoJTwkUs7lBu+Upr1gsNrut79ryra+bSRGQb1slImA8YVJyuIDsj7kwzG7jnERNqnWxZ48AWkskmdHaVDP4BcelrTI3rMXdXF5D rvs.",
		ends: []int{152},
	},
	{text: "IPSECKEY 10 1 2 192.0.2.38 AQNRU3mG7TVTO2BkR47usntb102uFJtugbo6BSGvgqt4AQ==", ends: everyFrom(8, 41)},
	{text: "IPSECKEY 10 3 2 gw. AQNRU3mG7TVTO2BkR47usntb102uFJtugbo6BSGvgqt4AQ==", ends: everyFrom(8, 41)},
	{text: "ISDN \"150862028003217\" \"004\"", ends: []int{16}},
	{text: "KEY 256 3 5 AQNRU3mG7TVTO2Bk", ends: everyFrom(5, 16)},
	{text: "KX 1 a.", ends: nil},
	{text: "L32 1 10.1.2.0", ends: nil},
	{text: "L64 1 2001:0db8:1140:1000", ends: nil},
	{text: "LOC 42 21 54 N 71 6 18 W -24m 30m", ends: nil},
	{text: "LP 1 a.", ends: nil},
	{text: "MX 1 a.b.", ends: []int{}},
	{text: "NAPTR 1 2 \"u\" \"E2U+sip\" \"!^.*$!x!\" .", ends: nil},
	{text: "NID 1 0014:4fff:ff20:ee64", ends: nil},
	{text: "NSEC a. A", ends: nil},
	{text: "NSEC3PARAM 1 0 1 AABB", ends: nil},
	{text: "OPENPGPKEY mQCNAzIG", ends: everyFrom(1, 6)},
	{text: "PX 1 a. b.", ends: nil},
	{text: "RP a. b.", ends: nil},
	{text: "RRSIG A 8 2 5 20330518033320 20010909014640 5 t. c2ln", ends: []int{22, 23}},
	{text: "SMIMEA 3 1 1 D2ABDE240D7CD3EE", ends: everyFrom(4, 11)},
	{text: "SRV 1 2 3 a.", ends: nil},
	{text: "SSHFP 1 1 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B", ends: nil},
	{text: "SSHFP 4 2 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85", ends: nil},
	{text: "SVCB 1 a. alpn=h2", ends: []int{5}},
	{text: "TALINK a. b.", ends: nil},
	{text: "TLSA 3 1 1 D2ABDE240D7CD3EE", ends: everyFrom(4, 11)},
	{text: "TXT \"abc\" \"de\"", ends: []int{4}},
	{text: "URI 10 1 \"ftp://f\"", ends: everyFrom(5, 11)},
	{text: "ZONEMD 1 1 1 FEBE3D4CE2EC2FFA4BA99D46CD69D6D29711E55217057BEE7EB1A7B641A47BA7FED2DD5B97AE499FAFA4F22C6BD647DE", ends: nil},
	{text: "ZONEMD 1 1 240 E2D523F654B9422A96C5A8F44607BBEE", ends: everyFrom(18, 22)},
	{text: "TYPE22 \\# 2 4711", ends: []int{1}},
	{text: "TYPE66 \\# 8 003b 01 14ef 016100", ends: nil},
	{text: "TYPE259 \\# 13 00000001 00000002 01 026162 ff", ends: []int{12}},
	{text: "TYPE32768 \\# 24 0001 08 01 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B", ends: nil},
	{text: "TYPE65300 \\# 3 010203", ends: []int{0, 1, 2}},
}

func everyFrom(first, end int) (all []int) {
	for i := first; i < end; i++ {
		all = append(all, i)
	}
	return all
}

// Records that other servers cannot parse are refused, because secondaries would refuse a zone with
// them. Existing ones, for example from a primary, can be removed.
func TestAddedRDataIsComplete(t *testing.T) {
	s := newTestServer(t, localRule())
	rejections := []int{dns.RcodeFormatError, dns.RcodeRefused} // REFUSED for a digest that is valid but too short

	for i, example := range recordExamples {
		t.Run(strings.Fields(example.text)[0], func(t *testing.T) {
			qtype, data := packed(t, example.text)

			for n := range len(data) + 1 {
				id := uint16(i<<8 | n)
				addition := s.rcodeFor(t, rawUpdate(id, qtype, data[:n], false), localAddr, true)
				removal := s.rcodeFor(t, rawUpdate(id, qtype, data[:n], true), localAddr, true)

				if n == len(data) || slices.Contains(example.ends, n) {
					assert.Equal(t, dns.RcodeSuccess, addition, "adding %d bytes", n)
					assert.Equal(t, dns.RcodeSuccess, removal, "removing %d bytes", n)
				} else {
					assert.Contains(t, rejections, addition, "adding %d bytes", n)
				}
			}
		})
	}
}

func TestIncompleteRDataCanBeRemoved(t *testing.T) {
	s := newTestServer(t, localRule())
	msg := rawUpdate(1, record.Type(dns.TypeLOC), []byte{0}, true)

	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, msg, localAddr, true))
}

// The owner of an NSEC3 record is a hash (RFC 5155 section 3).
func TestAddedNSEC3HasAHash(t *testing.T) {
	s := newTestServer(t, localRule())
	for owner, want := range map[string]int{
		"0p9mhaveqvm6t7vbl5lop2u3t2rp3tom.example.org.": dns.RcodeSuccess,
		"0P9MHAVEQVM6T7VBL5LOP2U3T2RP3TOM.example.org.": dns.RcodeSuccess,
		"x-y.example.org.": dns.RcodeRefused,
		"example.org.":     dns.RcodeRefused,
	} {
		msg := pack(t, updateMsg(t, 7, "", owner+" 60 IN NSEC3 1 0 0 - 2t7b4g4vsa5smi47k61mv5bv1a22bojr A"))
		assert.Equal(t, want, s.rcodeFor(t, msg, localAddr, true), owner)
	}
}

// packed returns the type and RDATA of a record in presentation format.
func packed(t *testing.T, text string) (record.Type, []byte) {
	t.Helper()
	if rest, ok := strings.CutPrefix(text, "TYPE"); ok {
		f := strings.Fields(rest)
		n, err := strconv.ParseUint(f[0], 10, 16)
		require.NoError(t, err)
		data, err := hex.DecodeString(strings.Join(f[3:], ""))
		require.NoError(t, err, text)
		require.Equal(t, f[2], strconv.Itoa(len(data)), text)
		return record.Type(n), data
	}

	rr, err := dns.NewRR("x.example.org. 60 IN " + text)
	require.NoError(t, err, "cannot parse %q", text)
	buf := make([]byte, 1000)
	end, err := dns.PackRR(rr, buf, 0, nil, false)
	require.NoError(t, err, "cannot pack %s", text)
	return record.Type(rr.Header().Rrtype), buf[len(record.MustName("x.example.org."))+10 : end]
}

// rawUpdate returns a message that adds or removes a record of x.example.org.
func rawUpdate(id uint16, qtype record.Type, data []byte, remove bool) []byte {
	class := uint16(dns.ClassINET)
	ttl := uint32(60)
	if remove {
		class = dns.ClassNONE
		ttl = 0
	}

	msg := binary.BigEndian.AppendUint16(nil, id)
	msg = append(msg, 0x28, 0, 0, 1, 0, 0, 0, 1, 0, 0)
	msg = append(append(msg, record.MustName("example.org.")...), 0, byte(record.TypeSOA), 0, 1)
	msg = append(append(msg, 1, 'x'), 0xc0, headerSize)
	msg = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(msg, uint16(qtype)), class)
	msg = binary.BigEndian.AppendUint32(msg, ttl)
	return append(binary.BigEndian.AppendUint16(msg, uint16(len(data))), data...)
}

// miekg/dns does not unpack more than 1,024 strings.
func TestRecordWithManyStringsCanBeRemoved(t *testing.T) {
	s := newTestServer(t, localRule())
	data := []byte(strings.Repeat("\x01a", 1025))

	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, rawUpdate(1, record.TypeTXT, data, false), localAddr, true), "adding")
	assert.Equal(t, dns.RcodeSuccess, s.rcodeFor(t, rawUpdate(2, record.TypeTXT, data, true), localAddr, true), "removing")
}
