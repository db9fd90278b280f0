package client

import (
	"context"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// DNSSEC returns the signing status of a zone, or of all signed zones if apex is empty.
func (c *Client) DNSSEC(ctx context.Context, apex record.Name) ([]signer.Status, error) {
	return v1DNSSEC.call(ctx, c, zoneQuery(apex), NoBody{})
}

// CheckDNSSEC verifies the signatures of a zone as served by the node.
func (c *Client) CheckDNSSEC(ctx context.Context, apex record.Name) (signer.Report, error) {
	return v1CheckDNSSEC.call(ctx, c, zoneQuery(apex), NoBody{})
}

// RollKeys starts a key rollover and returns the signing status.
func (c *Client) RollKeys(ctx context.Context, apex record.Name, roll KeyRoll) ([]signer.Status, error) {
	return v1RollKeys.call(ctx, c, zoneQuery(apex), roll)
}

// ConfirmDS reports the DS records of a zone's parent.
func (c *Client) ConfirmDS(ctx context.Context, apex record.Name, parent DSSeen) ([]signer.Status, error) {
	return v1ConfirmDS.call(ctx, c, zoneQuery(apex), parent)
}

// ImportZoneKeys imports the keys with which a zone is signed on another server.
func (c *Client) ImportZoneKeys(ctx context.Context, apex record.Name, keys []ZoneKey) error {
	_, err := v1ImportKeys.call(ctx, c, zoneQuery(apex), keys)
	return err
}

// ExportZoneKeys returns the keys of a zone, including the private keys.
func (c *Client) ExportZoneKeys(ctx context.Context, apex record.Name) ([]ZoneKey, error) {
	return v1ExportKeys.call(ctx, c, zoneQuery(apex), NoBody{})
}

// KeyRoll is the request for a key rollover.
type KeyRoll struct {
	KSK       bool   `json:"ksk,omitempty"`
	ZSK       bool   `json:"zsk,omitempty"`
	Algorithm string `json:"algorithm,omitempty"` // of the new keys, in the format of the dnssec setting; empty: unchanged
}

// DSSeen is the request that reports the DS records of a zone's parent.
type DSSeen struct {
	Tags []uint16 `json:"tags"` // key tags; empty: no DS records
	TTL  uint32   `json:"ttl"`  // TTL of the current or removed DS RRset in seconds; 0: a day, or a longer known one
}

// ZoneKey is a signing key with its private key.
type ZoneKey struct {
	DNSKEY  []byte `json:"dnskey"`  // rdata
	Private []byte `json:"private"` // PKCS 8

	// Role is set in an import if the role of the key on the other server is known. Otherwise its
	// flags determine the role.
	Role *KeyRole `json:"role,omitempty"`
}

// KeyRole selects the RRsets that a key signs. A key that signs nothing is only published.
type KeyRole struct {
	KSK bool `json:"ksk,omitempty"` // DNSKEY, CDS and CDNSKEY
	ZSK bool `json:"zsk,omitempty"` // all others
}
