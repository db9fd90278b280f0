package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/node/internal/failover"
	"github.com/eider-dns/eider/cluster/node/internal/hostnames"
	"github.com/eider-dns/eider/cluster/node/internal/https"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
)

// statusReporter describes the node and the cluster for the status, the API and the metrics. It also answers
// before Raft has started.
type statusReporter struct {
	settings       *Settings
	raft           *deferredRaft
	names          *hostnames.Resolver
	secret         *access.Secret
	certs          *certificateFiles
	audit          *audit.Log
	store          *store.Store
	directory      *monitor.Directory
	backups        *backupWriter
	memory         *memoryMeter
	configWatch    *configWatch
	validator      *validation.Validator
	https          *https.Service
	notifies       *notify.Sender
	dns            *server.Server
	stale          *stalenessMonitor
	signer         *signer.Signer
	checks         *poolcheck.Checker
	alerts         *alerts.Service
	reverse        *reverse.Maintainer
	nameKeeper     *failover.NameKeeper
	conditions     *conditionCollector
	activeConfig   func() *activeConfig
	adminView      func() store.Reader
	currentAccess  func() *access.Snapshot
	answeringSince func() *time.Time
	admin          func() *admin.Server // it completes the status, and is constructed later

	mnames monitor.MNAMEChecker
}

// status returns the local status of this node. Its lists are complete.
func (sr *statusReporter) status() monitor.NodeStatus {
	st := monitor.NodeStatus{Role: "starting", Staleness: -1, RaftAddr: sr.settings.Node.RaftLoc} // -1: never up to date
	if c := sr.raft.get(); c != nil {
		st = monitor.StatusOf(c.Status())
		st.Rekey = c.Rekey()
	}

	st.Clock = time.Now()
	st.ID = sr.settings.Node.ID
	st.Witness = sr.settings.Node.Witness
	st.OperatorAddr = sr.settings.Node.OperatorLoc
	st.Labels = sr.activeConfig().node.Labels

	sr.addSecrets(&st)
	sr.addIndexes(&st)
	sr.addListeners(&st)
	sr.directory.Fill(&st)
	sr.addWorkers(&st)

	st.Memory = sr.memory.status()
	st.LastBackup = sr.backups.lastBackup()
	st.Stale = sr.stale.exceeded.Load()
	st.IsSilent = sr.stale.isSilent() && !sr.settings.Node.ServesNoDNS()
	st.ListenerErrors = sr.names.Problems(st.Leader == "") // in a working cluster, loopback is intended
	st.ConfigDiffers = sr.configWatch.text()

	sr.addCertificates(&st)
	sr.addStorageProblems(&st)
	return st
}

// addSecrets adds the fingerprints of the cluster secrets.
func (sr *statusReporter) addSecrets(st *monitor.NodeStatus) {
	choice := sr.secret.Choice()
	st.SecretID = sr.secret.Fingerprint()
	st.SecretFiles = sr.secret.FileIDs()
	st.PreviousSecrets = choice.Previous
	st.NewSecrets = slices.DeleteFunc(slices.Clone(st.SecretFiles), func(id string) bool {
		return id == st.SecretID || choice.HasReplaced(id)
	})
}

// addIndexes adds the indexes of the store. They are 0 while it is withheld.
func (sr *statusReporter) addIndexes(st *monitor.NodeStatus) {
	durable := sr.store.Durable()
	st.Applied = sr.store.Applied()
	st.Checkpointed = durable.Applied()
	if !sr.raft.isServing() {
		st.Applied = 0
		st.Checkpointed = 0
	}
}

// addListeners adds the addresses at which this node answers, once it does.
func (sr *statusReporter) addListeners(st *monitor.NodeStatus) {
	since := sr.answeringSince()
	if since == nil {
		return
	}

	st.AnsweringSince = *since
	st.DynDNS = sr.certs.certifiedURL(sr.settings.Node.DynDNSLoc)

	dns := sr.dns
	st.QueryAddrs = addressTexts(dns.Addrs())
	st.TLSAddrs = addressTexts(dns.TLSAddrs())
	st.QUICAddrs = addressTexts(dns.QUICAddrs())
	st.HTTPSAddrs = addressTexts(dns.HTTPSAddrs())
	for _, x := range dns.Stats().XDP {
		st.XDP = append(st.XDP, fmt.Sprintf("%s (%s, %s, queues: %d)", x.Interface, x.Driver, x.Mode, x.Queues))
	}
}

// addWorkers adds the findings of the signer, and the state of PTR records and alerts.
func (sr *statusReporter) addWorkers(st *monitor.NodeStatus) {
	st.KeysClosed = sr.signer.UndecryptableZones()
	st.ZoneFaults = append(sr.signer.AllFindings(), sr.validator.AllFindings()...)
	st.ClusterClock, _ = sr.signer.Time()

	st.ReverseErrors = sr.reverse.Stats().Failures
	st.ReverseFailed = len(st.ReverseErrors)

	st.Alerts = sr.alerts.Status()

	if name := sr.nameKeeper.FrozenName(); name != "" {
		st.FrozenName = name.String()
	}
}

// addCertificates adds the state of all certificates of this node.
func (sr *statusReporter) addCertificates(st *monitor.NodeStatus) {
	if keys := sr.certs.keys; keys != nil {
		st.CertificateExpires, st.CAExpires = keys.Expiry()
		st.CertificateDue, st.CADue = keys.RenewalDue()
		st.TrustedCAs = keys.CACount()
		st.TrustsOldCA = keys.TrustsOldCA()
	}

	st.HTTPS = sr.https.Status()

	if cert := sr.certs.httpCert; cert != nil {
		st.HTTPCertExpires = cert.Expiry()
		st.HTTPCertDue = cert.RenewalDue()
	}
	if cert := sr.certs.queryCert; cert != nil {
		st.QueryCertExpires = cert.Expiry()
		st.QueryCertDue = cert.RenewalDue()
	}
}

// addStorageProblems adds the problems of the audit log and the state machine.
func (sr *statusReporter) addStorageProblems(st *monitor.NodeStatus) {
	if d, hangs := sr.audit.Hanging(); hangs {
		st.DiskErrors = append(st.DiskErrors,
			fmt.Sprintf("a write to audit_file has been blocked for %v; until it completes, changes through this node time out",
				d.Round(time.Second)))
	}

	fsm := sr.raft.fsm.Load()
	if fsm == nil {
		return
	}

	stats := fsm.Stats()
	if stats.Halted != "" {
		st.Error = stats.Halted
	} else if stats.CheckpointError != "" {
		st.DiskErrors = append(st.DiskErrors,
			storeFile+" cannot be written: "+stats.CheckpointError+"; changes are only stored in memory and in the log")
	}
	st.ApplyPanics = stats.Panics
}

// encodeStatus returns the status for other nodes.
func (sr *statusReporter) encodeStatus() []byte {
	st := sr.admin().Status()
	st.Conditions = sr.conditions.current()
	b, err := json.Marshal(monitor.Shorten(st))
	if err != nil {
		return nil // cannot happen: all fields can be encoded
	}
	return b
}

// members returns the status of all nodes of the cluster. Unlike [statusReporter.nodes], it does
// not check the MNAMEs of the zones.
func (sr *statusReporter) members(ctx context.Context) []monitor.NodeStatus {
	c := sr.raft.get()
	if c == nil {
		return []monitor.NodeStatus{sr.admin().Status()}
	}

	nodes := monitor.NodesOf(c.ClusterStatus(ctx))
	isPending := func(n monitor.NodeStatus) bool { return n.Conditions.Pending }
	for end := time.Now().Add(conditionsMaxWait); slices.ContainsFunc(nodes, isPending) && time.Now().Before(end); {
		time.Sleep(conditionsRetry)
		next := monitor.NodesOf(c.ClusterStatus(ctx))
		if ctx.Err() != nil { // nodes would seem unreachable
			break
		}
		nodes = next
	}

	sr.directory.Complete(nodes)
	return nodes
}

// nodes returns the status of all nodes of the cluster. It adds the zones whose MNAME does not lead
// to a node to the status of this one.
func (sr *statusReporter) nodes(ctx context.Context) []monitor.NodeStatus {
	nodes := sr.members(ctx)
	if sr.raft.get() == nil {
		return nodes
	}

	if view := sr.adminView(); view != nil {
		defer view.Close()
		for i := range nodes {
			if own := &nodes[i]; own.ID == sr.settings.Node.ID {
				own.OutdatedMNAMEs = sr.mnames.Check(view, nodes, own.Left, sr.currentAccess().NeedsMNAME)
				own.MoreOutdatedMNAMEs = sr.mnames.Omitted()
			}
		}
	}
	return nodes
}

// queryStats returns the numbers of responses by response code, and their latency.
func (sr *statusReporter) queryStats() monitor.Traffic {
	s := sr.dns.Stats()
	out := monitor.Traffic{Rcodes: map[string]uint64{}, Latency: s.Latency[:], Dropped: s.KernelDropped}
	for _, r := range s.Replies {
		out.Rcodes[r.Rcode] += r.Count
	}
	return out
}

func addressTexts[A fmt.Stringer](addresses []A) (texts []string) {
	for _, a := range addresses {
		texts = append(texts, a.String())
	}
	return texts
}

// writeLatencies returns the durations of syncs and commits. They are zero until the cluster is open.
func (sr *statusReporter) writeLatencies() consensus.Latencies {
	if c := sr.raft.get(); c != nil {
		return c.Latencies()
	}
	return consensus.Latencies{}
}

// readinessForBalancers is readiness for /ready. A load balancer has other nodes, so it can also wait until
// this one has the changes from before its start.
func (sr *statusReporter) readinessForBalancers() (warnings []string, err error) {
	warnings, err = sr.readiness()
	if err == nil && !sr.stale.hasEarlierCommits.Load() {
		return nil, errors.New("catching up: this node may lack changes from before its start")
	}
	return warnings, err
}

// readiness returns an error if this node should not receive queries: it has not started, has no
// data, or is known to have outdated data. It ignores the quorum and the state of the disk:
// otherwise a single cause could take all nodes out of service. A ready node may have warnings.
func (sr *statusReporter) readiness() (warnings []string, err error) {
	switch {
	case sr.answeringSince() == nil:
		return nil, errors.New("not answering queries yet")
	case sr.store.Applied() == 0:
		return nil, errors.New("no data yet: this node has not received anything from the cluster")
	case !sr.raft.isServing():
		return nil, errors.New("no complete data yet: this node is catching up")
	}

	st := monitor.Shorten(sr.status())
	since := time.Duration(st.Staleness * float64(time.Second)).Round(time.Second)

	switch {
	case st.LeftBehind > 0, st.IsReplaced:
		return nil, errors.New(st.Error)
	case sr.stale.outdated.Load():
		return nil, errors.New("outdated: this node lacks the data that other nodes serve; queries return SERVFAIL")
	case sr.stale.refuses.Load(): // the EXPIRE field of a zone does not keep the node from answering for the others
		return nil, fmt.Errorf("stale: not known to be up to date for %v, which exceeds stale_limit; queries return SERVFAIL", since)
	case st.Stale:
		warnings = append(warnings, fmt.Sprintf("stale: not known to be up to date for %v, which exceeds stale_limit", since))
	}

	if st.Witness {
		warnings = append(warnings, "this node is a witness and answers no queries")
	}
	if st.Diverged > 0 {
		warnings = append(warnings,
			fmt.Sprintf("diverged: its content differs from that of other nodes, first detected at index %d", st.Diverged))
	}
	if st.Error != "" {
		warnings = append(warnings, st.Error)
	}
	for _, f := range st.ZoneFaults {
		warnings = append(warnings, f.Text)
	}
	return append(warnings, st.DiskErrors...), nil
}
