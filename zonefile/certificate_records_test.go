package zonefile

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestDigestOfACertificateHasTheLengthOfItsMatchingType(t *testing.T) {
	zone := record.MustName("a.test.")
	for _, tt := range []struct {
		matchingType byte
		size         int
		isWrong      bool
	}{
		{matchingType: 0, size: 20},
		{matchingType: 1, size: 32},
		{matchingType: 1, size: 31, isWrong: true},
		{matchingType: 1, size: 64, isWrong: true},
		{matchingType: 2, size: 64},
		{matchingType: 2, size: 32, isWrong: true},
	} {
		for _, rrType := range []uint16{dns.TypeTLSA, dns.TypeSMIMEA} {
			data := append([]byte{3, 1, tt.matchingType}, make([]byte, tt.size)...)

			got := LikelyMistake(zone, record.MustName("_25._tcp.a.test."), record.Type(rrType), data, nil)

			if tt.isWrong {
				assert.Contains(t, got, fmt.Sprintf("a digest of %d hexadecimal digits", 2*tt.size))
			} else {
				assert.Empty(t, got)
			}
		}
	}
}
