package powerdns

import (
	"math/bits"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Clients of PowerDNS create, activate and delete DNSSEC keys one by one. In Eider, the cluster manages
// the keys, according to the zone setting dnssec. The requests for keys are mapped to that setting:
// POST turns it on, DELETE of the sole KSK or CSK turns it off, and PUT succeeds only if it asks for no change.
// The members dnssec and nsec3param of a zone change the same setting (signingSettings).

// cryptoKey is a DNSSEC key of a zone without its private part.
type cryptoKey struct {
	Type      string   `json:"type"` // always "Cryptokey"
	ID        int      `json:"id"`   // the key tag, which is unique in the zone
	KeyType   string   `json:"keytype"`
	Active    bool     `json:"active"`
	Published bool     `json:"published"` // is in the DNSKEY RRset
	DNSKEY    string   `json:"dnskey"`
	DS        []string `json:"ds,omitempty"` // for the parent zone
	Algorithm string   `json:"algorithm"`
	Flags     uint16   `json:"flags"`
	Bits      int      `json:"bits"`

	isSoleKSK bool // see soleKSK
}

// cryptoKeyBody is the request to create or change a key.
type cryptoKeyBody struct {
	KeyType    string       `json:"keytype"` // csk or ksk
	Active     *bool        `json:"active"`
	Published  *bool        `json:"published"`
	Algorithm  keyAlgorithm `json:"algorithm"` // ecdsa256 or ed25519, or its number
	Bits       number       `json:"bits"`
	PrivateKey string       `json:"privatekey"` // rejected, like content
	Content    string       `json:"content"`
}

// keyAlgorithm is the name or number of an algorithm.
type keyAlgorithm string

// UnmarshalJSON accepts a string or a number.
func (a *keyAlgorithm) UnmarshalJSON(b []byte) error {
	*a = keyAlgorithm(strings.ToLower(strings.Trim(string(b), `"`)))
	return nil
}

// Form returns the JSON Schema.
func (keyAlgorithm) Form(route.Direction) route.Object {
	return route.Object{"type": []string{"string", "integer", "null"}}
}

// algorithmSettings maps the algorithms of PowerDNS to the values of the zone setting dnssec.
var algorithmSettings = map[keyAlgorithm]string{
	"": "", "null": "", "default": "", "ecdsa256": "ecdsa", "ecdsap256sha256": "ecdsa", "13": "ecdsa",
	"ed25519": "ed25519", "15": "ed25519",
}

// newKeyBits is the size of new keys.
const newKeyBits = 256

// dnssecSetting returns the value of the zone setting dnssec that the request asks for.
func (b *cryptoKeyBody) dnssecSetting() (string, error) {
	setting, known := algorithmSettings[b.Algorithm]
	switch kind := strings.ToLower(b.KeyType); {
	case b.PrivateKey != "" || b.Content != "":
		return "", endpoint.Invalidf("privatekey: keys cannot be imported by this API; use `eider dnssec import`")
	case kind == "zsk":
		return "",
			endpoint.Invalidf("keytype zsk: zones are signed with a single key (csk); to use two, run `eider zone set ZONE dnssec=ksk+zsk`")
	case kind != "csk" && kind != "ksk":
		return "", endpoint.Invalidf("Invalid keytype %.40q; valid types: csk, ksk", b.KeyType)
	case b.Active != nil && !*b.Active, b.Published != nil && !*b.Published:
		return "", endpoint.Invalidf("a key cannot be inactive or unpublished; the cluster prepares the next keys automatically")
	case !known:
		return "", endpoint.Invalidf("Unknown algorithm: %.40s; valid algorithms: ecdsa256 (13), ed25519 (15)", b.Algorithm)
	case b.Bits.n != 0 && b.Bits.n != newKeyBits:
		return "", endpoint.Invalidf("keys have %d bits, not %d", newKeyBits, b.Bits.n)
	case setting == "":
		return "on", nil
	}
	return "on," + setting, nil
}

// cryptoKeys returns the keys of a zone, or none if the zone is not signed.
func cryptoKeys(c *endpoint.Call, state store.Reader, z record.Zone) []cryptoKey {
	list := []cryptoKey{}
	if !isSigned(state, z.Apex) {
		return list
	}

	keys, _, _ := operator.LookupRRset(state, z.Apex, record.TypeDNSKEY)
	publishedKeys := keys.Data
	roll := signer.RolloverState(state.ZoneSetting(z.Apex, record.ZoneSigning))
	active := activeKeys(&roll)
	sole := soleKSK(&roll)

	hasZSK := false // with separate KSK and ZSK
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		dnskey, _, ok := record.SplitZoneKey(state.ZoneSetting(z.Apex, n))
		if !ok {
			continue
		}

		published := slices.ContainsFunc(publishedKeys, func(data []byte) bool { return string(data) == string(dnskey) })
		bit := rollover.Set(1) << (n - record.ZoneKey)
		k := cryptoKey{
			Type: "Cryptokey", ID: int(dnssec.KeyTag(dnskey)), KeyType: "zsk", Active: active&bit != 0, Published: published,
			DNSKEY: zonefile.FormatRData(record.TypeDNSKEY, dnskey), Algorithm: dnssec.AlgorithmName(dnssec.KeyAlgorithm(dnskey)),
			Flags: dnssec.KeyFlags(dnskey), Bits: dnssec.KeyBits(dnskey), isSoleKSK: sole == bit,
		}
		if dnssec.KeyFlags(dnskey)&dnssec.FlagSEP != 0 {
			k.KeyType = "csk"
			for _, digest := range []uint8{dnssec.DigestSHA256, dnssec.DigestSHA384} {
				k.DS = append(k.DS, zonefile.FormatRData(record.TypeDS, dnssec.DS(z.Apex, dnskey, digest)))
			}
		}

		hasZSK = hasZSK || k.KeyType == "zsk"
		list = append(list, k)
	}

	stolen := stolenKeyIDs(c, z.Apex)
	for i := range list {
		if slices.Contains(stolen, list[i].ID) { // clients pass these records on to registrars
			list[i].DS = nil
		}
		if hasZSK && list[i].KeyType == "csk" {
			list[i].KeyType = "ksk"
		}
	}
	return list
}

// soleKSK returns the only KSK or CSK of the cluster that a zone has or is about to get. It returns no key
// while a rollover involves several.
func soleKSK(roll *rollover.State) rollover.Set {
	keys := roll.KSKs(roll.Published()|roll.Want) &^ roll.ExternalKeys()
	if bits.OnesCount16(uint16(keys)) != 1 {
		return 0
	}
	return keys
}

// activeKeys returns the keys with which the cluster signs. Each published KSK signs the DNSKEY RRset. The
// sole KSK is active even before it signs, since clients take it as the sign that DNSSEC is enabled.
func activeKeys(roll *rollover.State) rollover.Set {
	signing := roll.Signers() | roll.KSKs(roll.Published())
	return (signing &^ roll.ExternalKeys()) | soleKSK(roll)
}

// stolenKeyIDs returns the IDs of the keys of a zone that a thief has.
func stolenKeyIDs(c *endpoint.Call, apex record.Name) (ids []int) {
	status, _ := c.Admin.SigningStatus(apex) // an unsigned zone has no keys
	for _, key := range status.Keys {
		if key.Stolen {
			ids = append(ids, int(key.Tag))
		}
	}
	return ids
}

// getCryptoKeys lists the public keys for every caller that sees the zone. A limited caller does not
// see the DNSKEY RRset, but would try to enable DNSSEC if the keys appeared to be inactive.
func getCryptoKeys(c *endpoint.Call, state store.Reader, z record.Zone) error {
	return c.WriteJSON(http.StatusOK, cryptoKeys(c, endpoint.Unrestricted(state), z))
}

// findKey returns the key in the path.
func findKey(c *endpoint.Call, state store.Reader, z record.Zone) (cryptoKey, error) {
	for _, k := range cryptoKeys(c, state, z) {
		if strconv.Itoa(k.ID) == c.R.PathValue("id") {
			return k, nil
		}
	}
	return cryptoKey{}, endpoint.NotFoundf("%s has no such key", z.Apex)
}

func getCryptoKey(c *endpoint.Call, state store.Reader, z record.Zone) error {
	k, err := findKey(c, state, z)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, k)
}

// postCryptoKey enables DNSSEC for a zone and responds with its first key.
func postCryptoKey(c *endpoint.Call) error {
	var body cryptoKeyBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}

	policy, err := body.dnssecSetting()
	if err != nil {
		return err
	}

	err = editZone(c, func(state store.Reader, z record.Zone) (change record.Change, err error) {
		if isSigned(state, z.Apex) {
			return change,
				endpoint.Invalidf("%s is signed already; the cluster replaces its keys automatically, or when you run `eider dnssec roll`",
					z.Apex)
		}
		return setDNSSEC(state, z, policy)
	})
	if err != nil {
		return err
	}

	state, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer state.Close()

	keys := cryptoKeys(c, state, z)
	if len(keys) == 0 {
		return endpoint.Errorf(http.StatusNotFound, "DNSSEC of %s was disabled again by another client", z.Apex)
	}
	return c.WriteJSON(http.StatusCreated, keys[0])
}

// putCryptoKey accepts the current state of a key and rejects any change.
func putCryptoKey(c *endpoint.Call) error {
	var body cryptoKeyBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	state, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer state.Close()
	k, err := findKey(c, state, z)
	switch {
	case err != nil:
		return err
	case body.Active != nil && *body.Active != k.Active, body.Published != nil && *body.Published != k.Published:
		return endpoint.Invalidf("keys cannot be activated or published by this API, since the cluster controls key rollovers; " +
			`to disable DNSSEC, DELETE the only KSK or CSK, or send "dnssec": false for the zone`)
	}
	return c.NoContent()
}

// deleteCryptoKey disables DNSSEC for a zone if the key in the path is its sole KSK or CSK. The signatures
// stay until no resolver expects them. The cluster removes inactive keys itself.
func deleteCryptoKey(c *endpoint.Call) error {
	err := editZone(c, func(state store.Reader, z record.Zone) (change record.Change, err error) {
		if !isSigned(state, z.Apex) && mayBeDroppedKey(state, z.Apex, c.R.PathValue("id")) {
			return change, nil
		}

		key, err := findKey(c, state, z)
		if err != nil || !key.Active {
			return change, err
		}
		if !key.isSoleKSK {
			return change, endpoint.Invalidf("key %d still signs %s, and the cluster removes it after a rollover (`eider dnssec status`); "+
				`to disable DNSSEC, send "dnssec": false for the zone`, key.ID, z.Apex)
		}

		// A rollover that starts in the meantime adds another key.
		change, err = setDNSSEC(state, z, "off")
		change.Pre = append(change.Pre, settingUnchanged(state, z.Apex, record.ZoneSigning))
		return change, err
	})
	if err != nil {
		return err
	}
	return c.NoContent()
}

// mayBeDroppedKey reports whether an unsigned zone may have listed a key before. Clients delete the keys
// one by one, but the first request empties the list. Once the keys are removed, their IDs are unknown.
func mayBeDroppedKey(state store.Reader, apex record.Name, id string) bool {
	var stored []string
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if dnskey, _, ok := record.SplitZoneKey(state.ZoneSetting(apex, n)); ok {
			stored = append(stored, strconv.Itoa(int(dnssec.KeyTag(dnskey))))
		}
	}

	if len(stored) == 0 {
		return state.ZoneSetting(apex, record.ZoneSigning) != nil
	}
	return slices.Contains(stored, id) && state.ZoneSetting(apex, record.ZoneDNSSEC) != nil
}

// setDNSSEC returns the change of the zone setting dnssec. It requires that the setting still has
// its value in state.
func setDNSSEC(state store.Reader, z record.Zone, policy string) (record.Change, error) {
	ops, err := zoneconfig.ParseSettings(z.Apex, []string{"dnssec=" + policy})
	return record.Change{Pre: []record.Precondition{settingUnchanged(state, z.Apex, record.ZoneDNSSEC)}, Ops: ops}, err
}

// isSigned reports whether DNSSEC is enabled for a zone. After it was disabled, the zone has
// signatures until no resolver expects them, but is not considered signed.
func isSigned(state store.Reader, apex record.Name) bool {
	policy, ok := zoneconfig.PolicyOf(state, apex)
	return ok && !policy.Off
}

// denialByParam maps NSEC3PARAM data to the denial mode of the zone setting dnssec (RFC 9276
// section 3.1: no iterations, no salt).
var denialByParam = map[string]string{"1 0 0 -": "nsec3", "1 1 0 -": "nsec3-optout", "": "nsec"}

// nsec3Param returns the NSEC3PARAM data of a zone, or an empty string if it uses NSEC or is not
// signed.
func nsec3Param(state store.Reader, apex record.Name) string {
	if policy, ok := zoneconfig.PolicyOf(state, apex); ok && !policy.Off {
		for param, mode := range denialByParam {
			if mode == policy.Denial {
				return param
			}
		}
	}
	return ""
}

// signingSettings returns the zone settings that the request requires for DNSSEC.
func (b *zoneBody) signingSettings(state store.Reader, apex record.Name) (settings []string, err error) {
	if b.NSEC3Narrow {
		return nil, endpoint.Invalidf("nsec3narrow is not supported; use nsec3param alone")
	}
	if b.Presigned {
		return nil, endpoint.Invalidf("presigned is not supported: zones that contain signatures are served unchanged")
	}

	policy, signed := zoneconfig.PolicyOf(state, apex)
	isOn := signed && !policy.Off
	shouldSign := isOn
	if b.DNSSEC != nil {
		shouldSign = *b.DNSSEC
	}

	if b.NSEC3Param == nil {
		switch {
		case shouldSign && !isOn:
			return []string{"dnssec=on"}, nil // keeps the other options of the setting
		case !shouldSign && isOn:
			return []string{"dnssec=off"}, nil
		}
		return nil, nil
	}

	param := strings.Join(strings.Fields(*b.NSEC3Param), " ")
	denial, ok := denialByParam[param]
	keepsDenial := denial == policy.Denial || (param == "" && policy.Denial == "")
	switch {
	case !ok:
		return nil, endpoint.Invalidf("nsec3param %.80q is not supported; "+
			"use `1 0 0 -`, or `1 1 0 -` for opt-out: no iterations, no salt (RFC 9276 section 3.1)",
			*b.NSEC3Param)
	case !shouldSign && param != "":
		return nil, endpoint.Invalidf("nsec3param: %s is not signed; also send \"dnssec\": true", apex)
	case !shouldSign && isOn:
		return []string{"dnssec=off"}, nil
	case !shouldSign || (isOn && keepsDenial):
		return nil, nil
	case !isOn && param == "":
		return []string{"dnssec=on"}, nil
	}

	policy.Off = false
	policy.Force = false
	policy.Denial = denial
	return []string{"dnssec=" + policy.String()}, nil
}
