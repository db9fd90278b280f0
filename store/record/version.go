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
// requires. If that is higher than level and than 1, the change must be refused.
func (c *Change) AtLevel(level uint16) (adapted Change, required uint16) {
	adapted = *c
	if level >= Level7 {
		adapted.Level = max(c.Level, min(level, latestLevel))
		return adapted, adapted.version()
	}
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
	stated := c.Level
	if c.Reason != "" || c.Undoes != "" || (c.Each && len(c.Pre) > 0) || c.hasKindAfter(lastOp6, lastPre6) {
		stated = max(stated, Level7)
	}
	if c.Details != "" {
		stated = max(stated, UndoLevel)
	}
	for i := range c.Ops {
		if c.Ops[i].Kind == OpReencrypt {
			stated = max(stated, ReencryptLevel)
		}
		if c.Ops[i].isPartialOverride() {
			stated = max(stated, Level7)
		}
		stated = max(stated, min(c.Ops[i].raisedLevel(), latestLevel)) // a release without support for it must stop here
	}
	if stated >= Level7 {
		return stated
	}
	return uint16(c.versionAt6())
}

// LatestLevel returns the highest feature level that this release supports.
func LatestLevel() uint16 { return latestLevel }
