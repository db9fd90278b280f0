package node

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store/newfile"
)

// Limits of the time for which expensive results are reused.
const (
	conditionsMaxAge = 10 * time.Second
	problemsMaxAge   = 5 * time.Second
)

// conditionsJob names the collection of the conditions among the jobs.
const conditionsJob = "checking disks, certificate files and zones"

// conditionsMaxWait is the time for which the status of the cluster waits for the conditions of a
// node, and conditionsRetry the interval between its requests.
const conditionsMaxWait, conditionsRetry = 2 * time.Second, 100 * time.Millisecond

// problemsMaxWait is the time for which a scrape waits for the problems. It is above the timeout for
// a node that hangs, and below the 10 seconds after which Prometheus gives up by default.
const problemsMaxWait = 5 * time.Second

// problems returns the problems of the cluster, for the metrics.
func (sr *statusReporter) problems() []monitor.Problem {
	return monitor.Problems(sr.servers.admin.Cluster(context.Background()), time.Now())
}

// conditionCollector gathers the facts from which problems are derived. The status reads a sample of them, so
// that a component that hangs does not block it.
type conditionCollector struct {
	statusSources
	taps    *dnstapOutput
	adviser *adviser

	sampler     monitor.Sampler[monitor.Conditions]
	descriptors scheduling.Job // see probeDescriptors
}

// collect reads the components for the list of problems. It may block on a hung disk.
func (cc *conditionCollector) collect() monitor.Conditions {
	job := cc.settings.Jobs.Add(conditionsJob)
	job.StepIO(0)
	defer job.End()
	cc.probeDescriptors()
	c := monitor.Conditions{
		FullDisks: cc.fullDisks(), CertificateErrors: cc.certs.certificateErrors(), EmptyPrimaries: cc.workers.transfersIn.EmptyPrimaries(),
		QueryPanics: cc.servers.dns.Stats().Panics, ExpiredZones: cc.workers.transfersIn.Stats().Expired,
		LastValidExpires: cc.proposer.validator.Stats().Expires,
	}
	if stats, isEnabled := cc.taps.stats(); isEnabled {
		c.DnstapDisconnected = !stats.Connected
	}
	if cc.certs.keys != nil {
		c.Operators, c.OperatorsDue = map[string]time.Time{}, map[string]time.Time{}
		for name, cert := range cc.certs.keys.Operators() {
			if !cc.adviser.credentials.IsRevoked(tokens.CertificateOf(name, cert)) {
				c.Operators[name], c.OperatorsDue[name] = cert.NotAfter, pki.RenewalDue(cert.NotBefore, cert.NotAfter)
			}
		}
	}
	if all, err := cc.adviser.credentials.List(); err == nil {
		c.Tokens = monitor.ExpiringTokens(all, cc.clock.Time())
	}
	catalogs, pools, signing := cc.workers.catalogs.Stats(), cc.workers.checks.Stats(), cc.workers.signer.Stats()
	c.BlockedCatalogs = catalogs.Broken + catalogs.Held + catalogs.Clashes
	c.PoolsInLastGroup, c.DisputedChecks = pools.Pools["last"], pools.Disputed
	c.SignaturesExpire, c.WrongDS = signing.Overdue, signing.WrongDS
	for reason, wait := range signing.Waits {
		if reason != "caches" { // that wait ends automatically
			c.RolloverWait = max(c.RolloverWait, wait.Seconds())
		}
	}
	c.UnmatchableRules, c.MoreUnmatchableRules = cc.adviser.unmatchableRules()
	cc.addKerberosConditions(&c)
	c.Secret = cc.secret.Check()
	if cc.isLeader() {
		c.OverdueLeases = cc.workers.expirer.Stats().Overdue
	}
	cc.nameAffectedZones(&c)
	return c
}

// fullDisks returns the directories of the store and the log that lack space.
func (cc *conditionCollector) fullDisks() (full []monitor.FullDisk) {
	own := &cc.settings.Node
	for _, dir := range slices.Compact([]string{own.DataDir, own.LogDir(own.DataDir)}) {
		free, ok := newfile.FreeSpace(dir)
		if !ok || free >= monitor.MinFreeSpace {
			continue
		}
		if absolute, err := filepath.Abs(dir); err == nil {
			dir = absolute
		}
		full = append(full, monitor.FullDisk{Dir: dir, Free: free})
	}
	return full
}

// certificateErrors returns the reasons why certificate files are not in use.
func (c *certificateFiles) certificateErrors() []string {
	var texts []string
	if c.keys != nil {
		texts = append(texts, c.keys.LoadError())
	}
	if c.httpCert != nil {
		texts = append(texts, c.httpCert.LoadError())
	}
	if c.queryCert != nil {
		texts = append(texts, c.queryCert.LoadError())
	}
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}
