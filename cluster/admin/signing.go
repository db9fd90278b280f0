package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Signer signs zones, as *signer.Signer does.
type Signer interface {
	Status(apex record.Name) ([]signer.Status, error)
	ZonesNeedingOperator(limit int) (zones []record.Name, more bool)
	Check(apex record.Name) (signer.Report, error)
	// Roll starts a key rollover.
	Roll(ctx context.Context, apex record.Name, which signer.RolloverRequest) error
	// SawDS records the key tags of the DS records in the parent zone.
	SawDS(ctx context.Context, apex record.Name, tags []uint16, ttl time.Duration) error
	Import(ctx context.Context, apex record.Name, keys []dnssec.Key) error
	Export(apex record.Name) ([]dnssec.Key, error)
	Preview(entry *store.PreviewedEntry) *record.Refusal // previews a change; nil: it can be signed
}

var errNoSigner = errors.New("this node does not sign zones")

// SignedZone is the signing status of a zone, with the next steps and the DS records for the parent
// zone.
type SignedZone struct {
	signer.Status
	Steps []signer.Step `json:"steps,omitempty"`
	DS    []DSForms     `json:"ds,omitempty"`    // DS records for the parent zone
	Early bool          `json:"early,omitempty"` // the DS records must not be published yet

	// Verdict is wrong, expired, elsewhere, unsigned_parent, awaited, matches, missing, confirmed or unchecked.
	// It may be empty while signing begins or ends.
	Verdict   string   `json:"verdict,omitempty"`
	AwaitedDS []uint16 `json:"awaited_ds,omitempty"` // with awaited: the key tags of the DS records that the parent zone lacks

	NewAlgorithm string `json:"new_algorithm,omitempty"` // to request for a rollover, in the format of the dnssec setting
}

// DSForms contains a key in the formats used by registrars.
type DSForms struct {
	Tag       uint16 `json:"tag"`
	Algorithm uint8  `json:"algorithm"`
	Name      string `json:"algorithm_name"`
	DS        string `json:"ds"`        // zone file format, with SHA-256
	Digest    string `json:"digest"`    // hexadecimal SHA-256 digest (type 2)
	DS384     string `json:"ds_sha384"` // zone file format, with SHA-384 (type 4)
	DNSKEY    string `json:"dnskey"`    // zone file format
	Flags     uint16 `json:"flags"`
	PublicKey string `json:"public_key"` // base64
}

func dsForms(apex record.Name, k signer.Key) DSForms {
	line := func(t record.Type, data []byte) string {
		return apex.String() + " IN " + t.String() + " " + zonefile.FormatRData(t, data)
	}
	return DSForms{
		Tag:       k.Tag,
		Algorithm: k.Algorithm,
		Name:      dnssec.AlgorithmName(k.Algorithm),
		DS:        line(record.TypeDS, k.DS),
		DS384:     line(record.TypeDS, dnssec.DS(apex, k.DNSKEY, dnssec.DigestSHA384)),
		Digest:    k.Digest(),
		DNSKEY:    line(record.TypeDNSKEY, k.DNSKEY),
		Flags:     dnssec.KeyFlags(k.DNSKEY),
		PublicKey: k.PublicKey(),
	}
}

// SigningStatus returns the signing status of a zone. The error wraps signer.ErrNotSigned if this
// cluster does not sign the zone.
func (s *signingOps) SigningStatus(apex record.Name) (z SignedZone, err error) {
	if s.signer == nil {
		return z, errNoSigner
	}
	list, err := s.signer.Status(apex)
	if err != nil {
		return z, err
	}
	z.Status = list[0]
	z.Steps = z.Status.Steps(time.Now())
	z.Verdict, z.AwaitedDS = z.Conclude(time.Now())
	z.NewAlgorithm = z.AlgorithmForNewKeys()
	if z.State != signer.StateSigned {
		return z, nil // with DS records, resolvers would reject the zone now or soon
	}
	if z.Withheld != "" {
		return z, nil // the steps have the reason
	}

	keys, early := z.KeysForParent()
	z.Early = early
	for _, k := range keys {
		z.DS = append(z.DS, dsForms(apex, k))
	}
	return z, nil
}

// SigningActions lists signed zones that need an action by an operator.
type SigningActions struct {
	Zones []ZoneActions `json:"zones"`
	More  bool          `json:"more,omitempty"` // the list is incomplete
}

// ZoneActions lists the actions needed for a zone.
type ZoneActions struct {
	Zone  string        `json:"zone"`
	Steps []signer.Step `json:"steps"`
}

// maxActionZones is the maximum number of zones in SigningActions.
const maxActionZones = 20

// SigningActions returns the signed zones that need an action by an operator.
func (s *signingOps) SigningActions() SigningActions {
	out := SigningActions{Zones: []ZoneActions{}}
	if s.signer == nil {
		return out
	}
	zones, incomplete := s.signer.ZonesNeedingOperator(maxActionZones)
	out.More = incomplete
	for _, apex := range zones {
		list, err := s.signer.Status(apex)
		if err != nil {
			continue // no longer signed
		}
		steps := slices.DeleteFunc(list[0].Steps(time.Now()), func(step signer.Step) bool { return step.Who != signer.ByOperator })
		if len(steps) > 0 {
			out.Zones = append(out.Zones, ZoneActions{list[0].Zone, steps})
		}
	}
	return out
}

// CheckSigning verifies a zone as served by this node, regardless of who signed it.
func (s *signingOps) CheckSigning(apex record.Name) (signer.Report, error) {
	if s.signer == nil {
		return signer.Report{}, errNoSigner
	}
	return s.signer.Check(apex)
}

// RollKeys starts a key rollover.
func (s *signingOps) RollKeys(ctx context.Context, caller operator.Caller, apex record.Name, roll client.KeyRoll) error {
	if s.signer == nil {
		return errNoSigner
	}
	which := signer.RolloverRequest{KSK: roll.KSK, ZSK: roll.ZSK}
	if roll.Algorithm != "" {
		var err error
		if which.Algorithm, err = signer.ParseAlgorithm(roll.Algorithm); err != nil {
			return &record.Refusal{Cause: record.CauseFormat, Reason: err.Error()}
		}
	}
	return s.signer.Roll(operator.WithCaller(ctx, caller), apex, which)
}

// ConfirmDS records the DS records of a zone's parent.
func (s *signingOps) ConfirmDS(ctx context.Context, caller operator.Caller, apex record.Name, parent client.DSSeen) error {
	if s.signer == nil {
		return errNoSigner
	}
	return s.signer.SawDS(operator.WithCaller(ctx, caller), apex, parent.Tags, time.Duration(parent.TTL)*time.Second)
}
