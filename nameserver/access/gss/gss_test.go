package gss

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access/gss/gsstest"
)

func TestImportSelectsAESKeysOfDNSServices(t *testing.T) {
	aes := gsstest.Service{Principal: "DNS/ns.test@TEST", Version: 1}
	rc4 := gsstest.Service{Principal: aes.Principal, Version: 1, Type: gsstest.RC4}
	host := gsstest.Service{Principal: "host/ns.test@TEST", Version: 1}
	tests := []struct {
		rule    string
		file    []byte
		skipped []string
		wantErr string
	}{
		{rule: "duplicates are one key", file: gsstest.Keytab(t, aes, aes)},
		{
			rule:    "other services are skipped",
			file:    gsstest.Keytab(t, host, aes),
			skipped: []string{"keys of other services than DNS: host/ns.test@TEST"},
		},
		{rule: "RC4 is skipped", file: gsstest.Keytab(t, rc4, aes), skipped: []string{"keys of other types than AES: arcfour-hmac"}},
		{rule: "only RC4", file: gsstest.Keytab(t, rc4), wantErr: "msDS-SupportedEncryptionTypes"},
		{rule: "only other services", file: gsstest.Keytab(t, host), wantErr: "only of host/ns.test@TEST"},
		{rule: "no entries", file: gsstest.Keytab(t), wantErr: "empty"},
		{rule: "base64", file: []byte("BQIAAAA="), wantErr: "not a keytab"},
		{rule: "too large", file: make([]byte, MaxKeytab+1), wantErr: "larger than"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			groups, skipped, err := selectKeys(tt.file)
			if tt.wantErr != "" {
				assert.ErrorContains(t, err, tt.wantErr)
				return
			}

			require.NoError(t, err)
			require.Len(t, groups, 1)
			assert.Len(t, groups[0], 1)
			assert.ElementsMatch(t, tt.skipped, skipped)
		})
	}
}

func TestOneClientCannotUseUpTheRate(t *testing.T) {
	var l limiter
	now := time.Now()
	admitted := func(address string) (n int) {
		for n <= maxRate && l.admit(netip.MustParseAddr(address), now) == 0 {
			n++
		}
		return n
	}

	assert.Equal(t, maxClientRate, admitted("2001:db8::1"))
	assert.Zero(t, admitted("2001:db8::2"), "a client in the same network")

	total := maxClientRate
	for i := range 10 {
		total += admitted(fmt.Sprintf("192.0.2.%d", i))
	}
	assert.Equal(t, maxRate, total, "all clients together")

	now = now.Add(time.Second)
	assert.Equal(t, maxClientRate, admitted("2001:db8::1"), "in the next second")
}

// Each query that is refused gets a response that can be parsed.
func FuzzParseQuery(f *testing.F) {
	packet, err := (&gsstest.Client{KeyName: "key.test.", Token: []byte{1}}).Query().Pack()
	require.NoError(f, err)
	f.Add(packet)

	f.Fuzz(func(t *testing.T, packet []byte) {
		query, code, refusal := parseQuery(packet)
		if refusal == nil {
			assert.True(t, query.name.Valid())
		}
		reply, err := query.errorReply(code)
		if err == nil {
			assert.NoError(t, new(dns.Msg).Unpack(reply))
		}
	})
}
