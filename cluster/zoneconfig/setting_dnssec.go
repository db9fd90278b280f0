package zoneconfig

import (
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/nameserver/validation"
	"github.com/eider-dns/eider/store/record"
)

// dnssecSetting is the signing policy of a zone.
var dnssecSetting = zoneSetting{
	key: "dnssec", number: record.ZoneDNSSEC, level: record.Level4, restore: withSigning, defaultText: "off", emptyValue: "off",
	help:  signer.PolicyHelp,
	parse: parseWith(signer.ParsePolicy, signer.Policy.Encode), format: formatWith(signer.DecodePolicy, signer.Policy.String),
}

// validationSetting is the policy for new versions of a zone that another server signs.
var validationSetting = zoneSetting{
	key: "dnssec-validation", number: record.ZoneValidation, level: record.Level6,
	restore: restored, defaultText: "off", help: validation.PolicyHelp,
	parse: func(text string) ([]byte, error) {
		p, err := validation.ParsePolicy(text)
		if p == validation.Off {
			return nil, err
		}
		return []byte(p), nil
	},
	format: formatText,
}

// parentSetting configures where the DS records of a signed zone are queried.
var parentSetting = zoneSetting{
	key: "parent", number: record.ZoneParent, level: record.Level2, restore: restored,
	defaultText: "the parent zone, if it is on this cluster", help: signer.ParentHelp,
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
func PolicyOf(view operator.Reader, apex record.Name) (p signer.Policy, ok bool) {
	value := view.ZoneSetting(apex, record.ZoneDNSSEC)
	if value == nil {
		return p, false
	}
	p, _ = signer.DecodePolicy(value) // known fields of a later release's policy
	return p, true
}
