package signer

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// Policy is the value of the zone setting ZoneDNSSEC: how the user wants the zone to be signed. A
// changed policy never starts a rollover of existing keys.
type Policy struct {
	// Needs is the lowest policyVersion that supports this policy. A node with a lower one does not
	// sign the zone.
	Needs int `json:"needs"`
	// Off disables signing as soon as resolvers no longer expect signatures.
	Off bool `json:"off,omitempty"`
	// Force disables signing immediately, even if resolvers with a cached DS then reject the zone.
	Force bool `json:"force,omitempty"`
	// Split creates separate keys (KSK and ZSK) instead of a combined one.
	Split bool `json:"split,omitempty"`
	// Algorithm is the algorithm of the first keys (RFC 8624); 0 means defaultAlgorithm.
	Algorithm uint8 `json:"algorithm,omitempty"`
	// Denial is the type of denial of existence: a key of denialsByOption. If empty, the zone keeps the
	// type it was imported with, or uses NSEC.
	Denial string `json:"denial,omitempty"`
	// Validity is the validity of signatures in seconds; 0 means defaultValidity. Without a
	// quorum, the zone stays valid for about half of it.
	Validity int64 `json:"validity,omitempty"`
	// ZSK is the lifetime of a ZSK in seconds, after which it is replaced automatically; 0 stands
	// for unlimited. It does not apply to combined keys.
	ZSK int64 `json:"zsk,omitempty"`
	// Others are the name servers of other signers, which use their own keys (RFC 8901 section
	// 2.1.2), in the format of ParseParent. It is empty if the cluster is the only signer.
	Others string `json:"others,omitempty"`
	// Propagation is the time in seconds until all secondaries have a change; 0 means
	// defaultPropagation.
	Propagation int64 `json:"propagation,omitempty"`
}

const (
	policyVersion      = 1
	defaultAlgorithm   = dnssec.ECDSAP256SHA256
	defaultValidity    = 31 * day
	defaultPropagation = time.Hour
	// minValidity leaves 30 s to renew a signature after it is due. It is for test zones.
	minValidity = time.Minute
	maxValidity = 365 * day
	// minZSKLifetime ensures that the ZSKs which are replaced within unusedKeyRetention fit into the
	// rollover.MaxKeys slots of a zone.
	minZSKLifetime = 3 * day
	day            = 24 * time.Hour
)

// PolicyHelp describes the text of a policy.
const PolicyHelp = "on: sign the zone; off: stop signing it once resolvers no longer expect signatures (a later on restores the other " +
	"options); options of on: ecdsa (default) or ed25519, ksk+zsk, zsk=90d, nsec3, validity=31d, propagation=1h; " +
	"multi-signer=ADDR[@PORT]: the server there signs the zone, too, with its own keys"

// multiSignerOption is the option for Policy.Others.
const multiSignerOption = "multi-signer"

type algorithmOption struct {
	name   string
	number uint8
}

// algorithms are the supported algorithms for new keys.
var algorithms = []algorithmOption{{"ecdsa", dnssec.ECDSAP256SHA256}, {"ed25519", dnssec.ED25519}}

// denialsByOption are the types of denial of existence by their policy option.
var denialsByOption = map[string]dnssec.Denial{"nsec": dnssec.NSEC, "nsec3": dnssec.NSEC3, "nsec3-optout": dnssec.OptOut}

// ParseAlgorithm parses the name of an algorithm.
func ParseAlgorithm(name string) (uint8, error) {
	for _, a := range algorithms {
		if strings.EqualFold(a.name, name) {
			return a.number, nil
		}
	}
	return 0, fmt.Errorf("unknown algorithm %.40q; valid algorithms: ecdsa, ed25519", name)
}

// ParsePolicy parses the text of a policy: comma-separated options, such as
// "on,ed25519,validity=14d".
func ParsePolicy(text string) (Policy, error) {
	p := Policy{Needs: policyVersion}
	on := false
	for option := range strings.SplitSeq(text, ",") {
		key, value, hasValue := strings.Cut(strings.ToLower(strings.TrimSpace(option)), "=")
		algorithm, algorithmErr := ParseAlgorithm(key)
		_, isDenial := denialsByOption[key]
		switch {
		case key == "on" && !hasValue:
			on = true
		case key == "off" && !hasValue:
			p.Off = true
		case key == "force" && !hasValue:
			p.Force = true
		case key == SplitOption && !hasValue:
			p.Split = true
		case algorithmErr == nil && !hasValue:
			if p.Algorithm != 0 && p.Algorithm != algorithm {
				return Policy{}, errors.New("new keys can only have one algorithm")
			}
			p.Algorithm = algorithm
		case isDenial && !hasValue:
			if p.Denial != "" && p.Denial != key {
				return Policy{}, errors.New("nsec, nsec3 and nsec3-optout are mutually exclusive")
			}
			p.Denial = key
		case key == "validity" && hasValue:
			d, err := usertext.ParseDuration(value)
			if err != nil || d < minValidity || d > maxValidity {
				return Policy{}, fmt.Errorf("invalid validity %.40q: expected for example validity=31d, from %s to %s",
					option, formatDuration(minValidity), formatDuration(maxValidity))
			}
			p.Validity = int64(d / time.Second)
		case key == "zsk" && hasValue:
			d, err := usertext.ParseDuration(value)
			if err != nil || d < minZSKLifetime || d > 3650*day {
				return Policy{}, fmt.Errorf("invalid key lifetime %.40q: expected for example zsk=90d, from 3d to 3650d", option)
			}
			p.ZSK = int64(d / time.Second)
		case key == multiSignerOption && hasValue:
			servers, err := ParseParent(strings.Trim(p.Others+","+value, ","))
			if err != nil || len(servers) == 0 {
				return Policy{},
					fmt.Errorf("invalid name server %.60q of another signer: expected for example %s=192.0.2.53, or 192.0.2.53@5353",
						option, multiSignerOption)
			}
			p.Others = strings.Trim(p.Others+","+value, ",")
		case key == "propagation" && hasValue:
			d, err := usertext.ParseDuration(value)
			if err != nil || d < time.Second || d > 30*day {
				return Policy{}, fmt.Errorf("invalid propagation time %.40q: expected for example propagation=1h, from 1s to 30d", option)
			}
			p.Propagation = int64(d / time.Second)
		default:
			return Policy{},
				fmt.Errorf("unknown option %.40q; valid options, separated by commas: on, off, ecdsa, ed25519, "+
					"ksk+zsk, nsec, nsec3, nsec3-optout, zsk=90d, validity=31d, propagation=1h, multi-signer=192.0.2.53",
					option)
		}
	}

	switch {
	case p.Off && (on || p.Others != ""):
		return Policy{}, errors.New("off cannot be combined with on or " + multiSignerOption)
	case p.ZSK != 0 && !p.Split:
		return Policy{}, errors.New("zsk= sets the lifetime of ZSKs; it requires ksk+zsk")
	case p.Force && !p.Off:
		return Policy{}, errors.New("force requires off")
	}
	return p, nil
}

// Encode returns the stored value of the setting.
func (p Policy) Encode() ([]byte, error) { return json.Marshal(p) }

// DecodePolicy parses the stored value of the setting. It ignores unknown fields of newer releases,
// unless Needs says that they are required.
func DecodePolicy(b []byte) (Policy, error) {
	var p Policy
	if err := json.Unmarshal(b, &p); err != nil {
		return Policy{}, fmt.Errorf("cannot read the setting dnssec: %w", err)
	}
	if p.Needs > policyVersion {
		return p, fmt.Errorf("the setting dnssec was written by a newer release; upgrade this node to sign the zone")
	}
	return p, nil
}

// String returns the text of a policy in the format of ParsePolicy.
func (p Policy) String() string {
	options := []string{"on"}
	if p.Off {
		options[0] = "off"
	}
	if p.Force {
		options = append(options, "force")
	}

	if option := algorithmOptionOf(p.Algorithm); option != "" {
		options = append(options, option)
	}
	if p.Split {
		options = append(options, SplitOption)
	}
	if p.Denial != "" {
		options = append(options, p.Denial)
	}

	if p.ZSK != 0 {
		options = append(options, "zsk="+formatDuration(time.Duration(p.ZSK)*time.Second))
	}
	if p.Validity != 0 {
		options = append(options, "validity="+formatDuration(p.validity()))
	}

	for _, server := range strings.FieldsFunc(p.Others, func(r rune) bool { return r == ',' }) {
		options = append(options, multiSignerOption+"="+server)
	}
	if p.Propagation != 0 {
		options = append(options, "propagation="+formatDuration(p.propagation()))
	}
	return strings.Join(options, ",")
}

func (p Policy) validity() time.Duration { return secondsOr(p.Validity, defaultValidity) }

func (p Policy) propagation() time.Duration { return secondsOr(p.Propagation, defaultPropagation) }

func secondsOr(n int64, fallback time.Duration) time.Duration {
	if n <= 0 {
		return fallback
	}
	return time.Duration(n) * time.Second
}

func formatDuration(d time.Duration) string {
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{day, "d"}, {time.Hour, "h"}, {time.Minute, "m"}} {
		if d >= unit.length && d%unit.length == 0 {
			return fmt.Sprintf("%d%s", d/unit.length, unit.name)
		}
	}
	return d.String()
}

// options returns the policy without the fields Off, Force and Others.
func (p Policy) options() Policy {
	p.Off = false
	p.Force = false
	p.Others = ""
	return p
}

// MergePolicy returns the value that the setting ZoneDNSSEC gets when a user sets it to next. `off`
// without options keeps the options of the zone, since secondaries need as much time as before when
// signing stops, and a later `on` without options restores them. setting returns the current
// settings of the zone.
func MergePolicy(next []byte, setting func(record.ZoneSetting) []byte) []byte {
	p, err := DecodePolicy(next)
	if err != nil {
		return next
	}

	var previous Policy
	if value := setting(record.ZoneDNSSEC); value != nil {
		previous, err = DecodePolicy(value)
	} else if state, _ := decodeState(setting(record.ZoneSigning)); state.FormerPolicy != nil {
		// Signing has ended, and removePolicy has stored the options.
		previous = *state.FormerPolicy
		previous.Off = true
	}
	if err != nil || previous == (Policy{}) {
		return next
	}
	if staysOn := !p.Off && !previous.Off; staysOn {
		return next
	}

	merged := previous.options()
	merged.Needs = p.Needs
	merged.Others = p.Others
	noOptions := Policy{Needs: p.Needs}
	if p.Off {
		merged.Off = true
		merged.Force = p.Force
		noOptions.Propagation = p.Propagation // the only option that can be combined with off
		if p.Propagation != 0 {
			merged.Propagation = p.Propagation
		}
	}
	if p.options() != noOptions {
		return next
	}

	value, err := merged.Encode()
	if err != nil {
		return next
	}
	return value
}

// zoneKeys are the keys of a zone by ID; nil for unused IDs.
type zoneKeys [rollover.MaxKeys]*dnssec.Key

// publishesDeleteCDS reports whether the zone asks its parent to remove all DS records (RFC 8078
// section 4). With other signers, only a user may decide that, since they may continue.
func (s *State) publishesDeleteCDS() bool {
	isLeaving := s.publishesKeys() && s.Roll.Want == 0 && s.Roll.Ask == 0
	return isLeaving && s.Roll.Published()&s.Roll.ExternalKeys() == 0
}

// signsKeySet reports whether the cluster signs the DNSKEY RRset with a key.
func signsKeySet(k rollover.Key, dnskey []byte, published rollover.Set) bool {
	hasRole := k.KSK || isRevoked(dnskey)
	return hasRole && !k.Other && published&(rollover.Set(1)<<k.ID) != 0
}

// signingParams returns how a zone is signed in its current state.
func signingParams(c dnssec.Content, apex record.Name, p Policy, s *State, all *zoneKeys) dnssec.Zone {
	z := dnssec.Zone{Apex: apex.Lower(), Validity: p.validity(), KeyTTL: dnskeyTTL(c, apex)}
	s.Chain.Use(&z)

	published := s.Roll.Published()
	signers := s.Roll.Signers()
	for _, k := range s.Roll.Keys {
		key := all[k.ID]
		bit := rollover.Set(1) << k.ID
		if key == nil {
			continue
		}

		signingKey := *key
		signingKey.Signs = 0
		if signsKeySet(k, key.DNSKEY, published) {
			signingKey.Signs |= dnssec.SignsKeys
		}
		if signers&bit != 0 {
			signingKey.Signs |= dnssec.SignsZone
		}
		if signingKey.Signs != 0 {
			z.Keys = append(z.Keys, signingKey)
		}

		if published&bit == 0 {
			z.Withdrawn = append(z.Withdrawn, key.DNSKEY)
			continue
		}
		z.Published = append(z.Published, key.DNSKEY)
		if s.Roll.Ask&bit != 0 {
			z.CDS = append(z.CDS, dnssec.DS(apex, key.DNSKEY, dnssec.DigestSHA256))
			z.CDNSKEY = append(z.CDNSKEY, key.DNSKEY)
		}
	}

	if s.publishesDeleteCDS() {
		z.CDS = [][]byte{dnssec.DeleteCDS}
		z.CDNSKEY = [][]byte{dnssec.DeleteCDNSKEY}
	}
	return z
}

// dnskeyTTL returns the TTL of the DNSKEY RRset in seconds: that of the SOA, but at most an hour.
// This also limits for how long resolvers cache the absence of the DNSKEY RRset.
func dnskeyTTL(c dnssec.Content, apex record.Name) uint32 {
	soa := c.Get(apex.Key(), record.TypeSOA)
	if soa == nil {
		return dnssec.DefaultKeyTTL
	}
	return max(1, min(dnssec.DefaultKeyTTL, soa.TTL()))
}
