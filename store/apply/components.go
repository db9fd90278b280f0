package apply

import "github.com/eider-dns/eider/store/record"

// components are the parts of the state machine. Each has the transaction, and pointers to the other
// components that it needs. A component uses only those listed before it.
type components struct {
	transaction
	ch changeState

	// Storage.
	results      resultStore
	events       eventLog
	serials      serialAssigner
	contexts     contextTable
	observations observationTable
	journals     journalStore
	retained     retainedVersions
	attributes   attributeStore
	rrsets       rrsetStore

	// Data that follows from other data.
	signed      signedZones
	signatures  signatureStore
	digests     digestWriter
	generator   rrsetGenerator
	catalogs    catalogProducer
	delegations delegationKeeper
	automatic   automaticRecords
	grants      grantKeeper

	// Rules that refuse a change.
	preconditions preconditionRules
	zoneRules     zoneRules
	views         viewRules
	guards        guardRules

	// Ops and their effects.
	records         recordOps
	owners          attributeRules
	diffs           diffBuilder
	settings        settingOps
	ciphertexts     ciphertextOps
	zones           zoneOps
	loads           loadOps
	confirmations   confirmationStore
	limited         limitedWriter
	releasedLimited releasedLimitedWriter
}

// opApplier applies the ops that remain after a limited writer's ops were narrowed. It is the only
// way from a component back to batchState.
type opApplier interface {
	applyOp(op *record.Op) error
}

// connect gives each component its dependencies.
func (b *batchState) connect() {
	tx := &b.transaction
	ch := &b.ch
	ch.transaction = tx

	b.results = resultStore{transaction: tx}
	b.events = eventLog{transaction: tx}
	b.serials = serialAssigner{transaction: tx}
	b.contexts = contextTable{transaction: tx, ch: ch}
	b.observations = observationTable{transaction: tx, ch: ch}
	b.journals = journalStore{transaction: tx, ch: ch}
	b.retained = retainedVersions{transaction: tx, ch: ch, journals: &b.journals}
	b.attributes = attributeStore{transaction: tx, ch: ch}
	b.rrsets = rrsetStore{transaction: tx, ch: ch, attributes: &b.attributes}
	b.signed.transaction = tx // by field, since NewPreview has set isPreview
	b.signed.ch = ch
	b.signatures = signatureStore{transaction: tx, ch: ch, rrsets: &b.rrsets}
	b.digests = digestWriter{transaction: tx, ch: ch}
	b.generator = rrsetGenerator{
		transaction: tx, ch: ch, observations: &b.observations, rrsets: &b.rrsets, signed: &b.signed,
	}
	b.catalogs = catalogProducer{transaction: tx, ch: ch, rrsets: &b.rrsets}
	b.delegations = delegationKeeper{transaction: tx, ch: ch, rrsets: &b.rrsets}
	b.automatic = automaticRecords{transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets, signatures: &b.signatures}
	b.grants = grantKeeper{transaction: tx, ch: ch}

	b.preconditions = preconditionRules{transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets}
	b.zoneRules = zoneRules{transaction: tx, ch: ch, serials: &b.serials, signed: &b.signed}
	b.views = viewRules{transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets, generator: &b.generator}
	b.guards = guardRules{transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets}

	b.records = recordOps{
		transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets, generator: &b.generator,
		catalogs: &b.catalogs,
	}
	b.owners = attributeRules{
		transaction: tx, ch: ch, retained: &b.retained, attributes: &b.attributes, rrsets: &b.rrsets,
		guards: &b.guards, records: &b.records,
	}
	b.diffs = diffBuilder{
		transaction: tx, ch: ch, serials: &b.serials, journals: &b.journals, retained: &b.retained,
		attributes: &b.attributes, signed: &b.signed, signatures: &b.signatures, digests: &b.digests,
	}
	b.settings = settingOps{transaction: tx, ch: ch, serials: &b.serials, catalogs: &b.catalogs, guards: &b.guards, grants: &b.grants}
	b.ciphertexts = ciphertextOps{transaction: tx, ch: ch, retained: &b.retained}
	b.zones = zoneOps{
		transaction: tx, ch: ch, serials: &b.serials, journals: &b.journals, retained: &b.retained, rrsets: &b.rrsets,
		signed: &b.signed, signatures: &b.signatures, generator: &b.generator, catalogs: &b.catalogs,
		delegations: &b.delegations, guards: &b.guards, grants: &b.grants,
	}
	b.loads = loadOps{
		transaction: tx, ch: ch, serials: &b.serials, retained: &b.retained, rrsets: &b.rrsets,
		signatures: &b.signatures, generator: &b.generator, catalogs: &b.catalogs, records: &b.records,
		diffs: &b.diffs, zones: &b.zones, automatic: &b.automatic,
	}

	b.confirmations = confirmationStore{transaction: tx, ch: ch}
	b.limited = limitedWriter{
		transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets, guards: &b.guards, next: b,
	}
	b.releasedLimited = releasedLimitedWriter{transaction: tx, ch: ch, attributes: &b.attributes, rrsets: &b.rrsets, next: b}
}
