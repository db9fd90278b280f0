package kerberos

import (
	"bytes"
	"encoding/asn1"

	"golang.org/x/crypto/cryptobyte"
	tags "golang.org/x/crypto/cryptobyte/asn1"
)

// The mechanisms. Windows also uses a second number for Kerberos.
var (
	oidSPNEGO            = asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 2}
	oidKerberos          = asn1.ObjectIdentifier{1, 2, 840, 113554, 1, 2, 2}
	oidMicrosoftKerberos = asn1.ObjectIdentifier{1, 2, 840, 48018, 1, 2, 2}
)

// The IDs of context tokens (RFC 4121 section 4.1).
var requestID, replyID = []byte{1, 0}, []byte{2, 0}

// tagToken encloses a token and its mechanism (RFC 2743 section 3.1).
const tagToken tags.Tag = 0x60

func field(n int) tags.Tag { return tags.Tag(n).ContextSpecific().Constructed() }

func isKerberos(oid asn1.ObjectIdentifier) bool {
	return oid.Equal(oidKerberos) || oid.Equal(oidMicrosoftKerberos)
}

// splitToken returns the mechanism of a token, and the rest. The mechanism is nil for an invalid token.
func splitToken(token cryptobyte.String) (mechanism asn1.ObjectIdentifier, rest cryptobyte.String) {
	if !token.ReadASN1(&rest, tagToken) || !rest.ReadASN1ObjectIdentifier(&mechanism) {
		return nil, nil
	}
	return mechanism, rest
}

// unwrapRequest returns the AP-REQ in a token. If the token uses SPNEGO (RFC 4178 section 4.2.1),
// offered is the mechanism that the client prefers.
func unwrapRequest(token []byte) (request []byte, offered asn1.ObjectIdentifier, refusal *Refusal) {
	mechanism, rest := splitToken(token)
	if mechanism.Equal(oidSPNEGO) {
		var choice, fields, listField, list, tokenField, inner cryptobyte.String
		hasFields := rest.ReadASN1(&choice, field(0)) && choice.ReadASN1(&fields, tags.SEQUENCE)
		hasList := hasFields && fields.ReadASN1(&listField, field(0)) && listField.ReadASN1(&list, tags.SEQUENCE)
		hasMechanism := hasList && list.ReadASN1ObjectIdentifier(&offered)
		hasToken := fields.SkipOptionalASN1(field(1)) && fields.ReadASN1(&tokenField, field(2)) &&
			tokenField.ReadASN1(&inner, tags.OCTET_STRING)
		if !hasMechanism || !hasToken || !isKerberos(offered) {
			return nil, nil, Refuse(InvalidToken, "the client does not start with Kerberos; it may have no ticket for the service")
		}

		mechanism, rest = splitToken(inner)
	}

	request, isRequest := bytes.CutPrefix(rest, requestID)
	if !isKerberos(mechanism) || !isRequest {
		return nil, nil, Refuse(InvalidToken, "the token is not a Kerberos request")
	}
	return request, offered, nil
}

// wrapReply returns the token with an AP-REP. offered is the result of unwrapRequest.
func wrapReply(reply []byte, offered asn1.ObjectIdentifier) ([]byte, error) {
	var b cryptobyte.Builder
	addToken := func(b *cryptobyte.Builder) {
		b.AddASN1(tagToken, func(b *cryptobyte.Builder) {
			b.AddASN1ObjectIdentifier(oidKerberos)
			b.AddBytes(replyID)
			b.AddBytes(reply)
		})
	}
	if offered == nil {
		addToken(&b)
		return b.Bytes()
	}
	const acceptCompleted = 0
	b.AddASN1(field(1), func(b *cryptobyte.Builder) { // RFC 4178 section 4.2.2
		b.AddASN1(tags.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1(field(0), func(b *cryptobyte.Builder) { b.AddASN1Enum(acceptCompleted) })
			b.AddASN1(field(1), func(b *cryptobyte.Builder) { b.AddASN1ObjectIdentifier(offered) })
			b.AddASN1(field(2), func(b *cryptobyte.Builder) { b.AddASN1(tags.OCTET_STRING, addToken) })
		})
	})
	return b.Bytes()
}
