package kerberos

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"golang.org/x/crypto/cryptobyte"
	tags "golang.org/x/crypto/cryptobyte/asn1"

	"github.com/eider-dns/eider/nameserver/gss/gsstest"
)

const (
	client = "PC1$@A.TEST"
	skew   = 5 * time.Minute
)

var service = gsstest.Service{Principal: "DNS/ns.a.test@A.TEST", Version: 2}

func parse(tb testing.TB, services ...gsstest.Service) []ServiceKey {
	keys, err := ParseKeytab(gsstest.Keytab(tb, services...))
	if err != nil {
		tb.Fatal(err)
	}
	return keys
}

// inSPNEGO wraps a token like Windows does.
func inSPNEGO(token []byte) []byte {
	var b cryptobyte.Builder
	b.AddASN1(tagToken, func(b *cryptobyte.Builder) {
		b.AddASN1ObjectIdentifier(oidSPNEGO)
		b.AddASN1(field(0), func(b *cryptobyte.Builder) {
			b.AddASN1(tags.SEQUENCE, func(b *cryptobyte.Builder) {
				b.AddASN1(field(0), func(b *cryptobyte.Builder) {
					b.AddASN1(tags.SEQUENCE, func(b *cryptobyte.Builder) {
						b.AddASN1ObjectIdentifier(oidMicrosoftKerberos)
						b.AddASN1ObjectIdentifier(oidKerberos)
					})
				})
				b.AddASN1(field(2), func(b *cryptobyte.Builder) { b.AddASN1OctetString(token) })
			})
		})
	})
	return b.BytesOrPanic()
}

func TestAcceptNamesTheCause(t *testing.T) {
	host := gsstest.Service{Principal: "host/ns.a.test@A.TEST", Version: 2}
	keys := parse(t, service, host, gsstest.Service{Principal: "DNS/ns.b.test@B.TEST", Version: 1})
	with := func(change func(*gsstest.Ticket)) gsstest.Ticket {
		ticket := gsstest.Ticket{Service: service, Client: client}
		change(&ticket)
		return ticket
	}
	type ticket = *gsstest.Ticket
	for _, tt := range []struct {
		rule   string
		ticket gsstest.Ticket
		want   Cause
	}{
		{"a valid ticket", with(func(ticket) {}), ""},
		{"the version is only a hint", with(func(t ticket) { t.Service.Version = 7 }), ""},
		{"a clock within the tolerance", with(func(t ticket) { t.Ahead = -4 * time.Minute }), ""},
		{"a clock that is ahead", with(func(t ticket) { t.Ahead = 7 * time.Minute }), Clock},
		{"a clock that is behind", with(func(t ticket) { t.Ahead = -7 * time.Minute }), Clock},
		{"an expired ticket", with(func(t ticket) { t.Valid = -time.Second }), TicketExpired},
		{"another service, even with its key", with(func(t ticket) { t.Service = host }), ServiceName},
		{"another name server", with(func(t ticket) { t.Service.Principal = "DNS/other.a.test@A.TEST" }), ServiceName},
		{"a service of an unknown realm", with(func(t ticket) { t.Service.Principal = "DNS/ns.a.test@C.TEST" }), Realm},
		{"a client of another keytab's realm", with(func(t ticket) { t.Client = "PC1$@B.TEST" }), Realm},
		{"a new key", with(func(t ticket) { t.Service.Version, t.Service.Password = 3, "new" }), KeyVersion},
		{"another key of the same version", with(func(t ticket) { t.Service.Password = "new" }), KeyVersion},
		{"RC4", with(func(t ticket) { t.Service.Type = gsstest.RC4 }), EncryptionType},
		{"a type that the keytab lacks", with(func(t ticket) { t.Service.Type = 17 }), EncryptionType},
		{"an anonymous client", with(func(t ticket) { t.Client = "WELLKNOWN/ANONYMOUS@A.TEST" }), InvalidToken},
		{"a client named like a pattern", with(func(t ticket) { t.Client = "host/*@A.TEST" }), InvalidToken},
		{"a control character", with(func(t ticket) { t.Client = "a\nb@A.TEST" }), InvalidToken},
	} {
		token := gsstest.New(t, tt.ticket).Token
		plain, refusal := Accept(token, keys, time.Now(), skew)
		if tt.want != "" {
			if refusal == nil || refusal.Cause != tt.want {
				t.Errorf("%s: got %v, want %s", tt.rule, refusal, tt.want)
			}
			continue
		}
		wrapped, wrappedRefusal := Accept(inSPNEGO(token), keys, time.Now(), skew)
		if refusal != nil || wrappedRefusal != nil || plain.Client != client || wrapped.TokenHash != plain.TokenHash {
			t.Errorf("%s: got %v and %v", tt.rule, refusal, wrappedRefusal)
		}
	}
}

func TestKeytabErrorsContainNoKeys(t *testing.T) {
	file := gsstest.Keytab(t, service, service)
	secret := parse(t, service)[0].Secret
	if _, err := ParseKeytab(file[:len(file)-1]); err == nil || bytes.Contains([]byte(err.Error()), secret) {
		t.Errorf("a truncated keytab: %q", err)
	}
}

// No input panics, and only the client of a real ticket is accepted.
func FuzzAccept(f *testing.F) {
	keys := parse(f, service)
	now := time.Now()
	token := gsstest.New(f, gsstest.Ticket{Service: service, Client: client}).Token
	f.Add(token)
	f.Add(inSPNEGO(token))
	f.Fuzz(func(t *testing.T, token []byte) {
		a, refusal := Accept(token, keys, now, skew)
		if refusal != nil {
			return
		}
		if a.Client != client || len(a.Context.MIC(token, nil)) != a.Context.MICSize() || a.Context.VerifyMIC(token, token) {
			t.Errorf("accepted %+v", a)
		}
	})
}

func FuzzParseKeytab(f *testing.F) {
	f.Add(gsstest.Keytab(f, service, gsstest.Service{Principal: "a@B", Type: gsstest.RC4}))
	f.Fuzz(func(t *testing.T, file []byte) {
		keys, _ := ParseKeytab(file)
		hasWrongSize := func(k ServiceKey) bool { return k.IsSupported() && len(k.Secret) != encryptionTypes[k.Type].keySize }
		if slices.ContainsFunc(keys, hasWrongSize) {
			t.Errorf("keys of the wrong size: %v", keys)
		}
	})
}
