package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// findRefusals runs the checks that the state machine cannot make, such as those that need the configuration.
func (w *writePath) findRefusals(to destination, changes []record.Change) refusals {
	checkPool := w.pools.poolCheck(to.view)
	check := func(c *record.Change) error {
		if err := checkChangedPools(checkPool, c); err != nil {
			return err
		}
		if err := checkViewUpdates(to.view, to.rules, c); err != nil {
			return err
		}
		if err := checkNewCatalogs(to.view, c); err != nil {
			return err
		}
		return cmp.Or(reverse.CheckChange(to.view, c), checkSkippedZones(to.view, c))
	}

	return refusalsOf(check, changes)
}

// refusals are the results of the changes that this node refuses itself, by the index of the change.
type refusals map[int]record.Result

// refusalsOf refuses the changes for which check returns an error.
func refusalsOf(check func(*record.Change) error, changes []record.Change) refusals {
	refused := refusals{}
	for i := range changes {
		if err := check(&changes[i]); err != nil {
			refused[i] = record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: err.Error()}
		}
	}
	return refused
}

// remove returns a copy of changes without the refused ones.
func (r refusals) remove(changes []record.Change) []record.Change {
	allowed := make([]record.Change, 0, len(changes))
	for i := range changes {
		if _, isRefused := r[i]; !isRefused {
			allowed = append(allowed, changes[i])
		}
	}
	return allowed
}

// merge inserts the refusals between the results of the other changes. total is the number of all
// changes. The returned results end before the first change that has none.
func (r refusals) merge(results []record.Result, total int) []record.Result {
	merged := make([]record.Result, 0, total)
	for i := range total {
		if refusal, isRefused := r[i]; isRefused {
			merged = append(merged, refusal)
			continue
		}
		if len(results) == 0 {
			break
		}

		merged = append(merged, results[0])
		results = results[1:]
	}
	return merged
}

// checkViewUpdates refuses to start signing a zone that has a rule for updates into a view, since these
// would stop working. A restore, which brings the keys of the zone, is exempt.
func checkViewUpdates(open func() *store.View, rules *access.Cache, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		if !op.IsZoneSetting(record.ZoneDNSSEC) || op.DeletesSetting() {
			continue
		}

		view := open()
		isSigned := view.ZoneSetting(op.Name, record.ZoneDNSSEC) != nil
		updates := rules.At(view).RulesNaming(op.Name, access.Update)
		view.Close()

		policy, _ := signer.DecodePolicy(op.SettingValue()) // an invalid one counts as on
		bringsKeys := func(other record.Op) bool { return other.HasFlag(record.OpSigner) && other.Name.Equal(op.Name) }
		at := slices.IndexFunc(updates, func(r access.Rule) bool { return r.UpdatesView() })
		startsSigning := !isSigned && !policy.Off
		if at < 0 || !startsSigning || slices.ContainsFunc(c.Ops, bringsKeys) {
			continue
		}

		return fmt.Errorf("cannot sign %s: access rule %d allows updates into view %s, which a signed zone refuses; "+
			"move these names to a separate zone, and run `%s`",
			op.Name, updates[at].ID, updates[at].View, suggest.Command("eider acl remove %v --zone=%v", updates[at].ID, op.Name))
	}
	return nil
}

// checkSkippedZones refuses a new SOA record for a zone that a restore has skipped, unless it comes with
// name servers, as in a file. The empty zone would be served, and replace the copies of secondaries.
func checkSkippedZones(open func() *store.View, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Type != record.TypeSOA || !op.WritesRecords() {
			continue
		}

		view := open()
		zone, exists := view.FindZone(op.Name)
		isSkipped := exists && draft.IsSkipped(view, zone)
		view.Close()

		setsServers := func(other record.Op) bool { return other.Type == record.TypeNS && other.Name.Equal(op.Name) }
		if isSkipped && !slices.ContainsFunc(c.Ops, setsServers) {
			return fmt.Errorf("cannot change the SOA record of %s: a restore has skipped the zone; first run `%s`",
				op.Name, suggest.Command("eider restore --zone=%v FILE", op.Name))
		}
	}
	return nil
}
