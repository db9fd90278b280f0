package record

// The version of an encoded change is also the feature level that it requires. Up to version 6, it
// is derived from the content (released_versions.go). From version 7 on, the proposer states it: a
// cluster proposes every change in the version of its feature level (Change.AtLevel), and the
// decoder checks only the structure.
const (
	version1 = 1
	version2 = 2 // adds By, and ops and preconditions from OpZoneSetting on
	version3 = 3 // adds SettingLeap and transfers over TLS
	version4 = 4 // adds OpNoted, signing and Each; rdata keeps its case, and deleted zones are retained
	version5 = 5 // adds guards, trials, POOL, ALIAS and views; SettingLeap also skips serials served after the last change
	version6 = 6 // adds owners, leases and validation; the state machine no longer reproduces the bugs of earlier releases
	version7 = 7 // replaces By with an Attribution, and adds preconditions to Each
	version8 = 8 // adds Attribution.Details

	latestVersion = version8
)

// FirstStatedLevel is the lowest value of Change.Level. Lower levels follow from the content.
const FirstStatedLevel = version7

// CorrectedLevel is the feature level from which on the state machine no longer reproduces the bugs
// of earlier releases.
const CorrectedLevel = version6

// SessionLimitLevel is the feature level from which nodes observe the "not before" times in the
// list of sessions, which replace the entries of ended sessions.
const SessionLimitLevel = version7

// CredentialsLevel is the feature level from which nodes read MaxCredentials slots of each list, and
// access rules that list several zones or compare the name of a token.
const CredentialsLevel = version7

// RevocationLevel is the feature level from which all nodes reject revoked operator certificates.
const RevocationLevel = version7

// ValidationLevel is the feature level that ZoneValidation requires.
const ValidationLevel = version6

// FactorLevel is the feature level that users with a second factor require.
const FactorLevel = version5

// Level returns the feature level (Entry.Level) that an encoded change requires, which is its
// version. The result is arbitrary for invalid input.
func Level(encoded []byte) uint16 {
	if len(encoded) == 0 {
		return version1
	}
	return uint16(encoded[0])
}

// AtLevel returns c as a cluster with this feature level proposes it, and the level that the result
// requires. If that is higher than level and than 1, the change must be refused.
func (c *Change) AtLevel(level uint16) (adapted Change, required uint16) {
	adapted = *c
	if level >= version7 {
		adapted.Level = max(c.Level, min(level, latestVersion))
		return adapted, adapted.version()
	}
	adapted.By, adapted.Reason, adapted.Undoes, adapted.Partly = c.ReleasedText(), "", "", false
	if level < version2 {
		adapted.By = ""
	}
	return adapted, adapted.agreedLevel(adapted.version())
}

// version returns the version in which c is encoded.
func (c *Change) version() uint16 {
	stated := c.Level
	if c.Reason != "" || c.Undoes != "" || c.Each && len(c.Pre) > 0 || c.hasKindAfter(lastOp6, lastPre6) {
		stated = max(stated, version7)
	}
	if c.Details != "" {
		stated = max(stated, UndoLevel)
	}
	for i := range c.Ops {
		if c.Ops[i].isPartialOverride() {
			stated = max(stated, version7)
		}
		stated = max(stated, min(c.Ops[i].raisedLevel(), latestVersion)) // a release without support for it must stop here
	}
	if stated >= version7 {
		return stated
	}
	return uint16(c.versionAt6())
}
