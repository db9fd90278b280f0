package record

// The version of an encoded change is also the feature level that it requires. Up to version 6, it
// is derived from the content (released_versions.go). From version 7 on, the proposer states it: a
// cluster proposes every change in the version of its feature level (Change.AtLevel), and the
// decoder checks only the structure.

// Level returns the feature level (Entry.Level) that an encoded change requires, which is its
// version. The result is arbitrary for invalid input.
func Level(encoded []byte) uint16 {
	if len(encoded) == 0 {
		return Level1
	}
	return uint16(encoded[0])
}

// AtLevel returns c as a cluster with this feature level proposes it, and the level that the result
// requires. If the required level exceeds both level and Level1, the change must be refused.
func (c *Change) AtLevel(level uint16) (adapted Change, required uint16) {
	adapted = *c
	if level >= Level7 {
		adapted.Level = max(c.Level, min(level, latestLevel))
		return adapted, adapted.version()
	}

	// Below Level7, the attribution is one text in By.
	adapted.By = c.ReleasedText()
	adapted.Reason = ""
	adapted.Undoes = ""
	adapted.Partly = false
	if level < Level2 {
		adapted.By = ""
	}
	return adapted, adapted.agreedLevel(adapted.version())
}

// version returns the version in which c is encoded.
func (c *Change) version() uint16 {
	required := c.Level
	hasLevel7Fields := c.Reason != "" || c.Undoes != ""
	isConditionalEach := c.Independent && len(c.Pre) > 0
	if hasLevel7Fields || isConditionalEach || c.hasKindAfter(lastOp6, lastPre6) {
		required = max(required, Level7)
	}
	if c.Details != "" {
		required = max(required, UndoLevel)
	}
	for i := range c.Pre {
		if c.Pre[i].Kind == PreInView {
			required = max(required, ViewUpdateLevel)
		}
	}

	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Kind == OpReencrypt {
			required = max(required, ReencryptLevel)
		}
		if op.Kind == OpLoadKeep {
			required = max(required, LoadKeepLevel)
		}
		if op.IsOwnershipIfNew() || (op.Kind == OpRestoring && len(op.Data) > 0) {
			required = max(required, OwnershipIfNewLevel)
		}
		if op.isPartialOverride() {
			required = max(required, Level7)
		}

		// A release that does not support the new level must stop at the change that raises it.
		required = max(required, min(op.raisedLevel(), latestLevel))
	}

	if required >= Level7 {
		return required
	}
	return uint16(c.versionAt6())
}

// LatestLevel returns the highest feature level that this release supports.
func LatestLevel() uint16 { return latestLevel }
