package powerdns

import (
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// isSigned reports whether DNSSEC is enabled for a zone. After it was disabled, the zone has
// signatures until no resolver expects them, but is not considered signed.
func isSigned(state operator.Reader, apex record.Name) bool {
	policy, ok := zoneconfig.PolicyOf(state, apex)
	return ok && !policy.Off
}

// denialByParam maps NSEC3PARAM data to the denial mode of the zone setting dnssec (RFC 9276
// section 3.1: no iterations, no salt).
var denialByParam = map[string]string{"1 0 0 -": "nsec3", "1 1 0 -": "nsec3-optout", "": "nsec"}

// nsec3Param returns the NSEC3PARAM data of a zone, or an empty string if it uses NSEC or is not
// signed.
func nsec3Param(state operator.Reader, apex record.Name) string {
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
func (b *zoneBody) signingSettings(state operator.Reader, apex record.Name) (settings []string, err error) {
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
	switch {
	case !ok:
		return nil, endpoint.Invalidf("nsec3param %.80q is not supported; "+
			"use `1 0 0 -`, or `1 1 0 -` for opt-out: no iterations, no salt (RFC 9276 section 3.1)",
			*b.NSEC3Param)
	case !shouldSign && param != "":
		return nil, endpoint.Invalidf("nsec3param: %s is not signed; also send \"dnssec\": true", apex)
	case !shouldSign && isOn:
		return []string{"dnssec=off"}, nil
	case !shouldSign || isOn && (denial == policy.Denial || param == "" && policy.Denial == ""):
		return nil, nil
	case !isOn && param == "":
		return []string{"dnssec=on"}, nil
	}
	policy.Off, policy.Force, policy.Denial = false, false, denial
	return []string{"dnssec=" + policy.String()}, nil
}
