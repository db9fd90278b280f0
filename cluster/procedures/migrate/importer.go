// Package migrate imports the zones, TSIG keys and access rules of another nameserver into a
// cluster.
//
// It validates a plan.Plan, displays it, and runs it through a client.Client. It must not depend on
// a particular server: its subpackages read the configurations.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// Importer imports a plan into a cluster. Call Prepare before any other method. It is not safe for
// concurrent use.
type Importer struct {
	Plan *plan.Plan
	Node *client.Client // if nil, the cluster is assumed to be empty

	Lenient  bool             // see zoneload.Loader
	Without  access.Operation // operations whose access rules are not imported
	Open     bool             // import zones even if existing access rules allow clients that the old server denies
	RetryFor time.Duration
	// Progress, if not nil, is called after each batch of zones.
	Progress func(done, of int)
	Options  operator.ChangeOptions // for the changes that create zones
	Follow   secondary.Primary      // the old server, whose secondaries the zones become; zero: they stay primary
	Guarded  int                    // set by Prepare: the number of zones that a guard of the parent zone refuses

	// OldServer is the address (HOST:PORT) of the running server whose responses choose among the local
	// files and keys. If it is empty, Unasked is the reason.
	OldServer string
	Unasked   string

	tasks         []task
	keys          []keyTask
	keytab        []keytabTask
	views         []viewTask
	defaults      *zoneconfig.Template // to add; may be nil
	rules         []access.Rule        // to add
	existingRules int                  // number of planned rules that exist already
	otherZones    map[record.Name]bool // zones of the cluster that are not in the plan, in lower case
	level         uint16               // the feature level of the cluster
	blocker       error                // unmet prerequisite

	ruleKeys map[ruleKey]int
	ruleIDs  map[string]int // by the text of a rule for every zone
	result   Result
}

// task is the import state of one zone.
type task struct {
	zone   *plan.Zone
	exists bool // the cluster already has the zone
	serial uint32
	merged *mergedZone // nil unless the zone is merged from several views
	Content

	loadedRecords int    // number of records that Run has loaded
	loadedSerial  uint32 // the serial after that load

	isSecondary  bool   // the existing zone
	isLoaded     bool   // Run has created the primary zone
	follows      bool   // it becomes a secondary of Importer.Follow
	staysBecause string // the reason why it does not

	served      *servedZone // nil if the old server has not answered
	unconfirmed string      // the reason for that
	differences []string    // between the files and the old server

	keys             []client.ZoneKey // with which the cluster is to sign the zone
	policy           string           // the value of the setting dnssec, with these keys
	dropsSignatures  bool             // the DNSSEC records of the content are outdated
	completesSigning bool             // an earlier run has created the zone, and has not signed it
}

// keyTask is the import state of one TSIG key.
type keyTask struct {
	key       *plan.Key
	exists    bool
	conflicts bool // the existing key has a different secret or algorithm

	skippedRules []string // commands that add the rules which are skipped because of the conflict
}

// Prepare compares the plan with the cluster and validates all new zones, so that problems are
// known before anything changes.
func (im *Importer) Prepare(ctx context.Context) error {
	existing, rules, err := im.readCluster(ctx)
	if err != nil {
		return err
	}
	if err := im.compareKeytab(ctx); err != nil {
		return err
	}
	im.createTasks(existing)
	im.listNameServers(ctx)

	unsigned, err := im.findUnsigned(ctx)
	if err != nil {
		return err
	}
	im.askOldServer(ctx, unsigned)
	if err := im.validateZones(ctx); err != nil {
		return err
	}
	for task := range unsigned {
		im.planCompletion(ctx, task)
	}

	im.checkGuards(ctx, len(existing) > 0)
	for i := range im.tasks {
		im.reportSkipped(&im.tasks[i])
		im.reportViews(&im.tasks[i])
		im.checkViewUpdates(&im.tasks[i], rules)
		im.reportDifferences(&im.tasks[i])
	}
	im.reportKeyConflicts()
	im.checkNameServers(ctx)

	if im.Follow.Addr.IsValid() {
		im.planFollowing(ctx)
	}
	if err := im.compareViews(ctx); err != nil {
		return err
	}
	if err := im.planRules(rules); err != nil {
		return err
	}
	if err := im.planDefaults(ctx, rules); err != nil {
		return err
	}
	return im.checkSecret(ctx)
}

// readCluster returns the zones of the cluster, by their apex in lower case, and its access rules.
// It also sets im.keys and im.level. Without a node, the cluster counts as empty.
func (im *Importer) readCluster(ctx context.Context) (map[record.Name]client.ZoneInfo, []access.Rule, error) {
	zones := make(map[record.Name]client.ZoneInfo)
	if im.Node == nil {
		im.level = record.LatestLevel()
		for i := range im.Plan.Keys {
			im.keys = append(im.keys, keyTask{key: &im.Plan.Keys[i]})
		}
		return zones, nil, nil
	}

	_, err := im.Node.Zones(ctx, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		zones[apex.Lower()] = z
		return err
	})
	if err != nil {
		return nil, nil, err
	}

	rules, err := im.Node.Rules(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := im.compareKeys(ctx); err != nil {
		return nil, nil, err
	}

	im.level, err = im.Node.FeatureLevel(ctx)
	return zones, rules, err
}

// createTasks creates a task for each zone of the plan, and sets im.otherZones to the existing zones
// that the plan lacks.
func (im *Importer) createTasks(existing map[record.Name]client.ZoneInfo) {
	im.tasks = make([]task, len(im.Plan.Zones))
	for i := range im.tasks {
		z := &im.Plan.Zones[i]
		info, ok := existing[z.Apex.Lower()]
		im.tasks[i] = task{zone: z, exists: ok, serial: info.Serial, isSecondary: info.Secondary}
		if len(z.InViews) > 0 {
			im.tasks[i].merged = mergeViews(z, im.Lenient)
			im.tasks[i].zone = &im.tasks[i].merged.Zone
		}
	}

	im.otherZones = make(map[record.Name]bool)
	for apex := range existing {
		im.otherZones[apex] = true
	}
	for i := range im.tasks {
		delete(im.otherZones, im.tasks[i].zone.Apex.Lower())
	}
}

// reportDifferences adds remarks about the transfers and signatures of a zone that can be imported.
func (im *Importer) reportDifferences(task *task) {
	if task.err != nil {
		return
	}

	if len(im.Plan.Views) > 0 && !slices.Contains(task.zone.Settings, "notify=off") {
		im.Plan.ZoneRemark(task.zone, access.Notify, plan.Remark{
			Code: "notify_shared", Instead: "`eider zone set ZONE notify=only:ADDR,ADDR`, to choose the servers",
			What: "NOTIFY goes to the secondaries of all views, also of one with `notify no`; " +
				"an address that a name server has only in a view gets it if it may transfer its version",
		})
	}
	if task.zone.Secondary() && !task.exists {
		im.Plan.Difference(task.zone.At, "add the nodes to `allow-transfer` and `also-notify`, or their equivalents, on the primaries",
			"each node transfers secondary zones from its own address and serves them after the first transfer; "+
				"the primaries must allow that")
	}
	if task.keys != nil && len(task.keyUse.published) == 0 {
		im.Plan.Difference(task.zone.At, "`eider dnssec ds-seen ZONE TAG`, if `dig DS ZONE` shows one",
			"zones without stored signatures are signed with their existing keys; "+
				"the cluster does not know yet which DS records the parent zone has")
	}
	if task.Signed && task.keys == nil && !task.zone.Unsigned {
		im.Plan.Difference(task.zone.At,
			"re-sign the file before they expire and run `eider zone replace ZONE FILE`; or make the zone a secondary of its signer",
			"signatures in zone files are served unchanged, so the cluster refuses changes to the zone")
	}
}

// reportKeyConflicts adds a remark for each zone whose primaries or NOTIFY targets use a key that
// has a different secret in the cluster.
func (im *Importer) reportKeyConflicts() {
	for _, k := range im.keys {
		if !k.conflicts {
			continue
		}

		suffix := plan.KeySuffix(k.key.Name)
		usesKey := func(setting string) bool {
			servers := strings.FieldsFunc(setting, func(r rune) bool { return r == ',' || r == '#' })
			return slices.ContainsFunc(servers, func(server string) bool { return strings.HasSuffix(server, suffix) })
		}
		for i := range im.tasks {
			task := &im.tasks[i]
			if !task.exists && task.err == nil && slices.ContainsFunc(task.zone.Settings, usesKey) {
				im.Plan.NotImported(task.zone.At, "run `eider key remove` first, or rename one of the keys",
					"key %s has a different secret in the cluster, so primaries and NOTIFY targets will reject it", k.key.Name)
			}
		}
	}
}

// CheckPrerequisites returns an error if the cluster cannot run the import yet.
func (im *Importer) CheckPrerequisites() error { return im.blocker }

// checkSecret verifies that the node can seal keys, if the import adds any.
func (im *Importer) checkSecret(ctx context.Context) error {
	if im.blocker != nil {
		return nil
	}
	needs := slices.ContainsFunc(im.keys, func(k keyTask) bool { return !k.exists }) || im.countNewKeytabEntries() > 0 ||
		slices.ContainsFunc(im.tasks, func(task task) bool { return task.keys != nil })
	if !needs || im.Node == nil {
		return nil
	}
	st, err := im.Node.Status(ctx)
	if err == nil && st.SecretID == "none" {
		im.blocker = errors.New("the node has no secret to encrypt keys with; run `eider key init-secret`, and copy the file to every node")
	}
	return err
}

// compareKeys compares the TSIG keys of the plan with those of the cluster.
func (im *Importer) compareKeys(ctx context.Context) error {
	existing, err := im.Node.Keys(ctx)
	if err != nil {
		return err
	}

	names := make(map[record.Name]bool)
	for _, k := range existing {
		name, err := record.ParseName(k.Name)
		if err != nil {
			return err
		}
		names[name.Lower()] = true
	}

	for _, key := range im.Plan.Refused {
		if names[key] {
			im.Plan.NotImported(plan.Location{File: "the cluster"}, "`eider key remove`, or import into another cluster",
				"key %s exists in the cluster, but the old server refuses it; requests signed with it get the same access as unsigned ones",
				key)
		}
	}

	for i := range im.Plan.Keys {
		k := keyTask{key: &im.Plan.Keys[i], exists: names[im.Plan.Keys[i].Name]}
		if k.exists {
			stored, err := im.Node.Key(ctx, k.key.Name)
			if err != nil {
				return fmt.Errorf("key %s: %w", k.key.Name, err)
			}
			k.conflicts = stored.Secret != k.key.Secret || stored.Algorithm != k.key.Algorithm
		}
		im.keys = append(im.keys, k)
	}
	return nil
}

// IsEmpty reports whether there is nothing to import.
func (im *Importer) IsEmpty() bool {
	for i := range im.tasks {
		task := &im.tasks[i]
		isCreated := !task.exists && task.err == nil
		if isCreated || task.follows || task.completesSigning {
			return false
		}
	}
	for _, k := range im.keys {
		if !k.exists {
			return false
		}
	}
	if im.defaults != nil {
		return false
	}
	return len(im.rules) == 0 && im.countNewKeytabEntries() == 0 && !slices.ContainsFunc(im.views, func(v viewTask) bool {
		return !v.exists
	})
}

// errTooManyRules means that the import would exceed the limit of access rules.
var errTooManyRules = errors.New("too many rules")
