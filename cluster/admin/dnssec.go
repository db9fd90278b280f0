package admin

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// Signer signs zones, as *signer.Signer does.
type Signer interface {
	Status(apex record.Name) ([]signer.Status, error)
	Check(apex record.Name) (signer.Report, error)
	Roll(ctx context.Context, apex record.Name, which signer.Which) error
	SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error
	Import(ctx context.Context, apex record.Name, keys []dnssec.Key) error
	Export(apex record.Name) ([]dnssec.Key, error)
	Foresee(entry *store.PreviewedEntry) *record.Refusal // previews a change; named before the term was settled
}

// dnssecSetting is the signing policy of a zone.
var dnssecSetting = zoneSetting{
	key: "dnssec", number: record.ZoneDNSSEC, defaultText: "off", emptyValue: "off", help: signer.PolicyHelp,
	parse: parseWith(signer.ParsePolicy, signer.Policy.Encode), format: formatWith(signer.DecodePolicy, signer.Policy.String),
}

// parentSetting configures where the DS records of a signed zone are queried.
var parentSetting = zoneSetting{
	key: "parent", number: record.ZoneParent, defaultText: "the zone above, if it is one of the cluster's", help: signer.ParentHelp,
	parse: func(text string) ([]byte, error) {
		if text == "off" {
			return []byte(text), nil
		}
		_, err := signer.ParseParent(text)
		return []byte(text), err
	},
	format: formatText,
}

// PolicyOf returns the signing policy of a zone. ok is false if the zone is not signed.
func PolicyOf(view Reader, apex record.Name) (p signer.Policy, ok bool) {
	value := view.ZoneSetting(apex, record.ZoneDNSSEC)
	if value == nil {
		return p, false
	}
	p, _ = signer.DecodePolicy(value) // known fields of a later release's policy
	return p, true
}

// retainSigningSettings stores the other signing settings of a zone in its policy, so that they
// survive `dnssec=off`.
func (s *Server) retainSigningSettings(changes ...record.Change) {
	for _, c := range changes {
		for i := range c.Ops {
			op := &c.Ops[i]
			if op.Kind != record.OpZoneSetting || op.Type != record.ZoneDNSSEC || len(op.Data) != 1 {
				continue
			}
			view := s.reader()
			if view == nil {
				return
			}
			op.Data = [][]byte{signer.Remembered(op.Data[0], func(n record.ZoneSetting) []byte { return view.ZoneSetting(op.Owner, n) })}
			view.Close()
		}
	}
}

var errNoSigner = errors.New("this node does not sign zones")

// KeyRoll is the request for a key rollover.
type KeyRoll struct {
	KSK       bool   `json:"ksk,omitempty"`
	ZSK       bool   `json:"zsk,omitempty"`
	Algorithm string `json:"algorithm,omitempty"` // of the new keys, in the format of the dnssec setting; empty: unchanged
}

// DSSeen is the request that reports the DS records of a zone's parent.
type DSSeen struct {
	Tags []uint16 `json:"tags"` // key tags; empty: no DS records
	TTL  uint32   `json:"ttl"`  // TTL of the current or removed DS RRset in seconds
}

// ZoneKey is a signing key with its private key.
type ZoneKey struct {
	DNSKEY  []byte `json:"dnskey"`  // rdata
	Private []byte `json:"private"` // PKCS 8
}

// maxKeysBody is the maximum size in bytes of a request to import keys: 16 RSA keys with 4096 bits.
const maxKeysBody = 256 << 10

// DNSSEC returns the signing status of a zone, or of all signed zones if apex is empty.
func (c *Client) DNSSEC(ctx context.Context, apex record.Name) ([]signer.Status, error) {
	return v1Signed.call(ctx, c, zoneQuery(apex), noBody{})
}

// CheckDNSSEC verifies the signatures of a zone as served by the node.
func (c *Client) CheckDNSSEC(ctx context.Context, apex record.Name) (signer.Report, error) {
	return v1CheckSigned.call(ctx, c, zoneQuery(apex), noBody{})
}

// RollKeys starts a key rollover and returns the signing status.
func (c *Client) RollKeys(ctx context.Context, apex record.Name, which KeyRoll) ([]signer.Status, error) {
	return v1Roll.call(ctx, c, zoneQuery(apex), which)
}

// SawDS reports the DS records of a zone's parent.
func (c *Client) SawDS(ctx context.Context, apex record.Name, parent DSSeen) ([]signer.Status, error) {
	return v1SawDS.call(ctx, c, zoneQuery(apex), parent)
}

// ImportZoneKeys imports the keys with which a zone is signed on another server.
func (c *Client) ImportZoneKeys(ctx context.Context, apex record.Name, keys []ZoneKey) error {
	_, err := v1ImportKeys.call(ctx, c, zoneQuery(apex), keys)
	return err
}

// ExportZoneKeys returns the keys of a zone, including the private keys.
func (c *Client) ExportZoneKeys(ctx context.Context, apex record.Name) ([]ZoneKey, error) {
	return v1ExportKeys.call(ctx, c, zoneQuery(apex), noBody{})
}

func zoneQuery(apex record.Name) url.Values {
	q := url.Values{}
	if apex != "" {
		q.Set("zone", apex.String())
	}
	return q
}
