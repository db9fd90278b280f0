package monitor

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/store/record"
)

// Problem is a condition of the cluster that needs an operator.
type Problem struct {
	Text   string `json:"text"`
	Kind   string `json:"kind,omitempty"`   // pool, transfer, dnssec or partly_undone; empty: any other
	Zone   string `json:"zone,omitempty"`   // the affected zone, if there is one
	Change string `json:"change,omitempty"` // with partly_undone: the ID to confirm
}

// Values of Problem.Kind.
const (
	kindPool         = "pool"
	kindTransfer     = "transfer"
	kindDNSSEC       = "dnssec"
	kindPartlyUndone = "partly_undone"
)

// Problems returns the problems of a cluster. `eider cluster status` and the web interface show them.
func Problems(st ClusterStatus, now time.Time) []Problem {
	var out warningList
	for i := range st.Nodes {
		out.addNode(&st.Nodes[i], now)
	}
	for _, warning := range UpgradeWarnings(st) {
		out.add("%s", warning)
	}
	out.addSecretMismatches(st)
	for _, warning := range st.Warnings {
		out.add("warning: %s", warning)
	}
	return out
}

// Warnings returns the texts of Problems, one per line.
func Warnings(st ClusterStatus, now time.Time) []string { return Texts(Problems(st, now)) }

// Texts returns the text of each problem.
func Texts(problems []Problem) (out []string) {
	for _, p := range problems {
		out = append(out, p.Text)
	}
	return out
}

type warningList []Problem

func (l *warningList) add(format string, args ...any) { l.addAbout(Problem{}, format, args...) }

// addAbout adds p with a formatted text.
func (l *warningList) addAbout(p Problem, format string, args ...any) {
	p.Text = fmt.Sprintf(format, args...)
	*l = append(*l, p)
}

func (l *warningList) addNode(n *NodeStatus, now time.Time) {
	l.addUnhealthyPools(n)
	l.addExpiry(n, now)
	if n.Role != RoleUnreachable && n.Error != "" {
		l.add("node %s: %s", n.ID, n.Error)
	}
	if n.ConfigDiffers != "" {
		l.add("node %s: configuration file %s", n.ID, n.ConfigDiffers)
	}
	if !n.ChecksPaused.IsZero() {
		l.add("node %s: health checks cannot update pools since %s: there is no leader", n.ID, n.ChecksPaused.Format(time.RFC3339))
	}
	for _, diskError := range n.Troubles {
		l.add("node %s: %s", n.ID, diskError)
	}
	for _, f := range n.ZoneFaults {
		l.addAbout(Problem{Kind: kindDNSSEC, Zone: f.Zone}, "node %s: %s", n.ID, f.Text)
	}
	for _, a := range n.SetAside {
		l.add("node %s: %s was renamed to %s: %s", n.ID, a.File, a.To, a.Why)
	}
	for _, f := range n.PullErrors {
		l.addAbout(Problem{Kind: kindTransfer, Zone: f.Zone},
			"node %s: transfer of zone %s failed %s: %s", n.ID, f.Zone, operator.Count(f.Failures, "time"), f.Error)
	}
	if omitted := n.NotPulled - len(n.PullErrors); omitted > 0 {
		l.add("node %s: transfers of %d more secondary zones failed; `eider zone list` shows the secondary zones", n.ID, omitted)
	}
	l.addLaggingSecondaries(n.Behind)
	for _, a := range n.AliasErrors {
		effect := "names that use it keep their addresses"
		if !a.Kept {
			effect = "names that use it have no address"
		}
		l.add("ALIAS target %s cannot be resolved since %s: %s; %s", a.Target, a.Since.Format(time.RFC3339), a.Error, effect)
	}
	if omitted := n.AliasesFailed - len(n.AliasErrors); omitted > 0 {
		l.add("%d more ALIAS targets cannot be resolved", omitted)
	}
	for _, f := range n.ReverseErrors {
		l.addAbout(Problem{Zone: f.Zone}, "zone %s has %s since %s, because updates by reverse=auto fail: %s",
			f.Zone, operator.Count(f.Addresses, "outdated PTR record"), f.Since.Format(time.RFC3339), f.Error)
	}
	if omitted := n.ReverseFailed - len(n.ReverseErrors); omitted > 0 {
		l.add("%d more zones have outdated PTR records", omitted)
	}
	for _, o := range n.Outdated {
		l.add("%s keeps its previous addresses since %s, because updates from its POOL or ALIAS are refused: %s; "+
			"correct this, and the leader updates them within seconds",
			o.Name, o.Since.Format(time.RFC3339), o.Reason)
	}
	if omitted := n.OutdatedNames - len(n.Outdated); omitted > 0 {
		l.add("%d more names keep their previous addresses", omitted)
	}
	if n.ApplyPanics > 0 {
		l.add("node %s: %s refused because of a bug in Eider; please report it with the node's log",
			n.ID, operator.Count(n.ApplyPanics, "change"))
	}
	for _, id := range n.NotUndone {
		l.add("change %s was not confirmed and cannot be reverted: "+
			"`eider confirm --undo %s` shows the reason, `eider confirm %s` keeps the change",
			id, id, id)
	}
	l.addConflicts(n)
	for _, id := range slices.Sorted(maps.Keys(n.PartlyUndone)) {
		l.addAbout(Problem{Kind: kindPartlyUndone, Change: id},
			"change %s was not confirmed and only partly undone, since others have changed %s; check these, then run `eider confirm %s`",
			id, n.PartlyUndone[id], id)
	}
	for _, f := range n.FormerServers {
		l.addAbout(Problem{Zone: f.Zone}, "%s", f)
	}
	for _, u := range n.Unfit {
		if u.NoAddress {
			l.addAbout(Problem{Zone: u.Zone}, "zone %s: %s", u.Zone, u.Why)
			continue
		}
		l.addAbout(Problem{Zone: u.Zone}, "secondaries may refuse zone %s because of %s %s: %s", u.Zone, u.Owner, u.Type, u.Why)
	}
	if omitted := n.UnfitZones - len(n.Unfit); omitted > 0 {
		l.add("secondaries may refuse %d more zones", omitted)
	}
}

// addUnhealthyPools adds a warning for each pool without a healthy address.
func (l *warningList) addUnhealthyPools(n *NodeStatus) {
	for _, p := range n.UnhealthyPools {
		effect := "responses still contain addresses that are down"
		if p.Empty {
			effect = "responses contain no address"
		}
		l.addAbout(Problem{Kind: kindPool, Zone: p.Zone}, "pool %s has no healthy address since %s, and %s; `eider check` shows why",
			p.Name, p.Since.Format(time.RFC3339), effect)
	}
	if omitted := n.UnhealthyPoolCount - len(n.UnhealthyPools); omitted > 0 {
		l.add("%s without a healthy address; `eider check` shows all addresses", operator.Count(omitted, "more pool"))
	}
}

// maxSecondaryWarnings is the maximum number of warnings about lagging secondaries.
const maxSecondaryWarnings = 10

// addLaggingSecondaries adds a warning for each secondary that lacks changes.
func (l *warningList) addLaggingSecondaries(lagging []notify.LaggingSecondary) {
	for i, secondary := range lagging {
		if i == maxSecondaryWarnings {
			l.add("%d more secondaries are behind; `eider zone propagation` lists them", len(lagging)-i)
			return
		}
		zones, others := "1 zone", ""
		if secondary.Zones > 1 {
			zones = fmt.Sprintf("%d zones", secondary.Zones)
		}
		if secondary.More {
			zones += " or more"
		}
		if secondary.Zones > len(secondary.First) {
			others = " and others (`eider zone propagation`)"
		}
		l.add("secondary %s is behind on %s since %s, %s%s: %s",
			secondary.Secondary, zones, secondary.Since.Format(time.RFC3339), strings.Join(secondary.First, ", "), others, secondary.Why)
	}
}

// addExpiry adds warnings about certificates that expire soon. After the node certificate has
// expired, other nodes refuse connections.
func (l *warningList) addExpiry(n *NodeStatus, now time.Time) {
	if renewAt := n.QueryCertDue; !renewAt.IsZero() && !renewAt.After(now) {
		l.add("node %s: the certificate for DNS over TLS expires %s; renew it with its CA", n.ID, n.QueryCertExpires.Format(time.RFC3339))
	}
	if renewAt := n.HTTPCertDue; !renewAt.IsZero() && !renewAt.After(now) {
		l.add("node %s: the certificate for http_loc expires %s; renew it with its CA", n.ID, n.HTTPCertExpires.Format(time.RFC3339))
	}
	expires, subject := n.CertificateExpires, "certificate"
	if n.CAExpires.Before(expires) {
		expires, subject = n.CAExpires, "CA"
	}
	if !expires.IsZero() && expires.Sub(now) <= pki.WarnBefore {
		l.add("node %s: its %s expires %s; `eider certificate node %s --force` creates a new one",
			n.ID, subject, expires.Format(time.RFC3339), n.ID)
	}
}

// addOlderNodes adds a warning for each node that prevents the cluster from using a new feature
// level.
func (l *warningList) addOlderNodes(nodes []NodeStatus) {
	newest, current := uint16(0), uint16(0)
	for i := range nodes {
		newest, current = max(newest, nodes[i].Level), max(current, nodes[i].ClusterLevel)
	}
	if current >= newest {
		return
	}
	for i := range nodes {
		if n := &nodes[i]; n.Role != RoleUnreachable && n.Level < newest {
			l.add("feature level %d: node %s runs an older release, which supports up to %d; "+
				"features of level %d are unavailable until it is upgraded",
				max(n.ClusterLevel, 1), n.ID, max(n.Level, 1), newest)
		}
	}
}

// Upgrade returns the unfinished upgrade, as reported by the node with the highest applied index,
// or nil.
func (c ClusterStatus) Upgrade() *cluster.Upgrade {
	var out *cluster.Upgrade
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Applied == c.Applied() {
			out = n.Upgrade
		}
	}
	return out
}

// pendingUpgrade returns the upgrade that the leader has not recorded yet, without its end time,
// once all nodes run the later release. Otherwise it returns nil.
func (c ClusterStatus) pendingUpgrade() *cluster.Upgrade {
	current, supported := uint16(0), uint16(math.MaxUint16)
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if n.Role == RoleUnreachable {
			return nil
		}
		current, supported = max(current, n.ClusterLevel), min(supported, n.Level)
	}
	if current == 0 || supported <= current || supported == math.MaxUint16 { // a new cluster has no earlier release to return to
		return nil
	}
	return &cluster.Upgrade{From: current, To: supported, BackTo: record.Release(current), Waits: record.FeaturesUpTo(current, supported)}
}

// UpgradeWarnings returns the warnings about an unfinished upgrade: nodes to upgrade, the deadline
// for a downgrade, and features that are not available yet.
func UpgradeWarnings(st ClusterStatus) []string {
	var l warningList
	l.addOlderNodes(st.Nodes)
	u := st.Upgrade()
	if u == nil {
		u = st.pendingUpgrade()
		if u == nil {
			return Texts(l)
		}
		l.add("each node can go back to %s until `eider cluster upgrade finish`", u.Back())
	} else {
		l.add("each node can go back to %s until `eider cluster upgrade finish`, or until %s", u.Back(), u.Ends.Format(time.RFC3339))
	}
	if len(u.Waits) > 0 {
		l.add("unavailable until then: %s", strings.Join(u.Waits, "; "))
	}
	return Texts(l)
}

// noSecretID is the SecretID of a node without a secret_file.
const noSecretID = "none"

// addSecretMismatches adds a warning for each node whose secret_file differs from that of most
// nodes, or of the leader in case of a tie. Such nodes cannot decrypt TSIG keys and signing keys.
func (l *warningList) addSecretMismatches(st ClusterStatus) {
	nodes, common := make(map[string]int), ""
	for i := range st.Nodes {
		id := st.Nodes[i].SecretID
		if id == "" || id == noSecretID {
			continue
		}
		nodes[id]++
		if nodes[id] > nodes[common] || nodes[id] == nodes[common] && st.Nodes[i].ID == st.Leader() {
			common = id
		}
	}
	for i := range st.Nodes {
		switch n := &st.Nodes[i]; {
		case common != "" && n.SecretID == noSecretID:
			l.add("node %s: no secret_file, so it cannot decrypt keys; copy the file from another node", n.ID)
		case n.SecretID != "" && n.SecretID != common && n.SecretID != noSecretID:
			l.add("node %s: its secret_file differs from that of the other nodes, so it cannot decrypt keys; "+
				"copy the file from another node",
				n.ID)
		case n.KeysClosed > 0:
			l.add("node %s: cannot decrypt the keys of %d signed zones; copy the secret_file that encrypted them to every node",
				n.ID, n.KeysClosed)
		}
	}
}

// MemberWarnings returns warnings about the number of voters.
func MemberWarnings(nodes []NodeStatus) (out []string) {
	voters, unreachable := 0, 0
	for _, n := range nodes {
		switch {
		case n.Role == RoleUnreachable, n.Term == 0: // Raft is not running on this node
			unreachable++ // it may be a voter
		case n.Voter:
			voters++
		}
	}
	if unreachable == 0 && voters > 0 && voters%2 == 0 {
		out = append(out,
			fmt.Sprintf("%d voters tolerate no more failures than %d; promote or add a node, or demote one", voters, voters-1))
	}
	return out
}
