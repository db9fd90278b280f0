package kerberos

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/eider-dns/eider/nameserver/access"
)

// MaxToken is the maximum size of a token in bytes. Groups in the ticket make it larger; Windows
// allows 48,000.
const MaxToken = 48 << 10

// maxTriedKeys is the maximum number of keys that are tried on one ticket.
const maxTriedKeys = 8

// Accepted is the result of a successful negotiation.
type Accepted struct {
	Context   Context
	Client    string    // the principal in the ticket
	Key       int       // index of the key that decrypted the ticket
	TicketEnd time.Time // the context must not be used afterwards
	TokenTime time.Time // by the client's clock
	TokenHash [16]byte  // equal for all encodings of a token
	Reply     []byte    // the token for the client
}

// Accept verifies a client's token (RFC 4120 section 3.2.3). skew is the tolerance for the client's
// clock.
func Accept(token []byte, keys []ServiceKey, now time.Time, skew time.Duration) (a Accepted, refusal *Refusal) {
	defer func() {
		if recover() != nil { // the library does not check all lengths
			a = Accepted{}
			refusal = Refuse(InvalidToken, "the token is malformed")
		}
	}()

	if len(token) > MaxToken {
		return a, Refuse(InvalidToken, "the token has %d bytes; the limit is %d", len(token), MaxToken)
	}
	encoded, offered, refusal := unwrapRequest(token)
	if refusal != nil {
		return a, refusal
	}

	var request messages.APReq
	switch {
	case request.Unmarshal(encoded) != nil:
		return a, Refuse(InvalidToken, "the token is malformed")
	case request.APOptions.At(flags.APOptionMutualRequired) == 0:
		return a, Refuse(InvalidToken, "the client does not request mutual authentication (RFC 3645 section 3.1.1)")
	}

	a.Key, refusal = decryptTicket(&request.Ticket, keys)
	if refusal != nil {
		return a, refusal
	}

	ticket := &request.Ticket.DecryptedEncPart
	a.Client, refusal = clientOf(ticket, request.Ticket.Realm)
	if refusal != nil {
		return a, refusal
	}
	if !isAES(ticket.Key.KeyType) && ticket.Key.KeyType != etypeID.RC4_HMAC {
		return a, Refuse(EncryptionType, "the session key of %s has the type %s", a.Client, TypeName(ticket.Key.KeyType))
	}

	var authenticator types.Authenticator
	plain, err := crypto.DecryptEncPart(request.EncryptedAuthenticator, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR)
	if err != nil || authenticator.Unmarshal(plain) != nil || !authenticator.CName.Equal(ticket.CName) {
		return a, Refuse(InvalidToken, "the authenticator does not belong to the ticket of %s", a.Client)
	}

	hash := sha256.Sum256(slices.Concat(ticket.Key.KeyValue, plain))
	a.TokenHash = [16]byte(hash[:])
	a.TicketEnd = ticket.EndTime
	a.TokenTime = authenticator.CTime.Add(time.Duration(authenticator.Cusec) * time.Microsecond)
	refusal = a.checkTimes(ticket, now, skew)
	if refusal != nil {
		return a, refusal
	}

	a.Context = newContext(cmp.Or(authenticator.SubKey.KeyType, ticket.Key.KeyType), uint32(authenticator.SeqNumber))
	reply, err := buildReply(&authenticator, ticket.Key, &a.Context)
	if err == nil {
		a.Reply, err = wrapReply(reply, offered)
	}
	if err != nil {
		return a, Refuse(InvalidToken, "cannot encode the reply to %s: %v", a.Client, err)
	}
	return a, nil
}

// decryptTicket returns the index of the key that decrypts a ticket. The service name and the key
// version are only hints: an account of Active Directory has one key for all its names, and ktpass
// may write another version than the domain controller uses.
func decryptTicket(t *messages.Ticket, keys []ServiceKey) (index int, refusal *Refusal) {
	service, _ := formatPrincipal(t.SName.NameString, t.Realm)
	if !isDNSService(service) {
		return 0, Refuse(ServiceName, "the ticket is for %.100q, which is not a DNS service", service)
	}
	version := uint32(t.EncPart.KVNO)
	hasName := func(k ServiceKey) bool { return strings.EqualFold(k.Principal, service) }
	hasVersion := func(k ServiceKey) bool { return k.Version == version }
	hasBoth := func(k ServiceKey) bool { return hasName(k) && hasVersion(k) }
	var tried []int
	for _, matches := range [...]func(ServiceKey) bool{hasBoth, hasVersion, hasName} {
		for i, k := range keys {
			isCandidate := matches(k) && k.Type == t.EncPart.EType && realmOf(k.Principal) == t.Realm
			if !isCandidate || len(tried) == maxTriedKeys || slices.Contains(tried, i) {
				continue
			}
			tried = append(tried, i)
			if t.Decrypt(types.EncryptionKey{KeyType: k.Type, KeyValue: k.Secret}) == nil {
				return i, nil
			}
		}
	}
	switch {
	case !slices.ContainsFunc(keys, func(k ServiceKey) bool { return realmOf(k.Principal) == t.Realm }):
		return 0, Refuse(Realm, "the ticket is for %.100q, and no keytab has that realm", service)
	case !isAES(t.EncPart.EType):
		return 0, Refuse(EncryptionType, "the ticket for %.100q is encrypted with %s, not AES", service, TypeName(t.EncPart.EType))
	case !slices.ContainsFunc(keys, hasName):
		return 0, Refuse(ServiceName, "the ticket is for %.100q, and no keytab has that service; "+
			"if it shares an account with one that has a keytab, that keytab lacks the current key, version %d", service, version)
	case !slices.ContainsFunc(keys, hasBoth):
		return 0, Refuse(KeyVersion, "the ticket for %.100q has key version %d, which no keytab has", service, version)
	case !slices.ContainsFunc(keys, func(k ServiceKey) bool { return hasBoth(k) && k.Type == t.EncPart.EType }):
		return 0, Refuse(EncryptionType, "the keytab of %.100q has no %s key", service, TypeName(t.EncPart.EType))
	}
	return 0, Refuse(KeyVersion, "key version %d of %.100q in the keytab differs from that of the KDC", version, service)
}

// clientOf returns the client of a ticket that a realm has issued. It refuses clients of other
// realms, since the KDC of one keytab could otherwise act for the principals of another.
func clientOf(ticket *messages.EncTicketPart, realm string) (client string, refusal *Refusal) {
	client, ok := formatPrincipal(ticket.CName.NameString, ticket.CRealm)
	switch {
	case !ok, strings.HasPrefix(client, "WELLKNOWN/"): // anonymous (RFC 8062)
		return "", Refuse(InvalidToken, "the client %.100q is anonymous, has special characters, or exceeds %d bytes",
			client, access.MaxPrincipal)
	case ticket.CRealm != realm:
		return "", Refuse(Realm, "%s has a ticket for a service of another realm, %s", client, realm)
	}
	return client, nil
}

func (a *Accepted) checkTimes(ticket *messages.EncTicketPart, now time.Time, skew time.Duration) *Refusal {
	start := ticket.StartTime
	if start.IsZero() {
		start = ticket.AuthTime
	}
	switch difference := a.TokenTime.Sub(now); {
	case difference.Abs() > skew:
		return ClockRefusal(a.Client, difference)
	case start.Sub(now) > skew, ticket.Flags.At(flags.Invalid) != 0:
		return Refuse(Clock, "the ticket of %s is not valid yet; it starts at %s", a.Client, start.UTC().Format(time.RFC3339))
	case !now.Before(ticket.EndTime):
		return Refuse(TicketExpired, "the ticket of %s expired at %s", a.Client, ticket.EndTime.UTC().Format(time.RFC3339))
	}
	return nil
}

// ClockRefusal returns the refusal for a client whose clock is ahead by a duration, which may be
// negative.
func ClockRefusal(client string, ahead time.Duration) *Refusal {
	direction := "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return Refuse(Clock, "the clock of %s is %v %s that of the cluster", client, ahead.Abs().Round(time.Second), direction)
}

// buildReply returns the AP-REP, which gives the client the key and the sequence number of a context.
func buildReply(authenticator *types.Authenticator, sessionKey types.EncryptionKey, c *Context) ([]byte, error) {
	plain, err := asn1.Marshal(messages.EncAPRepPart{
		CTime: authenticator.CTime, Cusec: authenticator.Cusec, Subkey: c.key(), SequenceNumber: int64(c.ServerSequence),
	})
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(asn1tools.AddASNAppTag(plain, asnAppTag.EncAPRepPart), sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	reply, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	return asn1tools.AddASNAppTag(reply, asnAppTag.APREP), err
}
