package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// This file is frozen. It holds the rules by which releases derive the version of a change from its
// content, up to version 6. Their decoders refuse any other version, so a node that used other
// rules would diverge from them. Versions up to 5 follow release 0.3.0, and version 6 follows
// 0.4.0. Later versions are stated by the proposer (Change.Level), and have no such rules.

// The last kinds of ops and preconditions that these releases know.
const (
	lastOp4  = OpLoadSets
	lastOp5  = OpRemake
	lastPre5 = PreZoneSettingIs
	lastOp6  = OpExpire
	lastPre6 = PreRRsetAndTTL
)

// checkReleasedVersion fails unless the release that defines a version would decode c with it.
func (r *reader) checkReleasedVersion(c *Change, version byte) {
	expected := c.versionAt5()
	if version == Level6 || c.hasKindAfter(lastOp5, lastPre5) {
		expected = c.versionAt6()
	}
	switch {
	case version != expected:
		r.fail(fmt.Sprintf("change version %d where %d would do", version, expected))
	case version < Level6 && c.hasKindAfter(lastOp5, lastPre5), c.hasKindAfter(lastOp6, lastPre6):
		r.fail(fmt.Sprintf("change version %d with an op or a precondition of a later version", version))
	}
}

// IsDisputed reports whether the releases disagree about an encoded change: 0.3.0 applies it, and
// 0.4.0 refuses it. Such a change must not enter the log.
func IsDisputed(encoded []byte) bool {
	if Level(encoded) > Level5 {
		return false
	}
	c, err := DecodeChange(encoded)
	return err == nil && c.versionAt6() == Level6
}

// agreedLevel returns the lowest feature level at which all releases decode c in the given version.
// It can exceed the version, which does not reflect every kind of op and flag.
func (c *Change) agreedLevel(version uint16) uint16 {
	switch {
	case version < Level6 && c.hasKindAfter(lastOp5, lastPre5):
		return Level7
	case c.hasKindAfter(lastOp4, lastPre5), slices.ContainsFunc(c.Ops, func(o Op) bool { return o.Flags&OpWhole != 0 }):
		return max(version, Level5)
	}
	return version
}

func (c *Change) hasKindAfter(op OpKind, pre PreKind) bool {
	return slices.ContainsFunc(c.Ops, func(o Op) bool { return o.Kind > op }) ||
		slices.ContainsFunc(c.Pre, func(p Precondition) bool { return p.Kind > pre })
}

// versionAt6 returns the version of c according to 0.4.0.
func (c *Change) versionAt6() byte {
	if !c.Independent && (c.requiresValidationPolicy() || c.hasKindAfter(lastOp5, lastPre5)) {
		return Level6
	}
	for i := range c.Ops {
		if o := &c.Ops[i]; (!c.Independent || o.hasLocalType()) && o.needsVersion6() {
			return Level6
		}
	}
	return c.versionAt5()
}

// needsVersion6 reports whether 0.4.0 requires version 6 for an op that 0.3.0 knows.
func (o *Op) needsVersion6() bool {
	switch {
	case o.Kind == OpZoneSetting:
		return len(o.Data) > 0 && (o.Type == ZoneReverse || o.Type == ZoneValidation || o.Type == ZoneValidated)
	case o.Kind == OpSetting && o.Type == SettingLevel:
		return o.raisedLevel() >= Level6 && o.Flags&(OpAnnotated|OpSigner) == 0
	case o.Kind == OpSetting:
		return isRuleSetting(o.Type) && o.valueContains(`,"own":true`)
	case o.hasLocalType(): // meant for the check of a POOL, but it matches any record of a view
		return slices.ContainsFunc(o.Data, func(data []byte) bool { return bytes.Contains(data, []byte(" redirects=")) })
	}
	return false
}

// versionAt5 returns the version of c according to 0.3.0.
func (c *Change) versionAt5() byte {
	if c.Independent {
		if slices.ContainsFunc(c.Ops, func(o Op) bool { return o.hasLocalType() }) {
			return Level5
		}
		return Level4
	}
	version := byte(Level1)
	if c.By != "" || slices.ContainsFunc(c.Pre, func(p Precondition) bool { return p.Kind >= PreZoneSettingIs }) {
		version = Level2
	}
	for i := range c.Ops {
		version = max(version, c.Ops[i].versionAt5())
	}
	return version
}

// versionAt5 returns the version of o according to 0.3.0. The first rule that matches decides.
func (o *Op) versionAt5() byte {
	isSetting, isZoneSetting := o.Kind == OpSetting, o.Kind == OpZoneSetting
	switch {
	case o.Kind >= OpOverride, o.hasLocalType(), isZoneSetting && o.Type == ZoneGuard:
		return Level5
	case isSetting && (IsUnconfirmedSetting(o.Type) || isViewSetting(o.Type) || o.setsRestrictedUser()):
		return Level5
	case o.Kind >= OpZoneUndelete, o.Flags&(OpAnnotated|OpSigner) != 0:
		return Level4
	case isZoneSetting && (o.Type == ZoneDNSSEC || o.Type == ZonePrimarySerial):
		return Level4
	case isSetting && (o.Type == SettingUsers || isUserSetting(o.Type)):
		return Level4
	case isSetting && o.setsLocalTypeRule():
		return Level5
	case isSetting && o.setsRestrictedToken():
		return Level4
	case isSetting && o.Type == SettingSerialJump:
		return Level3
	case o.raisedLevel() >= Level3:
		return byte(min(o.raisedLevel(), Level5))
	case isZoneSetting && o.setsPrimaryWithTLS():
		return Level3
	case o.Kind >= OpZoneSetting, o.Flags&OpTransferred != 0:
		return Level2
	}
	return Level1
}

// raisedLevel returns the feature level that o sets, or 0.
func (o *Op) raisedLevel() uint16 {
	if o.Kind != OpSetting || o.Type != SettingLevel || len(o.Data) != 1 || len(o.Data[0]) != 2 {
		return 0
	}
	return binary.BigEndian.Uint16(o.Data[0])
}

// hasLocalType reports whether o affects POOL, ALIAS or VIEW records.
func (o *Op) hasLocalType() bool {
	return o.Type.Local() && (o.Kind <= OpReplaceRRset || o.Kind == OpLoadAdd || o.Kind == OpAnnotate)
}

func isRuleSetting(t Setting) bool { return t >= SettingRules && t < SettingRules+MaxAccess }

func isUserSetting(t Setting) bool { return t >= SettingUser && t < SettingUser+MaxUsers }

func isViewSetting(t Setting) bool {
	return t == SettingViews || t == SettingMap || t >= SettingView && t < SettingView+MaxViews || IsGeoIPSetting(t)
}

// valueContains reports whether o has a single value, which contains one of the texts. The values
// are JSON, in whose strings quotes are escaped.
func (o *Op) valueContains(texts ...string) bool {
	return len(o.Data) == 1 && containsAny(o.Data[0], texts...)
}

func containsAny(value []byte, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(value, []byte(text)) })
}

// setsPrimaryWithTLS reports whether an OpZoneSetting lists a primary that uses TLS.
func (o *Op) setsPrimaryWithTLS() bool {
	return (o.Type == ZoneSecondary || o.Type == ZoneTemplate) && o.valueContains(`["tls://`, `,"tls://`)
}

// setsLocalTypeRule reports whether an OpSetting holds an access rule for a view, or for the type
// POOL, ALIAS or VIEW. The types are the last field of the value.
func (o *Op) setsLocalTypeRule() bool {
	if !isRuleSetting(o.Type) || len(o.Data) != 1 {
		return false
	}
	_, types, _ := bytes.Cut(o.Data[0], []byte(`,"types":[`))
	return o.valueContains(`,"view":"`) || containsAny(types, `"POOL"`, `"ALIAS"`, `"VIEW"`)
}

// setsRestrictedToken reports whether an OpSetting holds a token with the role "rules", or an
// access rule for a token.
func (o *Op) setsRestrictedToken() bool {
	if o.Type >= SettingToken && o.Type < SettingToken+MaxTokens {
		return o.valueContains(`,"role":"rules"`)
	}
	return isRuleSetting(o.Type) && o.valueContains(`,"token":"`)
}

// setsRestrictedUser reports whether an OpSetting holds a user with the role "rules" or a second
// factor, or an access rule for a user or group.
func (o *Op) setsRestrictedUser() bool {
	if isUserSetting(o.Type) {
		return o.valueContains(`,"role":"rules"`, `,"factor":`)
	}
	return isRuleSetting(o.Type) && o.valueContains(`,"person":"`, `,"group":"`)
}
