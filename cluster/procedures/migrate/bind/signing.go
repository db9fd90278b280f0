package bind

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file finds out whether and how named, the server of BIND, signs a zone, so that the cluster
// can continue with the same keys. There are two cases:
//   - The configuration makes named sign the zone ([reader.signs]).
//   - It does not, but the zone accepts dynamic updates ([signsUpdates]). If such a zone already has
//     signatures, named signs the updated records.
//
// The parameter `in` has the statements of a zone block, and inherits those of its view and of the
// global options.

// signs reports whether the configuration makes named sign the zone.
func (r *reader) signs(in *scope) bool {
	policy := in.value("dnssec-policy")
	if r.ZonesOnly {
		return false
	}
	if policy == "insecure" { // the zone is unsigned or becoming so
		return false
	}

	hasPolicy := policy != "" && policy != "none"
	if hasPolicy || in.value("auto-dnssec") == "maintain" {
		return true
	}
	return policy == "" && isYes(in.value("inline-signing"))
}

// signsUpdates reports whether named accepts updates of the zone, and keeps it signed if it has signatures.
func signsUpdates(in *scope) bool {
	if allowed := in.find("allow-update"); allowed != nil {
		for _, element := range allowed.block() {
			if element.name() != "none" {
				return true
			}
		}
	}
	return definesAny(in, "update-policy")
}

// updateKeys returns the function that finds the DNSSEC keys with which named signs the dynamic
// updates of a zone ([plan.Zone.UpdateKeys]). That function gets the RDATA of the zone's DNSKEY
// records, and returns the matching keys from the key files.
func (r *reader) updateKeys(apex record.Name, in *scope) func([][]byte) ([]dnssec.Key, error) {
	if in.value("dnssec-policy") != "insecure" {
		return r.keyDirectory(apex, in).keys
	}

	// The policy "insecure" makes the zone unsigned, so its keys are not imported. With them, the
	// cluster would sign the zone, and request a DS record in the parent zone again.
	return func([][]byte) ([]dnssec.Key, error) { return nil, errors.New("the zone is becoming unsigned") }
}

// dnssecSetting returns the value for `eider zone set ZONE dnssec=`. It omits key lifetimes, since
// no rollover may start during a migration.
func (r *reader) dnssecSetting(in *scope) string {
	setting := "on"
	policy := newScope(r.policies[in.value("dnssec-policy")], nil)
	if keys := policy.find("keys"); keys != nil {
		for _, k := range keys.block() {
			if k.name() == "zsk" {
				setting = "on,ksk+zsk"
			}
			if strings.ContainsAny(argumentOf(k.words, "lifetime"), "123456789") { // neither 0 nor unlimited
				r.plan.Difference(k.at, "after the migration, `eider dnssec roll ZONE`, or for a ZSK the DNSSEC option `zsk=90d`",
					"key lifetimes are ignored: the cluster starts no rollover")
			}
		}
	}
	if param := policy.find("nsec3param"); param != nil {
		setting += ",nsec3"
		if isYes(argumentOf(param.words, "optout")) {
			setting += "-optout"
		}
	}
	return setting
}

// definesAny reports whether the zone itself has one of the statements, without inheriting it.
func definesAny(in *scope, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return in.statements[name] != nil })
}

// signedSerial returns the function that reads the serial of a secondary zone that named signs
// ([plan.Zone.Serial]), or nil if the zone has no file. named stores the signed version in a .signed
// file, with another serial than that of the primary. Downstream secondaries have this serial, so
// the imported zone must continue from it. The function returns 0 if it cannot read the file.
func (r *reader) signedSerial(apex record.Name, in *scope) func(context.Context) uint32 {
	file := firstArgument(in.statements["file"])
	if file == "" {
		return nil
	}
	signed := r.Files.Path(r.dir, file+".signed")
	return func(ctx context.Context) (serial uint32) {
		c := compileJob{apex: apex, path: signed, format: "raw", dir: r.dir}
		if exists(signed + ".jnl") {
			c.journal = signed + ".jnl"
		}
		text, err := c.text(ctx)
		if err != nil {
			return 0
		}
		_, err = zonefile.Read(bytes.NewReader(text), zonefile.Options{Form: zonefile.RFC1035, Origin: apex}, func(rr zonefile.RR) error {
			if soa, ok := record.ParseSOA(rr.Data); ok && rr.Type == record.TypeSOA {
				serial = soa.Serial
			}
			return nil
		})
		if err != nil {
			return 0
		}
		return serial
	}
}
