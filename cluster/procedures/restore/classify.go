package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/sleep"
)

// This file classifies the cluster and each zone of the backup. The steps only read the result.
//
// A cluster that has never had a zone is *rebuilt*: it gets everything. Any other restore is a
// *rollback*: zones get their records back, and missing zones return. In doubt, the options decide.
//
// For example, shop.example was deleted after the backup, and another customer has created it again.
// The cluster has had zones, so the restore is a rollback. The zone has another generation, so that of
// the backup would *replace* it, which needs consent (consent.go).

// Case is the kind of a restore.
type Case string

// The cases.
const (
	Rebuild  Case = "rebuild"
	Rollback Case = "rollback"
)

// relation is what a zone of the backup is to the cluster.
type relation uint8

const (
	missingZone  relation = iota // the cluster knows no settings of it
	deletedZone                  // `zone undelete` offers it
	existingZone                 // the cluster has it
	replacedZone                 // another zone has its name, or another account had it when it was deleted
)

// zoneClass is the classification of a zone.
type zoneClass struct {
	relation       relation
	hasNamesake    bool   // another zone has or last had its name
	wasLoadedAhead bool   // that zone is the first of its name, and has neither an account nor clients of its own
	staysPrimary   bool   // it is secondary only in the backup
	isRolledBack   bool   // it keeps its hosts and the leases of owners
	deletedAt      uint64 // the log index of the deletion of a deletedZone

	// ownSettings take the place of the saved ones. They are those of an existingZone, or the last
	// ones of a deletedZone. The map is nil if the backup decides.
	ownSettings map[record.ZoneSetting][]byte
}

// keepsSettings reports whether the restore changes only the records of a zone.
func (c *zoneClass) keepsSettings() bool { return c.relation == existingZone && c.ownSettings != nil }

func (insp *inspection) isRebuild() bool { return insp.restoreCase == Rebuild }

// restoresSettings reports whether the zones that the cluster knows get the settings of the backup.
func (insp *inspection) restoresSettings() bool {
	return insp.isRebuild() || insp.opts.WithSettings || insp.opts.Exact
}

// restoresGrants reports whether the restore adds TSIG keys, keytabs, access rules and views. Otherwise
// it only restricts the queries of the zones that return.
func (insp *inspection) restoresGrants() bool {
	return insp.isRebuild() || insp.opts.WithCredentials || insp.opts.Exact
}

// Classify prints the case of the restore, or returns an error if the options must decide it. It
// changes nothing. Run classifies the cluster again, and prints the case only if it is new.
func (r *Restorer) Classify(ctx context.Context, node *client.Client) error {
	r.node = node
	defer r.discardCurrent() // the cluster may change while the user decides
	return r.classifyCluster(ctx)
}

// classifyCluster reads the state of the cluster, and decides between a rebuild and a rollback.
func (insp *inspection) classifyCluster(ctx context.Context) error {
	if err := insp.readRecoveredState(ctx); err != nil {
		return err
	}

	// A cluster with the configuration of a lost one has its ID, too, but another founding. A recovery
	// also replaces the founding, and does not store the previous one.
	hasSameID := insp.currentFile.ClusterID == insp.file.ClusterID
	members := consensus.MembersIn(insp.currentView.Setting)
	insp.isSameCluster = hasSameID && members.Founding == consensus.MembersIn(insp.view.Setting).Founding
	precedesRecovery := hasSameID && !insp.isSameCluster && members.Recovered.Epoch > 0
	insp.isOwnBackup = insp.isSameCluster || precedesRecovery

	hasLostChanges := precedesRecovery && insp.file.Index > members.Recovered.Index
	decided, reason, err := insp.decideCase(hasLostChanges)
	if err != nil {
		return err
	}

	if decided != insp.restoreCase && !insp.isTest {
		insp.out.Noticef("restore: this is a %s, since %s", decided, reason)
	}
	insp.restoreCase = decided
	return nil
}

// maxNamedHolders is the number of tokens and users that a refusal names.
const maxNamedHolders = 10

func (insp *inspection) decideCase(hasLostChanges bool) (decided Case, reason string, err error) {
	switch {
	case !insp.isWhole:
		return Rollback, "--zone selects single zones", nil
	case insp.isOwnBackup && !hasLostChanges:
		return Rollback, "this cluster has made the backup", nil
	case insp.hasNeverHadZones(insp.currentView):
		return Rebuild, "this cluster has never had a zone", nil

	case hasLostChanges && !insp.replacesHolders() && len(insp.holdersThatBackupLacks(insp.currentView)) > 0:
		holders := slices.Sorted(maps.Keys(insp.holdersThatBackupLacks(insp.currentView)))
		return "", "", fmt.Errorf("nothing was changed: the backup has changes that `cluster recover` has lost, "+
			"which may have revoked %s; make the cluster like the backup with --exact --with-credentials, "+
			"or restore single zones with --zone", phrase.ListFirst(holders, maxNamedHolders, ", "))
	case hasLostChanges && insp.opts.Exact:
		return Rebuild, "the backup has changes that `cluster recover` has lost, and --exact is set", nil
	case hasLostChanges:
		return "", "", errors.New("nothing was changed: the backup has changes that `cluster recover` has lost, " +
			"which may have revoked access; make the cluster like the backup with --exact, or restore single zones with --zone")

	case insp.opts.Exact:
		return Rebuild, "the backup is from another cluster, and --exact is set", nil
	case insp.opts.WithCredentials:
		return Rebuild, "the backup is from another cluster, and --with-credentials is set", nil
	}
	return "", "", errors.New("nothing was changed: the backup is from another cluster, and this one has had zones; " +
		"rebuild it with --with-credentials, which also brings back revoked keys, users and tokens, or with --exact, " +
		"or restore single zones with --zone")
}

var errRecoveryPending = errors.New("nothing was changed: the cluster has not stored its recovery yet; repeat the command")

// readRecoveredState calls currentState once the table of members has the latest recovery. The leader
// adds that a moment after its election. Until then, a backup with lost changes looks like an earlier one.
func (insp *inspection) readRecoveredState(ctx context.Context) error {
	patience := insp.opts.RetryFor
	if insp.opts.DryRun { // a sandbox gets no later changes
		patience = 0
	}

	isPending := func(err error) bool { return errors.Is(err, errRecoveryPending) }
	return sleep.Retry(ctx, leaderRetryInterval, patience, isPending, func() error {
		current, err := insp.latestState(ctx)
		if err != nil {
			return err
		}
		status, err := insp.node.Status(ctx)
		if err != nil {
			return fmt.Errorf("cannot read the epoch of the cluster: %w", err)
		}

		if consensus.MembersIn(current.Setting).Recovered.Epoch < status.Epoch {
			return errRecoveryPending
		}
		return nil
	})
}

// hasNeverHadZones reports whether all zones of a cluster, and all deleted ones, come from an
// interrupted rebuild.
func (insp *inspection) hasNeverHadZones(current *store.View) bool {
	var isRebuilding, hasFinishedZones bool
	for zone := range current.Zones() {
		// The removal of very many marks takes several changes, and a consumed catalog creates its
		// members while the restore runs.
		isSaved := insp.hasSavedGeneration(current.ZoneSetting(zone.Apex, record.ZoneGeneration), zone.Apex)
		isConsumed := current.ZoneSetting(zone.Apex, record.ZoneOrigin) != nil

		switch {
		case markOf(current, zone.Apex)&markOfRebuild != 0:
			isRebuilding = true
		case draft.IsSkipped(current, zone):
		case isSaved || isConsumed:
			hasFinishedZones = true
		default:
			return false
		}
	}
	if isRebuilding || hasFinishedZones {
		return isRebuilding
	}

	for apex := range current.Tombstones() { // see restoreTombstones
		_, isSaved := insp.view.Tombstone(apex)
		if !isSaved || !insp.isSameGeneration(current.DeletedGeneration(apex), insp.view.DeletedGeneration(apex)) {
			return false
		}
	}
	return true
}

// hasSavedGeneration reports whether the backup has a zone with a name and a generation of the cluster.
func (insp *inspection) hasSavedGeneration(generation []byte, apex record.Name) bool {
	_, isSaved := insp.view.FindZone(apex)
	return isSaved && insp.isSameGeneration(generation, insp.view.ZoneSetting(apex, record.ZoneGeneration))
}

// zoneSettings returns the settings of a zone, or of a deleted one.
type zoneSettings func(record.ZoneSetting) []byte

// classifyZone compares a zone of the backup with the one that has or last had its name.
func (insp *inspection) classifyZone(current *store.View, zone *savedZone) zoneClass {
	existing, exists := current.FindZone(zone.Apex)
	switch {
	case zone.isCopy(), exists && draft.IsSkipped(current, existing):
		return zoneClass{}
	case !exists:
		return insp.classifyAbsent(current, zone)
	}

	now := func(n record.ZoneSetting) []byte { return current.ZoneSetting(zone.Apex, n) }
	isSame := insp.isSameZone(zone, now)

	// In a backup of its own, an unfinished zone is one that the operator has continued to use.
	mark := markOf(current, zone.Apex)
	isInBackup := insp.isSameCluster && markOf(insp.view, zone.Apex) != 0
	if mark != 0 && !isInBackup && (isSame || insp.isRebuild()) {
		return insp.classifyUnfinished(current, zone, mark)
	}

	class := zoneClass{staysPrimary: insp.isSecondaryOnlyInBackup(zone, now)}
	if !isSame {
		class.relation = replacedZone
		class.hasNamesake = true
		class.wasLoadedAhead = now(record.ZoneGeneration) == nil && zoneconfig.AccountIn(now(record.ZoneClient)) == ""
		return class
	}

	class.relation = existingZone
	class.isRolledBack = !insp.isRebuild()
	class.ownSettings = insp.ownSettings(now)
	return class
}

// findZonesInUse returns the zones, in lower case, for which a token or user has a rule that the backup lacks.
// Such a zone belongs to somebody, even without an account.
func (insp *inspection) findZonesInUse(current *store.View) map[record.Name]bool {
	isSaved := map[string]bool{}
	for _, rule := range access.RulesIn(insp.view) {
		isSaved[statediff.RuleText(rule)] = true
	}

	inUse := map[record.Name]bool{}
	for _, rule := range access.RulesIn(current) {
		if namesStoredAccount(&rule) && !isSaved[statediff.RuleText(rule)] {
			for _, apex := range rule.Apexes() {
				inUse[apex.Lower()] = true
			}
		}
	}
	return inUse
}

// classifyAbsent is classifyZone for a name without a zone.
func (insp *inspection) classifyAbsent(current *store.View, zone *savedZone) zoneClass {
	if _, wasDeleted := current.Tombstone(zone.Apex); !wasDeleted {
		return zoneClass{}
	}

	// The return of another generation drops the dormant grants of the deleted one.
	if !insp.isSameGeneration(current.DeletedGeneration(zone.Apex), insp.savedSetting(zone, record.ZoneGeneration)) {
		return zoneClass{hasNamesake: true}
	}

	deleted, isRetained := history.LastDeleted(current, zone.Apex)
	if !isRetained || !bytes.Equal(deleted.Setting(record.ZoneGeneration), current.DeletedGeneration(zone.Apex)) {
		return zoneClass{}
	}
	if !insp.isSameZone(zone, deleted.Setting) {
		return zoneClass{relation: replacedZone, hasNamesake: true}
	}
	return insp.classifyDeleted(zone, &deleted)
}

func (insp *inspection) classifyDeleted(zone *savedZone, deleted *store.ZoneVersion) zoneClass {
	if deleted.Setting(record.ZoneRestoring) != nil { // it never had all its settings
		return zoneClass{}
	}
	return zoneClass{
		relation: deletedZone, deletedAt: deleted.Index,
		staysPrimary: insp.isSecondaryOnlyInBackup(zone, deleted.Setting),
		ownSettings:  insp.ownSettings(deleted.Setting),
	}
}

// classifyUnfinished returns the class that an interrupted restore has given a zone.
func (insp *inspection) classifyUnfinished(current *store.View, zone *savedZone, mark zoneMark) zoneClass {
	deleted, isRetained := history.LastDeleted(current, zone.Apex)
	if mark&markOfDeletedZone != 0 && isRetained {
		return insp.classifyDeleted(zone, &deleted)
	}
	return zoneClass{staysPrimary: mark&markOfPrimaryZone != 0}
}

// isSameZone reports whether a zone of the cluster has the generation and the account of a saved one.
func (insp *inspection) isSameZone(zone *savedZone, other zoneSettings) bool {
	if zoneconfig.AccountIn(other(record.ZoneClient)) != zoneconfig.AccountIn(insp.savedSetting(zone, record.ZoneClient)) {
		return false
	}

	// A consumed catalog deletes and creates its members without handing them to anybody else.
	origin := other(record.ZoneOrigin)
	if origin != nil && insp.isOwnBackup && insp.savedSetting(zone, record.ZoneOrigin) != nil {
		return true
	}
	return insp.isSameGeneration(other(record.ZoneGeneration), insp.savedSetting(zone, record.ZoneGeneration))
}

func (insp *inspection) isSecondaryOnlyInBackup(zone *savedZone, other zoneSettings) bool {
	return other(record.ZoneSecondary) == nil && insp.savedSetting(zone, record.ZoneSecondary) != nil
}

// ownSettings returns zoneClass.ownSettings for a zone of the cluster.
func (insp *inspection) ownSettings(setting zoneSettings) map[record.ZoneSetting][]byte {
	if insp.restoresSettings() {
		return nil
	}

	own := map[record.ZoneSetting][]byte{record.ZoneDNSSEC: bytes.Clone(setting(record.ZoneDNSSEC))}
	for _, n := range zoneconfig.RestoredSettings() {
		describesRecords := n == record.ZoneRefresh || n == record.ZonePrimarySerial
		if !describesRecords {
			own[n] = bytes.Clone(setting(n)) // the view is closed before the last step
		}
	}
	return own
}
