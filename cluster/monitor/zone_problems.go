package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/divergence"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// Thresholds of the problems, and of the alerts, about DNSSEC.
	LastValidWarnBefore = 3 * 24 * time.Hour
	MaxRolloverWait     = 7 * 24 * time.Hour
)

// addZones adds the problems with zones that a node lists. Only the leader lists most of them.
func (l *problemList) addZones(n *NodeStatus) {
	l.addPools(n)
	l.addTransfers(n)
	l.addSecondaryFindings(n.Conditions.Secondaries)
	l.addLaggingSecondaries(n.Behind)
	l.addUnauditedSecondaries(n.Unaudited)
	l.addDNSSECFindings(n)
	l.addConflicts(n)
	l.addUnconfirmedChanges(n)
	l.addOutdatedMNAMEs(n)
	l.addFrozenName(n)
	for _, f := range n.ReverseErrors {
		l.add(codePTROutdated, Problem{
			Zone: f.Zone,
			Cause: fmt.Sprintf("zone %s has %s since %s, because updates by reverse=auto fail: %s",
				f.Zone, phrase.Count(f.Addresses, "outdated PTR record"), formatTime(f.Since), f.Error),
			Next: fmt.Sprintf("remove the cause; `%s` shows the settings of the zone", suggest.Command("eider zone show %v", f.Zone)),
		})
	}
	for _, f := range n.FormerServers {
		cause, command := nodestatus.DescribeFormerServer(f)
		next := fmt.Sprintf("if a new node takes its place, give %s that address with `eider record set`, and update the glue; "+
			"otherwise run `%s`, and remove the name server from the parent zone", f.Server, command)
		if n.Epoch > 0 { // a recovery drops all other nodes, also those that will return
			next = fmt.Sprintf("if you replace node %s, keep the NS record, and run `%s`; otherwise run `%s`",
				f.Node, suggest.Command("eider cluster invite %v=ADDRESS", f.Node), command)
		}
		l.add(codeFormerNameServer, Problem{Zone: f.Zone, Cause: cause, Next: next})
	}
}

// addPools adds the problems with generated addresses.
func (l *problemList) addPools(n *NodeStatus) {
	for _, p := range n.UnhealthyPools {
		effect := "responses still contain addresses that are down"
		if p.Empty {
			effect = "responses contain no address"
		}

		lacking := "address"
		if p.Family != "" {
			lacking = p.Family + " address"
			effect = "responses contain none of that family"
		}

		if p.View != "" {
			lacking += " in view " + p.View
		}
		if p.View != "" && (p.Empty || p.Family != "") {
			effect += "; in a signed zone, they have the default addresses instead"
		}

		l.add(codePoolDown, Problem{
			Kind: kindPool, Zone: p.Zone, Subject: p.Name,
			Cause: fmt.Sprintf("pool %s has no healthy %s since %s, and %s", p.Name, lacking, formatTime(p.Since), effect),
			Next:  "`eider check` shows why; after the repair, an address returns only after several successful probes",
		})
	}
	if !n.ChecksPaused.IsZero() {
		l.addAtNode(codeChecksPaused, n,
			fmt.Sprintf("health checks cannot update pools since %s: there is no leader", formatTime(n.ChecksPaused)),
			"restore the quorum; `eider check` shows the state of each address")
	}
	for _, a := range n.AliasErrors {
		effect := "names that use it have the addresses that were last found for it"
		if !a.Kept {
			effect = "names that use it get no address from it"
		}

		c := codeAliasUnresolved
		if a.IsHarmless {
			c.severity = Notice
			effect = "names that use it have its addresses of the other family"
		}

		target := suggest.Word(cmp.Or(a.Name, a.Target))
		next := fmt.Sprintf("run `dig -q %s` on the host of node %s, and correct the target or the ALIAS record", target, n.ID)
		if a.IsLocal {
			next = fmt.Sprintf("the target is in a zone of this cluster; `%s` shows its records",
				suggest.Command("eider record show %v", a.Name))
		}

		l.add(c, Problem{
			Subject: a.Target,
			Cause:   fmt.Sprintf("ALIAS target %s cannot be resolved since %s: %s; %s", a.Target, formatTime(a.Since), a.Error, effect),
			Next:    next,
		})
	}
	for _, o := range n.Outdated {
		l.add(codeAddressesOutdated, Problem{
			Subject: o.Name,
			Cause: fmt.Sprintf("%s keeps its previous addresses since %s, because updates from its POOL or ALIAS are refused: %s",
				o.Name, formatTime(o.Since), o.Reason),
			Next: fmt.Sprintf("correct this, and the leader updates them within seconds; `%s` shows the records",
				suggest.Command("eider record show %v", o.Name)),
		})
	}
}

// addTransfers adds failed transfers from primaries, and zones that secondaries may refuse.
func (l *problemList) addTransfers(n *NodeStatus) {
	for _, f := range n.RefreshErrors {
		l.add(codeTransferFailed, Problem{
			Kind: kindTransfer, Zone: f.Zone,
			Cause: fmt.Sprintf("node %s: transfer of zone %s failed %s: %s", n.ID, f.Zone, phrase.Count(f.Failures, "time"), f.Error),
			Next: fmt.Sprintf("check the primaries that `%s` lists, then run `%s`",
				suggest.Command("eider zone show %v", f.Zone), suggest.Command("eider zone refresh %v", f.Zone)),
		})
	}
	l.addKeyDifferences(n)
	for _, u := range n.Incompatible {
		cause := fmt.Sprintf("secondaries may refuse zone %s because of %s %s: %s", u.Zone, u.Name, u.Type, u.Why)
		if u.NoAddress {
			cause = fmt.Sprintf("zone %s: %s", u.Zone, u.Why)
		}
		remedy := "correct or remove the record"
		if u.Type == "SOA" {
			remedy = fmt.Sprintf("if the zone was never transferred, load its records with `%s`, otherwise correct the record",
				suggest.Command("eider zone replace %v FILE", u.Zone))
		}
		l.add(codeZoneIncompatible, Problem{
			Zone: u.Zone, Cause: cause,
			Next: fmt.Sprintf("%s; `%s` shows it", remedy, suggest.Command("eider record show %v", u.Name)),
		})
	}
}

// addKeyDifferences adds the signed secondary zones whose primary has other keys.
func (l *problemList) addKeyDifferences(n *NodeStatus) {
	for _, d := range n.KeyDifferences {
		l.add(codePrimaryKeysDiffer, Problem{
			Zone:  d.Zone,
			Cause: fmt.Sprintf("primary %s of zone %s %s, so resolvers that query both may reject the zone", d.Primary, d.Zone, d.Cause),
			Next: fmt.Sprintf("if no resolver uses the cluster for the zone, run `%s`, and repeat `eider import`; "+
				"otherwise restore the previous keys on the primary", suggest.Command("eider zone delete %v --force", d.Zone)),
		})
	}
}

// SecondaryFinding is a problem with connected secondaries or their catalogs.
type SecondaryFinding = nodestatus.SecondaryFinding

// addSecondaryFindings adds the findings whose codes this release knows.
func (l *problemList) addSecondaryFindings(findings []SecondaryFinding) {
	known := []code{
		codeSecondaryBroken, codeCatalogHeld, codeSerialReused, codeClosedZonePublished, codeZoneLeftOut, codeZoneMoveWaiting,
		codeZoneFollowsOwn,
	}
	for _, c := range known {
		for _, f := range findings {
			if f.Code == c.name {
				l.add(c, Problem{Zone: f.Zone, Subject: f.Subject, Cause: f.Cause, Next: f.Next})
			}
		}
	}
}

// addUnauditedSecondaries adds each secondary whose zones the leader cannot compare.
func (l *problemList) addUnauditedSecondaries(list []notify.UnauditedSecondary) {
	for _, secondary := range list {
		address, _, _ := strings.Cut(secondary.Secondary, "%")
		l.add(codeSecondaryUnaudited, Problem{
			Subject: "secondary " + address,
			Cause: fmt.Sprintf("secondary %s has never answered a query for a serial, so it may lack zones unnoticed",
				secondary.Secondary),
			Next: fmt.Sprintf("`%s` shows its response; let it answer SOA queries from all nodes",
				suggest.Command("eider zone propagation %v", secondary.Zone)),
		})
	}
}

// addLaggingSecondaries adds each secondary that lacks changes.
func (l *problemList) addLaggingSecondaries(lagging []notify.LaggingSecondary) {
	for _, secondary := range lagging {
		zones := phrase.Count(secondary.Zones, "zone")
		others := ""
		example := "ZONE"
		if secondary.More {
			zones += " or more"
		}
		if secondary.Zones > len(secondary.First) {
			others = " and others"
		}
		if len(secondary.First) > 0 {
			example = secondary.First[0]
		}
		address, _, _ := strings.Cut(secondary.Secondary, "%") // a server may have a key for each zone
		l.add(codeSecondaryBehind, Problem{
			Subject: "secondary " + address, Zone: textIf(len(secondary.First) > 0, example),
			Cause: fmt.Sprintf("secondary %s is behind on %s since %s, %s%s: %s",
				secondary.Secondary, zones, formatTime(secondary.Since), strings.Join(secondary.First, ", "), others, secondary.Why),
			Next: fmt.Sprintf("`%s` queries it now and shows details, such as a closed port; then check that server and its log; "+
				"if it is no longer in use, remove it from the setting notify or from the NS records; "+
				"if it is not a secondary, set notify=only:ADDR or notify=off",
				suggest.Command("eider zone propagation %v", example)),
		})
	}
}

func codeOfFault(f signer.Finding) string {
	switch {
	case f.Refused:
		return codeDNSSECRefused.name
	case f.Unverified:
		return codeDNSSECUnverified.name
	}
	return codeDNSSECInvalid.name
}

func (l *problemList) addDNSSECFindings(n *NodeStatus) {
	for _, f := range n.ZoneFaults {
		c := codeNamed(codeOfFault(f))
		next := fmt.Sprintf("`%s` lists all errors", suggest.Command("eider dnssec check %v -n=%v", f.Zone, n.ID))
		if f.Refused {
			next = fmt.Sprintf("`%s` shows the served version", suggest.Command("eider zone show %v", f.Zone))
		}
		l.add(c, Problem{Kind: kindDNSSEC, Node: n.ID, Zone: f.Zone, Cause: fmt.Sprintf("node %s: %s", n.ID, f.Text), Next: next})
	}
}

func (l *problemList) addUnconfirmedChanges(n *NodeStatus) {
	for _, id := range n.NotUndone {
		l.add(codeChangeNotUndone, Problem{
			Subject: "change " + id,
			Cause:   fmt.Sprintf("change %s was not confirmed and cannot be reverted", id),
			Next: fmt.Sprintf("`%s` shows the reason, `%s` keeps the change",
				suggest.Command("eider confirm --undo %v", id), suggest.Command("eider confirm %v", id)),
		})
	}
	for _, id := range slices.Sorted(maps.Keys(n.PartlyUndone)) {
		l.add(codeChangePartlyUndone, Problem{
			Kind: kindPartlyUndone, Change: id, Subject: "change " + id,
			Cause: fmt.Sprintf("change %s was not confirmed and only partly undone; not reverted: %s", id, n.PartlyUndone[id]),
			Next:  fmt.Sprintf("check these, then run `%s`", suggest.Command("eider confirm %v", id)),
		})
	}
}

// reportsExpiration reports whether the expired secondary zones of a node are problems. A new zone
// counts as expired during its first transfer.
func reportsExpiration(n *NodeStatus) bool { return n.NotRefreshed > 0 || n.Leader == "" }

// addZoneConditions adds the problems with zones that every node knows, as reported by n.
func (l *problemList) addZoneConditions(n *NodeStatus, now time.Time) {
	c := &n.Conditions
	named := &n.Conditions.Affected
	about := func(format string) func(Affected) string {
		return func(a Affected) string { return fmt.Sprintf(format, cmp.Or(a.Name, a.Zone)) }
	}
	always := func(next string) func(string) string { return func(string) string { return next } }
	signingStatus := func(shows string) func(string) string {
		return func(zone string) string {
			if zone == "" {
				return "`eider dnssec status` shows the zone, and " + shows
			}
			return fmt.Sprintf("`%s` shows %s", suggest.Command("eider dnssec status %v", zone), shows)
		}
	}
	const day = 24 * time.Hour
	for _, condition := range []zoneCondition{{
		codeZoneExpired, "", named.Expired,
		textIf(reportsExpiration(n),
			counted("secondary zones that have expired or were never transferred, and return SERVFAIL", c.ExpiredZones-c.EmptyPrimaries)),
		about("secondary zone %s has expired or was never transferred, and returns SERVFAIL"),
		always("restore the transfers; `eider zone list` shows the secondary zones"),
	}, {
		codeZoneExpired, "", named.Empty,
		counted("zones that became primary before their first transfer or that a restore has skipped, and return SERVFAIL",
			c.EmptyPrimaries),
		about("zone %s became primary before its first transfer or was skipped by a restore, and returns SERVFAIL"),
		func(zone string) string {
			return fmt.Sprintf("load the records, or delete the zone; a skipped zone gets its keys and settings only from `%s`; "+
				"`eider zone list` shows it as expired", suggest.Command("eider restore --zone=%v FILE", cmp.Or(zone, "ZONE")))
		},
	}, {
		codeRestoreUnfinished, "", named.Unfinished, counted("zones whose restore has not finished", named.Unfinished.Total),
		about("the restore of zone %s has not finished, so the zone may lack settings, owners and comments"),
		always("if `eider restore` is no longer running, repeat it with the same options and backup"),
	}, {
		codeCatalogBlocked, "", named.Catalogs, counted("catalogs, or changes of their members, that are not applied", c.BlockedCatalogs),
		about("catalog %s has changes that are not applied"),
		func(zone string) string {
			return fmt.Sprintf("`%s` shows the reason", suggest.Command("eider zone show %v", cmp.Or(zone, "CATALOG")))
		},
	}, {
		codePoolLastGroup, kindPool, named.Standby, counted("pools with healthy addresses only in their last group", c.PoolsInLastGroup),
		about("%s is on its standby: clients get addresses of the last group of the pool"), always("`eider check` shows why"),
	}, {
		codePoolUnchecked, kindPool, named.Unprobed, counted("pools with addresses that no node can check", named.Unprobed.Total),
		about("pool %s does not fail over, since it has addresses that no node can check"), always("`eider check` shows why"),
	}, {
		codeChecksDisagree, kindPool, named.Disputed, counted("addresses on whose health the nodes disagree", c.DisputedChecks),
		about("pool %s has an address on whose health the nodes disagree"), always("`eider check` shows the result of each node"),
	}, {
		codeLeasesOverdue, "", named.Leases, counted("RRsets that are served although a lease has ended", c.OverdueLeases),
		about("zone %s has records that are served although a lease has ended"),
		always(fmt.Sprintf("on the host of node %s, `sudo journalctl -u eider` shows why they are not removed", n.ID)),
	}, {
		codeWrongDS, kindDNSSEC, named.WrongDS, counted("zones whose parent has a DS record that matches no signing key", c.WrongDS),
		about("the parent of zone %s has a DS record that matches no key that signs it"),
		func(zone string) string {
			return "correct or remove it at the registrar; if the cluster signs the zone, " + signingStatus("the steps")(zone) +
				"; if the domain has moved to another provider, leave the record alone, and set parent=off"
		},
	}, {
		codeDSSeenRevoked, kindDNSSEC, named.RevokedDS, counted("zones whose confirmation of the DS is revoked", named.RevokedDS.Total),
		about("the parent of zone %s still had only the DS record of a leaving key, so ds-seen is revoked, and that key stays"),
		signingStatus("what to change at the registrar, and how to confirm it again"),
	}, {
		codeDelegationWrong, "", named.WrongDelegation, counted("zones whose delegation has become wrong", named.WrongDelegation.Total),
		about("the delegation of zone %s was right, but its NS records or glue no longer match, or no name server has an address"),
		func(zone string) string {
			return fmt.Sprintf("check that the domain is paid for; `%s` shows what to correct at the registrar",
				suggest.Command("eider zone delegation %v", zone))
		},
	}, {
		codeSignaturesExpiring, kindDNSSEC, named.Expiring,
		textIf(!c.SignaturesExpire.IsZero(), "signatures of a zone expire "+formatTime(c.SignaturesExpire)+" and have not been renewed"),
		func(a Affected) string {
			return fmt.Sprintf("signatures of zone %s expire %s and have not been renewed", a.Zone, formatTime(a.Time))
		},
		signingStatus("the reason"),
	}, {
		codeRolloverWaiting, kindDNSSEC, named.Waiting,
		textIf(c.RolloverWait > MaxRolloverWait.Seconds(),
			fmt.Sprintf("a key rollover has been waiting for %d days", int(c.RolloverWait/day.Seconds()))),
		func(a Affected) string {
			return fmt.Sprintf("zone %s: a key rollover has been waiting for %d days", a.Zone, now.Sub(a.Time)/day)
		},
		signingStatus("what it waits for"),
	}} {
		l.addAffected(condition)
	}
	for _, refused := range c.Affected.Refused.First {
		zone := refused.Zone
		l.add(codeSignaturesExpiring, Problem{
			Zone: zone,
			Cause: fmt.Sprintf("signatures of %s, whose new versions are refused, expire %s",
				zone, formatTime(refused.Time)),
			Next: fmt.Sprintf("correct the zone at its signer, then run `%s` or load it again",
				suggest.Command("eider zone refresh %v", cmp.Or(zone, "ZONE"))),
		})
	}
}

const nextEmptyNode = "on its host, once `sudo eider cluster wait --can-stop` succeeds, run `sudo systemctl stop eider`, " +
	"move the data directory away for analysis (keep its subdirectory backups), and start the node"

// addContent adds the problem of a node whose data may be wrong.
func (l *problemList) addContent(n *NodeStatus) {
	c := n.Content
	outcome := divergence.Outcome(c.Outcome)
	diverged := fmt.Sprintf("its data differs from that of other nodes, first detected at index %d", n.Diverged)
	switch {
	case n.HoldsLostChanges:
	case outcome == divergence.Differs && c.Obstacle == "":
		l.addAtNode(codeNodeDiverged, n, diverged, "wait: the node replaces its data once a second comparison has confirmed this")
	case outcome == divergence.Differs:
		l.addAtNode(codeNodeDiverged, n, diverged+", and is not replaced automatically, since "+c.Obstacle, nextEmptyNode)
	case n.Diverged > 0:
		l.addAtNode(codeNodeDiverged, n, diverged, nextEmptyNode)
	case outcome == divergence.Damaged && c.Mark != "":
		l.addAtNode(codeDataInDoubt, n, "data in its memory has changed without a log entry, and has reached its checkpoint",
			"test the memory of its host; if another node has the right data, "+
				"restart this one with an empty data directory (keep its subdirectory backups); "+
				"otherwise correct what `eider restore --dry-run FILE` shows for the latest backup, "+
				fmt.Sprintf("and on its host run `sudo rm %s` and `sudo systemctl restart eider`", suggest.Word(c.Mark)))
	case outcome == divergence.Damaged:
		l.addAtNode(codeDataInDoubt, n,
			fmt.Sprintf("the data in its memory has changed without a log entry, detected at index %d", c.Index),
			"on its host, run `sudo systemctl restart eider`, and test the memory")
	case outcome == divergence.Undecided:
		l.addAtNode(codeDataInDoubt, n, fmt.Sprintf("nodes have different data at index %d, and no majority of the voters agrees", c.Index),
			"start all voters; if they are running, compare the output of `sudo eider zone dump ZONE` on their hosts, "+
				"and restart the wrong node with an empty data directory (keep its subdirectory backups)")
	}
}
