// Package gsstest is a GSS-TSIG client for tests. It issues its own tickets, so that tests need no
// KDC and can choose all their properties.
package gsstest

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/miekg/dns"
)

// RC4 is the encryption type arcfour-hmac.
const RC4 = etypeID.RC4_HMAC

const (
	algorithm = "gss-tsig."
	// tokenPrefix is the Kerberos mechanism and the ID of a request (RFC 4121 section 4.1).
	tokenPrefix = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"
	modeGSS     = 3
	fudge       = 300 // seconds
	timeout     = 30 * time.Second
)

// Service is one key of a service.
type Service struct {
	Principal string // with its realm
	Version   uint8
	Type      int32 // default: AES-256
	Password  string
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func (s Service) keyType() int32 { return cmp.Or(s.Type, etypeID.AES256_CTS_HMAC_SHA1_96) }

func newKeytab(tb testing.TB, services ...Service) *keytab.Keytab {
	file := keytab.New()
	for _, s := range services {
		name, realm, _ := strings.Cut(s.Principal, "@")
		must(tb, file.AddEntry(name, realm, s.Password+"password", time.Unix(1, 0), s.Version, s.keyType()))
	}
	return file
}

// Keytab returns a keytab file.
func Keytab(tb testing.TB, services ...Service) []byte {
	file, err := newKeytab(tb, services...).Marshal()
	must(tb, err)
	return file
}

// Ticket describes a ticket and the token that presents it.
type Ticket struct {
	Service Service
	Client  string        // with its realm
	Valid   time.Duration // remaining lifetime; default: an hour
	Ahead   time.Duration // of the client's clock
}

// Client has one token, and after the negotiation its context. It is not safe for concurrent use.
type Client struct {
	KeyName string
	Token   []byte
	Ahead   time.Duration // of the signing time of updates

	key                            types.EncryptionKey // the session key, and later that of the context
	clientSequence, serverSequence uint64
}

// New returns a client with a new ticket and a random key name.
func New(tb testing.TB, t Ticket) *Client {
	now := time.Now().UTC()
	client, clientRealm := types.ParseSPNString(t.Client)
	service, realm := types.ParseSPNString(t.Service.Principal)
	start := now.Add(-2 * time.Hour)
	end := now.Add(cmp.Or(t.Valid, time.Hour))
	ticket, key, err := messages.NewTicket(client, clientRealm, service, realm, types.NewKrbFlags(),
		newKeytab(tb, t.Service), t.Service.keyType(), int(t.Service.Version), start, start, end, end)
	must(tb, err)
	authenticator, err := types.NewAuthenticator(clientRealm, client)
	must(tb, err)
	authenticator.CTime = authenticator.CTime.Add(t.Ahead)
	request, err := messages.NewAPReq(ticket, key, authenticator)
	must(tb, err)
	types.SetFlag(&request.APOptions, flags.APOptionMutualRequired)
	encoded, err := request.Marshal()
	must(tb, err)
	return &Client{
		KeyName: strings.ToLower(rand.Text()) + ".test.", Token: asn1tools.AddASNAppTag(append([]byte(tokenPrefix), encoded...), 0),
		key: key, clientSequence: uint64(authenticator.SeqNumber),
	}
}

// Query returns the TKEY query.
func (c *Client) Query() *dns.Msg {
	m := new(dns.Msg).SetQuestion(c.KeyName, dns.TypeTKEY)
	m.Question[0].Qclass = dns.ClassANY
	m.Extra = []dns.RR{&dns.TKEY{
		Hdr:       dns.RR_Header{Name: c.KeyName, Rrtype: dns.TypeTKEY, Class: dns.ClassANY},
		Algorithm: algorithm, Mode: modeGSS, KeySize: uint16(len(c.Token)), Key: hex.EncodeToString(c.Token),
	}}
	return m
}

// ErrRefused is wrapped by the error for a response with a TKEY error.
var ErrRefused = errors.New("the server refused the token")

// Negotiate negotiates the context with a server, and verifies the signature of the response.
func (c *Client) Negotiate(server string) error {
	conn, err := dns.DialTimeout("tcp", server, timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := cmp.Or(conn.SetDeadline(time.Now().Add(timeout)), conn.WriteMsg(c.Query())); err != nil {
		return err
	}
	var reply dns.Msg
	packet, err := conn.ReadMsgHeader(nil)
	if err := cmp.Or(err, reply.Unpack(packet)); err != nil {
		return err
	}
	if len(reply.Answer) != 1 {
		return fmt.Errorf("no TKEY record: %s", dns.RcodeToString[reply.Rcode])
	}
	tkey, _ := reply.Answer[0].(*dns.TKEY)
	if tkey.Error != 0 {
		return fmt.Errorf("%w: %s", ErrRefused, dns.RcodeToString[int(tkey.Error)])
	}
	token, _ := hex.DecodeString(tkey.Key)
	if err := c.readReply(token); err != nil {
		return err
	}
	return dns.TsigVerifyWithProvider(packet, provider{c}, "", false)
}

func (c *Client) readReply(token []byte) error {
	var outer asn1.RawValue
	var reply messages.APRep
	var part messages.EncAPRepPart
	if _, err := asn1.Unmarshal(token, &outer); err != nil {
		return err
	}
	if err := reply.Unmarshal(outer.Bytes[len(tokenPrefix):]); err != nil {
		return err
	}
	plain, err := crypto.DecryptEncPart(reply.EncPart, c.key, keyusage.AP_REP_ENCPART)
	if err := cmp.Or(err, part.Unmarshal(plain)); err != nil {
		return err
	}
	c.key = part.Subkey
	c.serverSequence = uint64(part.SequenceNumber)
	return nil
}

// Exchange signs and sends a message, and returns the response code or the TSIG error. It verifies the
// signature and the sequence number of other responses.
func (c *Client) Exchange(client dns.Client, m *dns.Msg, server string) (rcode string, err error) {
	client.TsigProvider = provider{c}
	client.Timeout = timeout
	reply, _, err := client.Exchange(m.Copy().SetTsig(c.KeyName, algorithm, fudge, time.Now().Add(c.Ahead).Unix()), server)
	switch {
	case reply == nil:
		return "", err
	case reply.IsTsig() == nil:
		return "", errors.New("the response is not signed")
	case reply.IsTsig().Error != 0:
		return dns.RcodeToString[int(reply.IsTsig().Error)], nil
	}
	return dns.RcodeToString[reply.Rcode], err
}

// provider implements dns.TsigProvider.
type provider struct{ *Client }

func (p provider) Generate(data []byte, _ *dns.TSIG) ([]byte, error) {
	mic := gssapi.MICToken{Flags: gssapi.MICTokenFlagAcceptorSubkey, SndSeqNum: p.clientSequence, Payload: data}
	p.clientSequence++
	p.serverSequence++
	if err := mic.SetChecksum(p.key, keyusage.GSSAPI_INITIATOR_SIGN); err != nil {
		return nil, err
	}
	return mic.Marshal()
}

func (p provider) Verify(data []byte, t *dns.TSIG) error {
	mic := gssapi.MICToken{Payload: data}
	encoded, _ := hex.DecodeString(t.MAC)
	if err := mic.Unmarshal(encoded, true); err != nil {
		return err
	}
	if mic.SndSeqNum != p.serverSequence {
		return fmt.Errorf("the response has the sequence number %d, want %d", mic.SndSeqNum, p.serverSequence)
	}
	_, err := mic.Verify(p.key, keyusage.GSSAPI_ACCEPTOR_SIGN)
	return err
}
