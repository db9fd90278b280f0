package notify

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// reporter describes the secondaries. It changes no job, and is valid until the state changes.
type reporter struct {
	sender     *Sender
	queue      *jobQueue
	auditor    *auditor
	confirmed  *confirmations
	deferred   *lag
	leading    bool
	isScanning bool
}

// reporter returns a reporter for the current state.
func (st *senderState) reporter() reporter {
	return reporter{
		sender: st.sender, queue: st.queue, auditor: st.auditor, confirmed: &st.confirmed, deferred: &st.deferred,
		leading: st.leading, isScanning: st.scan != nil,
	}
}

func (r reporter) statusOf(j *job) SecondaryStatus {
	s := SecondaryStatus{
		Zone:      j.apex.String(),
		Secondary: j.to.String(),
		Since:     j.behindSince.UTC(),
		Cause:     j.status.cause.String(),
		Why:       r.sender.describe(j.to, j.status, j),
	}
	if j.status.hasSerial {
		s.Serial = &j.status.serial
	}
	return s
}

// statusOfZone returns the secondaries of a zone whose status is known.
func (r reporter) statusOfZone(apex record.Name) (out []SecondaryStatus) {
	view := r.sender.options.View()
	defer view.Close()
	zone, ok := view.FindZone(apex)
	if !ok {
		return nil
	}
	_, soa := soaOf(view, zone)
	for _, to := range r.sender.targets(view, zone, soa) {
		k := jobKey{apex, to}
		if j := r.queue.findJob(k); j != nil && !j.isAudit {
			out = append(out, r.statusOf(j))
		} else if confirmed, ok := r.confirmed.byJob[k]; ok {
			out = append(out, SecondaryStatus{
				Zone:      apex.String(),
				Secondary: to.String(),
				Has:       true,
				Serial:    &confirmed.serial,
				Since:     confirmed.time.UTC(),
			})
		}
	}
	return out
}

// isBehind reports whether the secondary is reported as behind.
func (j *job) isBehind(now time.Time) bool {
	if j.isUnproven {
		return false
	}

	isNew := j.status.cause == CausePending && now.Sub(j.createdAt) < behindAfter
	return now.Sub(j.behindSince) >= behindAfter && !j.speculative && !isNew
}

// isComplete reports whether all secondaries that lack an older change are known.
func (r reporter) isComplete(now time.Time) bool {
	for j := range r.queue.allJobs() {
		if now.Sub(j.behindSince) >= behindAfter && !j.isBehind(now) && !j.isUnproven { // not queried yet
			return false
		}
	}
	return !r.isScanning && r.deferred.lowestIndex() == noIndex
}

// behind returns up to limit rows for [Sender.Behind], whose keys follow after.
func (r reporter) behind(after string, limit int, now time.Time) []SecondaryStatus {
	var late []*job
	for j := range r.queue.allJobs() {
		if j.isBehind(now) {
			late = append(late, j)
		}
	}
	keys := make(map[*job]string, len(late))
	for _, j := range late {
		keys[j] = SecondaryStatus{Zone: j.apex.String(), Secondary: j.to.String()}.Key()
	}
	late = slices.DeleteFunc(late, func(j *job) bool { return keys[j] <= after })
	slices.SortFunc(late, func(a, b *job) int { return cmp.Compare(keys[a], keys[b]) })
	out := []SecondaryStatus{}
	for _, j := range late[:min(len(late), limit)] {
		out = append(out, r.statusOf(j))
	}
	return out
}

// zonesBehind collects the zones that one secondary lacks.
type zonesBehind struct {
	zones []record.Name
	first []record.Name // sorted; at most maxLateZones
	worst *job          // the job that has been behind for the longest time
}

func (b *zonesBehind) add(j *job) {
	b.zones = append(b.zones, j.apex)
	if j.behindSince.Before(b.worst.behindSince) {
		b.worst = j
	}

	if at, _ := slices.BinarySearch(b.first, j.apex); at < maxLateZones {
		b.first = slices.Insert(b.first, at, j.apex)
		b.first = b.first[:min(len(b.first), maxLateZones)]
	}
}

// heldCatalogs is a result of Options.HeldCatalogs.
type heldCatalogs map[record.Name][]netip.AddrPort

// explainsLag reports whether a secondary is behind because it does not get a catalog. It then keeps
// its own version of the catalog, and refuses queries for the new members. Other faults still count.
func (held heldCatalogs) explainsLag(view store.Reader, j *job) bool {
	if len(held) == 0 {
		return false
	}
	isHeld := func(catalog record.Name) bool { return slices.Contains(held[catalog.Lower()], j.to.Addr) }

	// Knot DNS does not sign its refusal for a zone that it lacks, so that response is invalid.
	hasInvalidResponse := j.badReply != nil || j.status.badReply != nil

	switch cause := j.status.cause; {
	case cause == CauseRefused, cause == CauseNoResponse && hasInvalidResponse:
		return slices.ContainsFunc(record.CatalogsOf(view, j.apex), isHeld)
	case cause == CauseNoResponse, cause == CauseNoKey:
		return false
	}
	return isHeld(j.apex)
}

// followsOldPrimary reports whether a secondary still transfers a zone from the server that this
// cluster is replacing. The cluster follows that server until the migration ends. Such a secondary
// need not know the nodes, and it has other serials of a signed zone.
func followsOldPrimary(view store.Reader, j *job) bool {
	isMigrating := view.ZoneSetting(j.apex, record.ZoneMigrated) != nil && view.ZoneSetting(j.apex, record.ZoneSecondary) != nil
	return isMigrating && (j.to.Key == "" || !connectionList.Has(view, j.to.Key.String()))
}

// summarizeLag returns the secondaries that lack zones, and counts the causes. Only the
// leader has this information.
func (r reporter) summarizeLag(now time.Time) (t LagSummary) {
	t.until = now.Add(summaryAge)
	if r.queue.jobCount() > fewJobs {
		t.until = now.Add(longSummaryAge)
	}
	if !r.leading {
		return t
	}

	t.Causes = map[string]int{}
	t.Unaudited = r.auditor.unaudited()
	for _, text := range causeTexts {
		t.Causes[text] = 0
	}

	var held heldCatalogs
	if r.sender.options.HeldCatalogs != nil {
		held = r.sender.options.HeldCatalogs()
	}

	view := r.sender.options.View()
	defer view.Close()

	bySecondary := map[Target]*zonesBehind{}
	for j := range r.queue.allJobs() {
		if !j.isBehind(now) || held.explainsLag(view, j) || followsOldPrimary(view, j) {
			continue
		}
		t.Causes[j.status.cause.String()]++

		behind := bySecondary[j.to]
		if behind == nil {
			behind = &zonesBehind{worst: j}
			bySecondary[j.to] = behind
		}
		behind.add(j)
	}

	for to, behind := range bySecondary {
		late := LaggingSecondary{
			Secondary: to.String(),
			Zones:     len(behind.zones),
			Apexes:    behind.zones,
			Since:     behind.worst.behindSince.UTC(),
			Why:       r.sender.describe(to, behind.worst.status, behind.worst),
		}
		if late.Zones > 1 {
			late.Why += fmt.Sprintf(" (for %v)", behind.worst.apex)
		}

		_, late.More = r.deferred.ByAddress[to.Addr]
		for _, apex := range behind.first {
			late.First = append(late.First, apex.String())
		}
		t.Late = append(t.Late, late)
	}

	slices.SortFunc(t.Late, func(a, b LaggingSecondary) int {
		return cmp.Or(cmp.Compare(b.Zones, a.Zones), cmp.Compare(a.Secondary, b.Secondary))
	})
	return t
}
