// Package kerberos accepts Kerberos contexts of the GSS-API (RFC 4121) in one round, with or without
// SPNEGO, and signs and verifies messages with them. It is the only user of gokrb5, which provides
// the formats and the encryption.
//
// The package has no state and never contacts a KDC. The caller provides the keys and the time, and
// detects replays. It must not depend on other packages of Eider.
package kerberos

import (
	"fmt"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
)

// Cause classifies why a token was refused. The values appear in logs and metrics.
type Cause string

// The causes that Accept reports.
const (
	InvalidToken   Cause = "invalid_token"
	ServiceName    Cause = "service_name"
	KeyVersion     Cause = "key_version"
	EncryptionType Cause = "encryption_type"
	Realm          Cause = "realm"
	Clock          Cause = "clock"
	TicketExpired  Cause = "ticket_expired"
)

// Refusal is the reason why a token was refused. Its text contains no secrets.
type Refusal struct {
	Cause Cause
	Text  string
}

// Refuse returns a Refusal with a formatted text.
func Refuse(cause Cause, format string, a ...any) *Refusal {
	return &Refusal{cause, fmt.Sprintf(format, a...)}
}

// encryptionTypes are the known types. Only those with a key size are accepted for service keys and
// contexts; the others are deprecated (RFC 6649, RFC 8429), or the library lacks them.
var encryptionTypes = map[int32]struct {
	name    string
	keySize int // in bytes
}{
	etypeID.AES128_CTS_HMAC_SHA1_96:    {"aes128-cts-hmac-sha1-96", 16},
	etypeID.AES256_CTS_HMAC_SHA1_96:    {"aes256-cts-hmac-sha1-96", 32},
	etypeID.AES128_CTS_HMAC_SHA256_128: {"aes128-cts-hmac-sha256-128", 16},
	etypeID.AES256_CTS_HMAC_SHA384_192: {"aes256-cts-hmac-sha384-192", 32},
	etypeID.DES_CBC_CRC:                {name: "des-cbc-crc"},
	etypeID.DES_CBC_MD5:                {name: "des-cbc-md5"},
	etypeID.DES3_CBC_SHA1_KD:           {name: "des3-cbc-sha1"},
	etypeID.RC4_HMAC:                   {name: "arcfour-hmac"},
	etypeID.CAMELLIA128_CTS_CMAC:       {name: "camellia128-cts-cmac"},
	etypeID.CAMELLIA256_CTS_CMAC:       {name: "camellia256-cts-cmac"},
}

// TypeName returns the name of an encryption type, as klist shows it.
func TypeName(t int32) string {
	if known, ok := encryptionTypes[t]; ok {
		return known.name
	}
	return fmt.Sprintf("encryption type %d", t)
}

func isAES(t int32) bool { return encryptionTypes[t].keySize > 0 }
