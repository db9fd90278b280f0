package knot

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// keyProgram lists the DNSSEC keys of a zone.
const keyProgram = "keymgr"

// setSigning makes a zone that Knot signs keep its keys.
func (r *reader) setSigning(z *plan.Zone, in zoneItem) {
	policy := r.named["policy"][in.last("dnssec-policy")]
	on := isOn(in.last("dnssec-signing"))
	for _, ref := range in.all("module") {
		if name, id, _ := strings.Cut(ref, "/"); name == "mod-onlinesign" || name == "mod-online-sign" {
			on = true
			policy = r.named["policy"][r.named[name][id].last("policy")]
			z.Unpromotable = "mod-onlinesign denies names in another way than the cluster; use `dnssec-signing: on` instead"
		}
	}
	switch {
	case !on:
		return
	case r.Unsigned:
		z.Unsigned = true
		return
	case isOn(policy.last("nsec3")) && isOn(policy.last("nsec3-opt-out")):
		z.DNSSEC = "on,nsec3-optout"
	case isOn(policy.last("nsec3")):
		z.DNSSEC = "on,nsec3"
	}
	if rollsKeys(policy, isOn(in.last("dnssec-signing"))) {
		r.plan.Difference(z.At, "after the migration, `eider dnssec roll ZONE`, or for a ZSK the DNSSEC option `zsk=90d`",
			"key lifetimes are ignored: the cluster starts no rollover")
	}
	apex := z.Apex
	z.Keys = func(published [][]byte) ([]dnssec.Key, error) { return r.signingKeys(apex, policy, published) }
}

// rollsKeys reports whether Knot starts rollovers with a policy, which may be nil. By default, it replaces
// a ZSK every 30 days. The module for online signing has no ZSK.
func rollsKeys(policy *item, mayHaveZSK bool) bool {
	lifetimes := policy.last("ksk-lifetime")
	if mayHaveZSK && !isOn(policy.last("single-type-signing")) {
		lifetimes += cmp.Or(policy.last("zsk-lifetime"), "30d")
	}
	return !isOn(policy.last("manual")) && strings.ContainsAny(lifetimes, "123456789")
}

// keyInfo is a key in the output of keyProgram. Times are Unix seconds, or 0 if unset.
type keyInfo struct {
	ID         string
	KSK        bool
	ZSK        bool
	Tag        uint16
	Algorithm  uint8
	PublicOnly bool `json:"public-only"`
	Publish    int64
	Active     int64
	Retire     int64
	PostActive int64 `json:"post-active"`
	Revoke     int64
	Remove     int64
}

// hasPassed reports whether a time of a key is set and not in the future.
func hasPassed(at int64) bool { return at != 0 && at <= time.Now().Unix() }

// isPublished reports whether a key is among the published ones or, without these, whether its times
// say so.
func (k *keyInfo) isPublished(published [][]byte) bool {
	if len(published) > 0 {
		return plan.IsPublished(published, k.Algorithm, k.Tag)
	}

	// Unlike a ZSK, a KSK leaves the DNSKEY RRset when it retires, unless it is revoked.
	isOnlyKSK := k.KSK && !k.ZSK
	hasRetired := isOnlyKSK && hasPassed(k.Retire) && k.Revoke == 0
	isRemoved := hasPassed(k.Remove) || hasPassed(k.PostActive) || hasRetired
	return (hasPassed(k.Publish) || hasPassed(k.Active)) && !isRemoved
}

// role returns the role of a published key according to its times.
func (k *keyInfo) role() (role dnssec.Role) {
	if k.KSK {
		role = dnssec.SignsKeys
	}
	if k.ZSK && hasPassed(k.Active) && !hasPassed(k.Retire) {
		role |= dnssec.SignsZone
	}
	return role
}

// signingKeys implements plan.Zone.Keys.
func (r *reader) signingKeys(apex record.Name, policy *item, published [][]byte) (keys []dnssec.Key, err error) {
	dir := r.databasePath("kasp-db", "keys")
	if _, err := os.Stat(dir); err != nil {
		return nil, err
	}

	store := r.named["keystore"][policy.last("keystore")]
	if kind := store.last("backend"); kind != "" && kind != "pem" {
		return nil, fmt.Errorf("unsupported keystore backend %s", plan.Truncate(kind))
	}
	files := r.Files.Path(dir, cmp.Or(store.last("config"), "keys"))

	cmd := plan.Command(context.Background(), keyProgram, "-D", dir, "-j", apex.String(), "list")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w (Debian: knot)", keyProgram, err)
	}
	var list []keyInfo
	if err := json.Unmarshal(out, &list); err != nil {
		return nil, fmt.Errorf("%s: %w", keyProgram, err)
	}

	for _, info := range list {
		if !info.isPublished(published) {
			continue
		}
		if info.PublicOnly {
			return nil, fmt.Errorf("key %d has no private key in the keystore", info.Tag)
		}

		text, err := usertext.ReadFile(filepath.Join(files, filepath.Base(info.ID)+".pem"), dnssec.MaxKeyFile)
		if err != nil {
			return nil, err
		}
		key, err := parseKey(text, info)
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", info.Tag, err)
		}
		key.Signs = info.role()
		keys = append(keys, key)
	}
	return keys, nil
}

// parseKey parses a PEM file. It sets the SEP flag for a KSK, unless only other flags give the
// expected key tag.
func parseKey(text []byte, info keyInfo) (key dnssec.Key, err error) {
	flags := [...]uint16{dnssec.FlagZone, dnssec.FlagZone | dnssec.FlagSEP, dnssec.FlagZone | dnssec.FlagSEP | dnssec.FlagRevoke}
	if info.KSK {
		flags[0], flags[1] = flags[1], flags[0]
	}
	for _, f := range flags {
		if key, err = dnssec.ParsePEMAs(text, info.Algorithm, f); err != nil || key.Tag() == info.Tag {
			return key, err
		}
	}
	return key, fmt.Errorf("the file contains a different key")
}
