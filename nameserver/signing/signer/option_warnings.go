package signer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// An option of a policy may not fit the keys, the name or the role of its zone. The policy stays valid,
// since backups and imports have such options, too. The response to the change and the status of the
// zone explain what does not take effect.

// OptionWarning explains why an option of a Policy lacks its full effect.
type OptionWarning struct {
	Option string `json:"option"` // without its value
	Cause  string `json:"cause"`
	Fix    string `json:"fix"`
}

// SplitOption is the option for Policy.Split.
const SplitOption = "ksk+zsk"

// JudgeOptions returns the warnings about the policy of a zone. It is empty if the zone is not signed.
func JudgeOptions(apex record.Name, setting func(record.ZoneSetting) []byte) []OptionWarning {
	policy, policyErr := DecodePolicy(setting(record.ZoneDNSSEC))
	state, stateErr := decodeState(setting(record.ZoneSigning))
	if policyErr != nil || stateErr != nil {
		return nil
	}
	return judgeOptions(apex, policy, &state, setting)
}

func judgeOptions(apex record.Name, p Policy, state *State, setting settingReader) (warnings []OptionWarning) {
	if p.Off || state.Ending {
		return nil
	}

	warn := func(option, fix, format string, a ...any) {
		warnings = append(warnings, OptionWarning{Option: option, Cause: fmt.Sprintf(format, a...), Fix: fix})
	}

	if k, ok := state.findWanted(func(k rollover.Key) bool { return p.Algorithm != 0 && k.Algorithm != p.Algorithm }); ok {
		option := algorithmOptionOf(p.Algorithm)
		warn(option, "drop that option or, "+p.algorithmAdvice(apex),
			"new keys of %v have the algorithm %s despite the option %s", apex, dnssec.AlgorithmName(k.Algorithm), option)
	}

	if _, hasZSK := state.findWanted(func(k rollover.Key) bool { return k.ZSK && !k.KSK }); p.Split && !hasZSK {
		const fix = "for separate keys, stop signing (see dnssec.md#stop-signing), and then sign the zone again"
		warn(SplitOption, fix, "%v keeps its single key despite dnssec=%v: ksk+zsk takes effect only when signing starts", apex, p)
		if p.ZSK != 0 {
			warn("zsk", "replace the key yourself: "+suggest.Command("eider dnssec roll %v", apex),
				"zsk= has no effect, since %v has no separate ZSK", apex)
		}
	}

	if k, ok := state.findWanted(func(k rollover.Key) bool { return k.ZSK && !k.KSK && !CanGenerate(k.Algorithm) }); ok && p.ZSK != 0 {
		warn("zsk", p.algorithmAdvice(apex),
			"zsk= does not replace the ZSK of %v, since the cluster cannot generate keys with the algorithm %s",
			apex, dnssec.AlgorithmName(k.Algorithm))
	}

	if _, ok := p.denialFor(apex); !ok && p.Denial != "" {
		warn(p.Denial, "use the option nsec", "%v keeps NSEC, since its name is too long for NSEC3", apex)
	}

	if warning, ok := judgeMultiSigner(apex, p, setting); ok {
		warnings = append(warnings, warning)
	}
	return warnings
}

// judgeMultiSigner returns the warning for a zone that cannot follow the keys of other signers.
func judgeMultiSigner(apex record.Name, p Policy, setting settingReader) (_ OptionWarning, ok bool) {
	if p.Others == "" || setting(record.ZoneSecondary) == nil {
		return OptionWarning{}, false
	}
	return OptionWarning{
		Option: multiSignerOption,
		Cause:  fmt.Sprintf("%v is a secondary zone, so the keys of other signers cannot be added to it", apex),
		Fix:    "for multi-signer=, make it a primary zone: " + suggest.Command("eider zone set %v primaries=", apex),
	}, true
}

// findWanted returns the first matching key among those of the cluster that the zone is to end up with.
func (s *State) findWanted(matches func(rollover.Key) bool) (_ rollover.Key, ok bool) {
	for _, k := range s.Roll.Keys {
		if s.Roll.Want&(1<<k.ID) != 0 && !k.Other && matches(k) {
			return k, true
		}
	}
	return rollover.Key{}, false
}

// denialFor returns the type of denial of existence that a policy names, if the zone can have it.
func (p Policy) denialFor(apex record.Name) (_ dnssec.Denial, ok bool) {
	denial, isNamed := denialsByOption[p.Denial]
	return denial, isNamed && (denial == dnssec.NSEC || dnssec.CheckNSEC3(apex, nil) == nil)
}

// algorithmOptionOf returns the option for an algorithm, or "" if it has none.
func algorithmOptionOf(number uint8) string {
	if i := slices.IndexFunc(algorithms, func(a algorithmOption) bool { return a.number == number }); i >= 0 {
		return algorithms[i].name
	}
	return ""
}

// CanGenerate reports whether the cluster can generate keys with an algorithm. It can import further ones.
func CanGenerate(algorithm uint8) bool { return algorithmOptionOf(algorithm) != "" }

// algorithmAdvice says how to give a zone the algorithm of its policy.
func (p Policy) algorithmAdvice(apex record.Name) string {
	option := algorithmOptionOf(cmp.Or(p.Algorithm, defaultAlgorithm))
	return "to change the algorithm, which needs a new DS record: " + suggest.Command("eider dnssec roll %v --algorithm=%v", apex, option)
}
