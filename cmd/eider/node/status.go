package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
)

// statusReporter describes the node and the cluster for the status, the API and the metrics. It also answers
// before Raft has started.
type statusReporter struct {
	statusSources
	conditions *conditionCollector

	mnames monitor.MNAMEChecker
}

// status returns the local status of this node.
func (sr *statusReporter) status() monitor.NodeStatus {
	st := monitor.NodeStatus{Role: "starting", Staleness: -1, RaftAddr: sr.settings.Node.RaftLoc}
	if c := sr.proposer.get(); c != nil {
		st = monitor.StatusOf(c.Status())
		st.Rekey = c.Rekey()
	}
	st.Clock = time.Now()
	st.Witness = sr.settings.Node.Witness
	st.OperatorAddr = sr.settings.Node.OperatorLoc
	choice := sr.secret.Choice()
	st.SecretID, st.SecretFiles, st.PreviousSecrets = sr.secret.Fingerprint(), sr.secret.FileIDs(), choice.Previous
	st.NewSecrets = slices.DeleteFunc(slices.Clone(st.SecretFiles), func(id string) bool {
		return id == st.SecretID || choice.HasReplaced(id)
	})
	st.ID, st.Labels = sr.settings.Node.ID, sr.activeConfig().node.Labels
	durable := sr.store.Durable()
	st.Applied, st.Checkpointed = sr.store.Applied(), durable.Applied()
	if !sr.proposer.isServing() {
		st.Applied = 0
		st.Checkpointed = 0
	}
	if since := sr.answeringSince.Load(); since != nil {
		st.AnsweringSince, st.DynDNS = *since, sr.certs.certifiedURL(sr.settings.Node.DynDNSLoc)
		st.QueryAddrs = addressTexts(sr.servers.dns.Addrs())
		st.TLSAddrs = addressTexts(sr.servers.dns.TLSAddrs())
		st.QUICAddrs = addressTexts(sr.servers.dns.QUICAddrs())
		st.HTTPSAddrs = addressTexts(sr.servers.dns.HTTPSAddrs())
		for _, x := range sr.servers.dns.Stats().XDP {
			st.XDP = append(st.XDP, fmt.Sprintf("%s (%s, %s, queues: %d)", x.Interface, x.Driver, x.Mode, x.Queues))
		}
	}
	sr.directory.Fill(&st)
	if sr.workers.signer != nil {
		st.KeysClosed = sr.workers.signer.UndecryptableZones()
		st.ZoneFaults = append(sr.workers.signer.Findings(), sr.proposer.validator.Findings()...)
		st.ClusterClock, _ = sr.workers.signer.Time()
	}
	if sr.workers.reverse != nil {
		failures := sr.workers.reverse.Stats().Failures
		st.ReverseErrors = failures[:min(len(failures), maxReverseErrors)]
		st.ReverseFailed = len(failures)
	}
	if sr.workers.alerts != nil {
		st.Alerts = sr.workers.alerts.Status()
	}
	st.LastBackup = sr.backups.lastBackup()
	st.Stale = sr.servers.stale != nil && sr.servers.stale.exceeded.Load()
	st.ListenerErrors = sr.names.Problems(st.Leader == "") // in a working cluster, loopback is intended
	st.ConfigDiffers = sr.reloader.configWatch.text()
	if sr.certs.keys != nil {
		st.CertificateExpires, st.CAExpires = sr.certs.keys.Expiry()
		st.CertificateDue, st.CADue = sr.certs.keys.RenewalDue()
		st.TrustedCAs, st.TrustsOldCA = sr.certs.keys.CACount(), sr.certs.keys.TrustsOldCA()
	}
	if sr.servers.https != nil {
		st.HTTPS = sr.servers.https.Status()
	}
	if sr.certs.httpCert != nil {
		st.HTTPCertExpires, st.HTTPCertDue = sr.certs.httpCert.Expiry(), sr.certs.httpCert.RenewalDue()
	}
	if sr.certs.queryCert != nil {
		st.QueryCertExpires, st.QueryCertDue = sr.certs.queryCert.Expiry(), sr.certs.queryCert.RenewalDue()
	}
	if d, hangs := sr.audit.Hanging(); hangs {
		st.Troubles = append(st.Troubles,
			fmt.Sprintf("a write to audit_file has been blocked for %v; until it completes, changes through this node time out",
				d.Round(time.Second)))
	}
	if fsm := sr.fsm.Load(); fsm != nil {
		f := fsm.Stats()
		if f.Halted != "" {
			st.Error = f.Halted
		} else if f.FoldError != "" {
			st.Troubles = append(st.Troubles,
				storeFile+" cannot be written: "+f.FoldError+"; changes are only stored in memory and in the log")
		}
		st.ApplyPanics = f.Panics
	}
	return st
}

// encodeStatus returns the status for other nodes.
func (sr *statusReporter) encodeStatus() []byte {
	st := sr.servers.admin.Status()
	st.Conditions = sr.conditions.current()
	b, err := json.Marshal(st)
	if err != nil {
		return nil // cannot happen: all fields can be encoded
	}
	return b
}

// members returns the status of all nodes of the cluster, without what nodes finds in the zones.
func (sr *statusReporter) members(ctx context.Context) []monitor.NodeStatus {
	c := sr.proposer.get()
	if c == nil {
		return []monitor.NodeStatus{sr.servers.admin.Status()}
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

// nodes returns the status of all nodes of the cluster, with the MNAMEs that do not lead to them.
func (sr *statusReporter) nodes(ctx context.Context) []monitor.NodeStatus {
	nodes := sr.members(ctx)
	if sr.proposer.get() == nil {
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
	s := sr.servers.dns.Stats()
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
func (sr *statusReporter) writeLatencies() cluster.Latencies {
	if c := sr.proposer.get(); c != nil {
		return c.Latencies()
	}
	return cluster.Latencies{}
}

// readiness returns an error if this node should not receive queries: it has not started, has no
// data, or is known to have outdated data. It ignores the quorum and the state of the disk:
// otherwise a single cause could take all nodes out of service. but contains warnings.
func (sr *statusReporter) readiness() (but []string, err error) {
	switch {
	case sr.answeringSince.Load() == nil:
		return nil, errors.New("not answering queries yet")
	case sr.store.Applied() == 0:
		return nil, errors.New("no data yet: this node has not received anything from the cluster")
	case !sr.proposer.isServing():
		return nil, errors.New("no complete data yet: this node is catching up")
	}
	st := sr.status()
	stale := sr.activeConfig().node.Stale
	since := time.Duration(st.Staleness * float64(time.Second))
	refuses := stale.Answer == config.StaleServfail && stale.Limit > 0 && since >= stale.Limit // otherwise it still answers for some zones
	since = since.Round(time.Second)
	switch {
	case st.LeftBehind > 0, st.IsReplaced:
		return nil, errors.New(st.Error)
	case st.Stale && refuses:
		return nil, fmt.Errorf("stale: not known to be up to date for %v, which exceeds stale_limit; queries return SERVFAIL", since)
	case st.Stale:
		but = append(but, fmt.Sprintf("stale: not known to be up to date for %v, which exceeds stale_limit", since))
	}
	if st.Witness {
		but = append(but, "this node is a witness and answers no queries")
	}
	if st.Diverged > 0 {
		but = append(but, fmt.Sprintf("diverged: its content differs from that of other nodes, first detected at index %d", st.Diverged))
	}
	if st.Error != "" {
		but = append(but, st.Error)
	}
	for _, f := range st.ZoneFaults {
		but = append(but, f.Text)
	}
	return append(but, st.Troubles...), nil
}
