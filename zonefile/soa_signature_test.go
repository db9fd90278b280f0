package zonefile_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Signatures with Ed448 are accepted without verification: resolvers verify them or treat the zone
// as unsigned. Invalid signatures with a supported algorithm are rejected.
func TestSOASignatureValidByAlgorithm(t *testing.T) {
	for _, tt := range []struct {
		rule      string
		algorithm uint8
		size      int // of a key
		want      bool
	}{
		{"Ed448", dns.ED448, 57, true},
		{"Ed25519", dns.ED25519, 32, false},
	} {
		data := func(line string) record.RRset {
			rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
			if err != nil {
				t.Fatal(err)
			}
			return record.RRset{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}
		}
		public := base64.StdEncoding.EncodeToString(make([]byte, tt.size))
		keys := data(fmt.Sprintf("z.test. 60 DNSKEY 257 3 %d %s", tt.algorithm, public))
		tag := (&dns.DNSKEY{
			Hdr: dns.RR_Header{Name: "z.test."}, Flags: 257, Protocol: 3, Algorithm: tt.algorithm, PublicKey: public,
		}).KeyTag()
		soa := data("z.test. 60 SOA ns.z.test. admin.z.test. 1 3600 600 86400 60")
		sig := data(fmt.Sprintf("z.test. 60 RRSIG SOA %d 2 60 20370101000000 20200101000000 %d z.test. %s",
			tt.algorithm, tag, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{1}, 2*tt.size))))
		soa.Sigs = sig.Data
		if got := zonefile.SOASignatureValid(soa, keys); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.rule, got, tt.want)
		}
	}
}
