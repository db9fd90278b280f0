package migrate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// The cluster publishes the keys that the old server publishes, and signs with the same ones. The
// evidence is the apex of the zone as that server serves it; otherwise the apex in the files; otherwise
// the states and times that the readers find with the keys.

// withoutKeys is the advice for a zone whose keys cannot be imported.
const withoutKeys = "import the keys with `eider dnssec import`, or remove the DS record from the parent zone, " +
	"wait for its TTL, and import with --unsigned"

// keyID identifies the key of a signature (RFC 4034 section 3.1).
type keyID struct {
	algorithm uint8
	tag       uint16
}

// keyUse is the use of keys that the records at the apex of a zone show.
type keyUse struct {
	published   [][]byte // RDATA of the DNSKEY records
	keySigners  []keyID  // of the DNSKEY RRset
	zoneSigners []keyID  // of the SOA record, which always has the newest signatures
}

// add adds a record at the apex.
func (u *keyUse) add(t record.Type, data []byte) {
	if t == record.TypeDNSKEY && !u.publishes(data) {
		u.published = append(u.published, data)
	}

	sig, ok := record.ParseRRSIG(data)
	if t != record.TypeRRSIG || !ok {
		return
	}

	signer := keyID{sig.Algorithm, sig.KeyTag}
	switch sig.Covered {
	case record.TypeDNSKEY:
		u.keySigners = append(u.keySigners, signer)
	case record.TypeSOA:
		u.zoneSigners = append(u.zoneSigners, signer)
	}
}

func (u *keyUse) publishes(dnskey []byte) bool {
	return slices.ContainsFunc(u.published, func(other []byte) bool { return bytes.Equal(other, dnskey) })
}

// publishesSameKeys reports whether two versions of a zone have the same DNSKEY records.
func (u *keyUse) publishesSameKeys(other *keyUse) bool {
	lacks := func(dnskey []byte) bool { return !u.publishes(dnskey) }
	return len(u.published) == len(other.published) && !slices.ContainsFunc(other.published, lacks)
}

// tags lists the key tags of the published keys.
func (u *keyUse) tags() string {
	tags := make([]string, len(u.published))
	for i, dnskey := range u.published {
		tags[i] = fmt.Sprint(dnssec.KeyTag(dnskey))
	}
	return strings.Join(tags, ", ")
}

// signsWith reports whether the key of a DNSKEY record is among signers.
func signsWith(signers []keyID, dnskey []byte) bool {
	return slices.Contains(signers, keyID{dnssec.KeyAlgorithm(dnskey), dnssec.KeyTag(dnskey)})
}

// hasUnusedAlgorithm reports whether the zone is signed, but only with other algorithms than that of a key.
func (u *keyUse) hasUnusedAlgorithm(dnskey []byte) bool {
	hasAlgorithm := func(signer keyID) bool { return signer.algorithm == dnssec.KeyAlgorithm(dnskey) }
	return len(u.zoneSigners) > 0 && !slices.ContainsFunc(u.zoneSigners, hasAlgorithm) && !slices.ContainsFunc(u.keySigners, hasAlgorithm)
}

// roleOf returns the role of a published key according to the signatures.
func (u *keyUse) roleOf(dnskey []byte) (role dnssec.Role) {
	if signsWith(u.zoneSigners, dnskey) {
		role = dnssec.SignsZone
	}

	// The parent zone may get a DS for any key with this flag, also before the old server signs with it.
	if dnssec.KeyFlags(dnskey)&dnssec.FlagSEP != 0 {
		return role | dnssec.SignsKeys
	}

	// BIND may sign the DNSKEY RRset with its ZSKs in addition, which does not make them KSKs.
	hasKSK := slices.ContainsFunc(u.published, func(other []byte) bool {
		isKSK := dnssec.KeyFlags(other)&dnssec.FlagSEP != 0 && signsWith(u.keySigners, other)
		return isKSK && dnssec.KeyAlgorithm(other) == dnssec.KeyAlgorithm(dnskey)
	})
	if signsWith(u.keySigners, dnskey) && (role == 0 || !hasKSK) {
		role |= dnssec.SignsKeys
	}
	return role
}

// assignRoles gives each key its role. Without signatures, the roles of the reader remain.
func (u *keyUse) assignRoles(keys []dnssec.Key) {
	for i := range keys {
		key := &keys[i]
		if len(u.zoneSigners) > 0 && len(u.published) > 0 {
			key.Signs = u.roleOf(key.DNSKEY)
		}
		if dnssec.KeyFlags(key.DNSKEY)&dnssec.FlagRevoke != 0 { // it must get no DS (RFC 5011 section 2.1)
			key.Signs = 0
		}
	}

	dnssec.CompleteRoles(keys)
}

// localKeys returns the published keys that the files have. If none is published, the files decide.
func (t *task) localKeys(use *keyUse) ([]dnssec.Key, error) {
	found, err := t.zone.Keys(use.published)

	var keys []dnssec.Key
	for _, key := range found {
		if !hasKey(keys, key.DNSKEY) && (len(use.published) == 0 || use.publishes(key.DNSKEY)) {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// findKeys returns the keys of a zone that the old server signs, and the evidence that has chosen them.
func (im *Importer) findKeys(task *task) ([]dnssec.Key, *keyUse, error) {
	served := task.served
	switch {
	case served == nil:
	case len(served.keyUse.published) == 0:
		task.addDifference("the old server serves it unsigned, but signs it according to the files; the cluster signs it")
	default:
		keys, err := task.localKeys(&served.keyUse)

		// Without a common key, this is another server or view. A zone cannot follow that one.
		isTransferable := task.merged == nil && !task.hasLocal && task.zone.Converted == ""
		hasOneSource := !task.zone.Secondary() && task.zone.LostClients == nil
		mayFollow := im.Follow.Addr.IsValid() && isTransferable && hasOneSource
		if err != nil || mayFollow {
			return keys, &served.keyUse, err
		}
		if len(keys) > 0 {
			return keys, task.omitUnusedKeys(served.keyUse, keys), nil
		}

		task.addDifference("the old server publishes only keys that the files lack (%s); the cluster uses those of the files",
			served.keyUse.tags())
	}

	keys, err := task.localKeys(&task.keyUse)
	return keys, &task.keyUse, err
}

// omitUnusedKeys returns the served use without the keys of unused algorithms that the files lack, and
// names these as a difference. Unlike the next key of a rollover, no signature will need them.
func (t *task) omitUnusedKeys(served keyUse, local []dnssec.Key) *keyUse {
	remaining := served
	remaining.published = nil

	for _, dnskey := range served.published {
		if !served.hasUnusedAlgorithm(dnskey) || hasKey(local, dnskey) || t.keyUse.publishes(dnskey) {
			remaining.published = append(remaining.published, dnskey)
			continue
		}

		t.addDifference("the old server publishes DNSKEY %d without signing with it, but the files have no usable private key for it; "+
			"the cluster does not publish it", dnssec.KeyTag(dnskey))
	}
	return &remaining
}

// hasKey reports whether one of the keys belongs to a DNSKEY record.
func hasKey(keys []dnssec.Key, dnskey []byte) bool {
	return slices.ContainsFunc(keys, func(key dnssec.Key) bool { return bytes.Equal(key.DNSKEY, dnskey) })
}

// chooseKeys sets the keys and the policy with which the cluster is to sign a zone. It returns an error
// if the old server signs the zone, and the cluster cannot.
func (im *Importer) chooseKeys(task *task) error {
	if task.zone.Unsigned {
		return nil
	}
	task.useUpdateKeys()
	if task.zone.Keys == nil {
		task.compareSignatures()
		return nil
	}

	keys, use, err := im.findKeys(task)
	if err == nil && len(keys) == 0 && len(use.published) == 0 {
		err = errors.New("no keys found")
	}
	if err != nil {
		return fmt.Errorf("cannot read the DNSSEC keys of the zone: %w; %s", im.Plan.Files.Explain(err), withoutKeys)
	}
	if err := task.checkKeys(keys, use); err != nil {
		return err
	}
	if err := task.choosePolicy(use); err != nil {
		return err
	}

	use.assignRoles(keys)
	imported := make([]client.ZoneKey, len(keys))
	for i := range keys {
		private, err := keys[i].MarshalPrivate()
		if err != nil {
			return fmt.Errorf("key %d: %w; %s", keys[i].Tag(), err, withoutKeys)
		}

		if use.hasUnusedAlgorithm(keys[i].DNSKEY) { // each published algorithm has to sign (RFC 4035 section 2.2)
			task.addDifference("the old server publishes DNSKEY %d, but does not sign with its algorithm; the cluster does, "+
				"and asks the parent zone for a DS record; if the key is retired, remove it before the import", keys[i].Tag())
		}

		role := client.KeyRole{KSK: keys[i].Signs&dnssec.SignsKeys != 0, ZSK: keys[i].Signs&dnssec.SignsZone != 0}
		imported[i] = client.ZoneKey{DNSKEY: keys[i].DNSKEY, Private: private, Role: &role}
	}

	task.keys = imported
	return nil
}

// useUpdateKeys lets the cluster sign a signed zone that gets updates, if the files have all its keys.
func (t *task) useUpdateKeys() {
	if t.zone.UpdateKeys == nil || !t.Signed || len(t.keyUse.published) == 0 {
		return
	}

	if keys, err := t.zone.UpdateKeys(t.keyUse.published); err != nil || t.checkKeys(keys, &t.keyUse) != nil {
		t.addDifference("it is signed and accepts updates, but its keys cannot be taken over, so the cluster refuses updates; " +
			"use `eider dnssec import`")
		return
	}
	t.zone.Keys = t.zone.UpdateKeys
}

// compareSignatures notes if the old server has other keys than a zone that the cluster does not sign.
func (t *task) compareSignatures() {
	if t.served == nil || len(t.served.keyUse.published) == 0 || t.keyUse.publishesSameKeys(&t.served.keyUse) {
		return
	}

	here := "the files have other keys"
	if !t.Signed {
		here = "the files neither sign it nor have signatures, so resolvers reject the cluster's copy while the parent zone has a DS record"
	}
	t.addDifference("the old server serves it signed, with the keys %s, but %s", t.served.keyUse.tags(), here)
}

// checkKeys returns an error if the cluster cannot publish the same keys as the old server.
func (t *task) checkKeys(keys []dnssec.Key, use *keyUse) error {
	for _, dnskey := range use.published {
		if hasKey(keys, dnskey) {
			continue
		}

		if use == &t.keyUse {
			return fmt.Errorf("the private key for DNSKEY %d is missing; %s", dnssec.KeyTag(dnskey), withoutKeys)
		}
		return fmt.Errorf("the old server publishes DNSKEY %d, but the files have no usable private key for it; "+
			"add the files of that key, or remove the key from the old server if it is unused, and repeat the import; "+
			"if that is another server or view, name the right one with --follow or --compare", dnssec.KeyTag(dnskey))
	}

	if len(keys) > record.MaxZoneKeys {
		return fmt.Errorf("the zone has %d keys, but the cluster can store only %d; remove unused ones from the old server",
			len(keys), record.MaxZoneKeys)
	}
	return nil
}

// choosePolicy sets the signing policy, and decides whether the zone keeps the signatures of its files.
// It returns the errors with which the cluster would refuse to sign the zone.
func (t *task) choosePolicy(use *keyUse) error {
	apex := t.zone.Apex
	t.policy = cmp.Or(t.zone.DNSSEC, "on")

	if slices.Contains(t.zone.Settings, "catalog="+record.CatalogConsumer) {
		return errors.New("the cluster does not sign catalog zones; stop signing it on the old server, or import with --unsigned")
	}

	asksForNSEC3 := strings.Contains(t.policy, "nsec3")
	hasNSEC3 := len(t.nsec3Params) > 0
	if err := dnssec.CheckNSEC3(apex, nil); err != nil && (asksForNSEC3 || hasNSEC3) {
		return fmt.Errorf("cannot sign the zone: %w", err)
	}

	hasOtherKeys := (t.Signed || len(t.keyUse.published) > 0) && !t.keyUse.publishesSameKeys(use)
	hasUnusableChain := hasNSEC3 && dnssec.CheckNSEC3(apex, t.nsec3Params) != nil
	if !hasOtherKeys && !hasUnusableChain {
		return nil
	}

	// The cluster signs the zone from scratch. That must not reveal the names that NSEC3 has hidden.
	if hasNSEC3 && !asksForNSEC3 {
		t.policy += ",nsec3"
	}
	t.dropsSignatures = true
	t.Signed = false
	t.hasSigningState = false
	t.keyUse = keyUse{}
	return nil
}

// describeKeptKeys names the keys that the cluster will publish without signing with them.
func (t *task) describeKeptKeys() (text string) {
	for _, key := range t.keys {
		if *key.Role == (client.KeyRole{}) {
			text += fmt.Sprintf(" (key %d is only published)", dnssec.KeyTag(key.DNSKEY))
		}
	}
	return text
}
