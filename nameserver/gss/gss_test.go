package gss

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/gss/gsstest"
)

func TestImportSelectsAESKeysOfDNSServices(t *testing.T) {
	aes := gsstest.Service{Principal: "DNS/ns.test@TEST", Version: 1}
	rc4 := gsstest.Service{Principal: aes.Principal, Version: 1, Type: gsstest.RC4}
	host := gsstest.Service{Principal: "host/ns.test@TEST", Version: 1}
	for _, tt := range []struct {
		rule string
		file []byte
		want string
	}{
		{"duplicates are one key", gsstest.Keytab(t, aes, aes), "1 keys []"},
		{"other services are skipped", gsstest.Keytab(t, host, aes), "1 keys [keys of other services than DNS: host/ns.test@TEST]"},
		{"RC4 is skipped", gsstest.Keytab(t, rc4, aes), "1 keys [keys of other types than AES: arcfour-hmac]"},
		{"only RC4", gsstest.Keytab(t, rc4), "msDS-SupportedEncryptionTypes"},
		{"only other services", gsstest.Keytab(t, host), "only of host/ns.test@TEST"},
		{"no entries", gsstest.Keytab(t), "empty"},
		{"base64", []byte("BQIAAAA="), "not a keytab"},
		{"too large", make([]byte, MaxKeytab+1), "larger than"},
	} {
		groups, skipped, err := selectKeys(tt.file)
		got := fmt.Sprint(err)
		if len(groups) == 1 {
			got = fmt.Sprintf("%d keys %v", len(groups[0]), skipped)
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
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
	if first, sameNetwork := admitted("2001:db8::1"), admitted("2001:db8::2"); first != maxClientRate || sameNetwork != 0 {
		t.Errorf("one /64 got %d and %d", first, sameNetwork)
	}
	total := maxClientRate
	for i := range 10 {
		total += admitted(fmt.Sprintf("192.0.2.%d", i))
	}
	now = now.Add(time.Second)
	if next := admitted("2001:db8::1"); total != maxRate || next != maxClientRate {
		t.Errorf("all clients got %d, and one in the next second %d", total, next)
	}
}

// Each query that is refused gets a response that can be parsed.
func FuzzParseQuery(f *testing.F) {
	packet, err := (&gsstest.Client{KeyName: "key.test.", Token: []byte{1}}).Query().Pack()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(packet)
	f.Fuzz(func(t *testing.T, packet []byte) {
		query, code, refusal := parseQuery(packet)
		if refusal == nil && !query.name.Valid() {
			t.Errorf("accepted the key name %q", query.name)
		}
		if reply, err := query.errorReply(code); err == nil && new(dns.Msg).Unpack(reply) != nil {
			t.Errorf("invalid response %x", reply)
		}
	})
}
