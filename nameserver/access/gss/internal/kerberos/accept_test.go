package kerberos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/cryptobyte"
	tags "golang.org/x/crypto/cryptobyte/asn1"

	"github.com/eider-dns/eider/nameserver/access/gss/gsstest"
)

const (
	client = "PC1$@A.TEST"
	skew   = 5 * time.Minute
)

var service = gsstest.Service{Principal: "DNS/ns.a.test@A.TEST", Version: 2}

func parse(tb testing.TB, services ...gsstest.Service) []ServiceKey {
	keys, err := ParseKeytab(gsstest.Keytab(tb, services...))
	require.NoError(tb, err)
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
	tests := []struct {
		rule   string
		ticket gsstest.Ticket
		want   Cause
	}{
		{rule: "a valid ticket", ticket: with(func(ticket) {}), want: ""},
		{rule: "the version is only a hint", ticket: with(func(t ticket) { t.Service.Version = 7 }), want: ""},
		{rule: "a clock within the tolerance", ticket: with(func(t ticket) { t.Ahead = -4 * time.Minute }), want: ""},
		{rule: "a clock that is ahead", ticket: with(func(t ticket) { t.Ahead = 7 * time.Minute }), want: Clock},
		{rule: "a clock that is behind", ticket: with(func(t ticket) { t.Ahead = -7 * time.Minute }), want: Clock},
		{rule: "an expired ticket", ticket: with(func(t ticket) { t.Valid = -time.Second }), want: TicketExpired},
		{rule: "another service, even with its key", ticket: with(func(t ticket) { t.Service = host }), want: ServiceName},
		{rule: "another name server", ticket: with(func(t ticket) { t.Service.Principal = "DNS/other.a.test@A.TEST" }), want: ServiceName},
		{rule: "a service of an unknown realm", ticket: with(func(t ticket) { t.Service.Principal = "DNS/ns.a.test@C.TEST" }), want: Realm},
		{rule: "a client of another keytab's realm", ticket: with(func(t ticket) { t.Client = "PC1$@B.TEST" }), want: Realm},
		{
			rule: "a new key",
			ticket: with(func(t ticket) {
				t.Service.Version = 3
				t.Service.Password = "new"
			}),
			want: KeyVersion,
		},
		{rule: "another key of the same version", ticket: with(func(t ticket) { t.Service.Password = "new" }), want: KeyVersion},
		{rule: "RC4", ticket: with(func(t ticket) { t.Service.Type = gsstest.RC4 }), want: EncryptionType},
		{rule: "a type that the keytab lacks", ticket: with(func(t ticket) { t.Service.Type = 17 }), want: EncryptionType},
		{rule: "an anonymous client", ticket: with(func(t ticket) { t.Client = "WELLKNOWN/ANONYMOUS@A.TEST" }), want: InvalidToken},
		{rule: "a client named like a pattern", ticket: with(func(t ticket) { t.Client = "host/*@A.TEST" }), want: InvalidToken},
		{rule: "a control character", ticket: with(func(t ticket) { t.Client = "a\nb@A.TEST" }), want: InvalidToken},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			token := gsstest.New(t, tt.ticket).Token

			plain, refusal := Accept(token, keys, time.Now(), skew)
			if tt.want != "" {
				require.NotNil(t, refusal)
				assert.Equal(t, tt.want, refusal.Cause)
				return
			}

			require.Nil(t, refusal)
			assert.Equal(t, client, plain.Client)

			wrapped, refusal := Accept(inSPNEGO(token), keys, time.Now(), skew)
			require.Nil(t, refusal)
			assert.Equal(t, plain.TokenHash, wrapped.TokenHash)
		})
	}
}

func TestKeytabErrorsContainNoKeys(t *testing.T) {
	file := gsstest.Keytab(t, service, service)
	secret := parse(t, service)[0].Secret

	_, err := ParseKeytab(file[:len(file)-1])

	require.Error(t, err, "a truncated keytab")
	assert.NotContains(t, err.Error(), string(secret))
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

		assert.Equal(t, client, a.Client)
		assert.Len(t, a.Context.MIC(token, nil), a.Context.MICSize())
		assert.False(t, a.Context.VerifyMIC(token, token))
	})
}

func FuzzParseKeytab(f *testing.F) {
	f.Add(gsstest.Keytab(f, service, gsstest.Service{Principal: "a@B", Type: gsstest.RC4}))
	f.Fuzz(func(t *testing.T, file []byte) {
		keys, _ := ParseKeytab(file)

		for _, k := range keys {
			if k.IsSupported() {
				assert.Len(t, k.Secret, encryptionTypes[k.Type].keySize)
			}
		}
	})
}
