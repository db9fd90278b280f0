package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// zoneState is the state of a zone or a load in the current change. Its content is the set of
// records stored under id; replacing the whole zone creates content with a new id.
type zoneState struct {
	id               uint32
	apex             record.Name
	apexKey          []byte
	serial           uint32
	previousSerial   uint32 // with created: the last serial of the previous content, if there is one
	previousContent  uint32 // with created: the id of the previous content, whose journal continues; 0: none
	replacesPrevious bool   // the previous content was current until this change, and is not retained yet
	restoredSerial   uint32 // with created: the serial of the restored version that this change started from; 0: none
	isLoad           bool
	loadInfo         codec.Load
	loadID           record.LoadID
	created          bool // this change created the content: it needs no diff, and its serial is set
	loaded           bool // with created: by OpLoadCommit
	changed          bool // it has another serial, or was deleted
	deleted          bool // deleted, or only listed in the result
	hidden           bool // replaced, and not listed in the result
	checkNS          bool // an NS record was removed from the apex
	transferred      bool // by ops with OpPulled
	edited           bool // by other ops
	annotated        bool // ops have written its attributes directly
	hasAttributeDiff bool // only its attributes have changed, and the history has a diff for that
	trimJournal      bool // the limits of its journal were set
	needsSerial      bool // it gets a new serial even without changed records
	signingEnded     bool // the cluster no longer signs it
	signingStarted   bool // the cluster signs it from now on

	// signedRoot is the state in which the restored content still has its signatures. It is nil if
	// the signatures were not removed.
	signedRoot *tree.Node

	external externalVersion

	guardSet      bool // its guard was set
	digestChanged bool // the setting for its ZONEMD record was changed

	// Results of checks by previous ops of this change.
	noOrphans    bool   // there are no signatures without an RRset
	withoutDNAME []byte // the key of a name that has no DNAME record at or above it
}

func (z *zoneState) isApex(ownerKey []byte) bool { return bytes.Equal(z.apexKey, ownerKey) }

// recordOrigin records whether a change of z comes from its primary or from others.
func (z *zoneState) recordOrigin(flags uint8) {
	if flags&record.OpPulled != 0 {
		z.transferred = true
	} else {
		z.edited = true
	}
}
