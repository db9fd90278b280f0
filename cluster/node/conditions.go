package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/secondarywatch"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/nameserver/update"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// The *conditions* of a node are the facts from which `eider cluster health` derives problems, such
// as free disk space, expiring certificates and expired zones ([monitor.Conditions]). Collecting
// them reads the disk and most components, any of which may hang. So the collection runs in the
// background, and the status uses its latest result, the *sample*.

// Limits of the time for which expensive results are reused.
const (
	conditionsMaxAge = 10 * time.Second
	problemsMaxAge   = 5 * time.Second
)

// conditionsJob names the collection of the conditions among the jobs.
const conditionsJob = "checking disks, certificate files and zones" // works on each node

// conditionsMaxWait is the time for which the status of the cluster waits for the conditions of a
// node, and conditionsRetry the interval between its requests.
const conditionsMaxWait, conditionsRetry = 2 * time.Second, 100 * time.Millisecond

// problemsMaxWait is the time for which a scrape waits for the problems. It is above the timeout for
// a node that hangs, and below the 10 seconds after which Prometheus gives up by default.
const problemsMaxWait = 5 * time.Second

// problems returns the problems of the cluster, for the metrics.
func (sr *statusReporter) problems() []monitor.Problem {
	return monitor.Problems(sr.admin().Cluster(context.Background()), time.Now())
}

// conditionCollector collects the conditions of this node.
type conditionCollector struct {
	settings    *Settings
	raft        *deferredRaft
	secret      *access.Secret
	access      *access.Cache
	certs       *certificateFiles
	store       *store.Store
	clock       *leases.Clock
	backups     *backupWriter
	follower    *settingsFollower
	validator   *validation.Validator
	adviser     *adviser
	kerberos    *gss.Server
	updates     *update.Server
	notifies    *notify.Sender
	dns         *server.Server
	taps        *dnstapOutput
	delegations *delegationWatch
	transfersIn *secondary.Refresher
	copies      *secondarywatch.Copies
	moves       *secondarywatch.Moves
	catalogs    *catalog.Follower
	signer      *signer.Signer
	expirer     *leases.Expirer
	checks      *poolcheck.Checker

	sampler     monitor.Sampler[monitor.Conditions]
	secondaries secondarywatch.Survey
	descriptors scheduling.Job // records a lack of file descriptors (probeDescriptors)
}

// collect reads the components for the list of problems. It may block on a hung disk.
func (cc *conditionCollector) collect() monitor.Conditions {
	job := cc.settings.Jobs.Add(conditionsJob)
	job.StepIO(0)
	defer job.End()

	cc.probeDescriptors()
	c := monitor.Conditions{
		CertificateErrors: cc.certs.certificateErrors(),
		EmptyPrimaries:    cc.transfersIn.EmptyPrimaries(),
		QueryPanics:       cc.dns.Stats().Panics,
		ExpiredZones:      cc.transfersIn.Stats().Expired,
		LastValidExpires:  cc.validator.Stats().Expires,
	}
	if stats, isEnabled := cc.taps.stats(); isEnabled {
		c.DnstapDisconnected = !stats.Connected
	}

	cc.addDisks(&c)
	cc.addExpiringCredentials(&c)
	cc.addWorkerConditions(&c)

	c.UnmatchableRules = cc.adviser.unmatchableRules()
	c.ProxyRules = cc.adviser.proxyRules()
	cc.addKeyOutcomes(&c)
	cc.addKerberosConditions(&c)
	c.Secret = cc.secret.Check()
	c.StolenKeys, c.StolenKeyLabels = cc.secret.CountStolenKeys()
	if cc.raft.isLeader() {
		c.OverdueLeases = cc.expirer.Stats().Overdue
	}

	// This must follow the counts above: it searches only for problems whose count is not zero.
	cc.nameAffectedZones(&c)
	c.Secondaries = cc.secondaryNotices()
	return c
}

// addExpiringCredentials adds the expiration of the operators' certificates, and the expiring tokens.
func (cc *conditionCollector) addExpiringCredentials(c *monitor.Conditions) {
	if cc.certs.keys != nil {
		c.Operators = map[string]time.Time{}
		c.OperatorsDue = map[string]time.Time{}
		for name, cert := range cc.certs.keys.Operators() {
			if cc.adviser.credentials.IsRevoked(tokens.CertificateOf(name, cert)) {
				continue
			}
			c.Operators[name] = cert.NotAfter
			c.OperatorsDue[name] = pki.RenewalDue(cert.NotBefore, cert.NotAfter)
		}
	}

	if all, err := cc.adviser.credentials.List(); err == nil {
		c.Tokens = monitor.ExpiringTokens(all, cc.clock.Time())
	}
}

// addKeyOutcomes adds the outcomes of the DNS updates of the keys that have an access rule.
func (cc *conditionCollector) addKeyOutcomes(c *monitor.Conditions) {
	view := cc.store.View()
	defer view.Close()
	c.KeyOutcomes = cc.updates.KeyOutcomes(cc.access.At(view).Rules())
}

// addWorkerConditions adds the problems of catalogs, pools and signed zones.
func (cc *conditionCollector) addWorkerConditions(c *monitor.Conditions) {
	catalogs := cc.catalogs.Stats()
	c.BlockedCatalogs = catalogs.Broken + catalogs.Held + catalogs.Clashes + catalogs.Refused

	pools := cc.checks.Stats()
	c.PoolsInLastGroup = pools.Pools["last"] // the pools that answer with the last of several groups
	c.DisputedChecks = pools.Disputed

	signing := cc.signer.Stats()
	c.SignaturesExpire = signing.Overdue
	c.WrongDS = signing.WrongDS
	for reason, wait := range signing.Waits {
		if reason != "caches" { // that wait ends automatically
			c.RolloverWait = max(c.RolloverWait, wait.Seconds())
		}
	}
}

// ignoreLowDiskEnv names the variable with which tests do not depend on the free space of their host.
const ignoreLowDiskEnv = "EIDER_IGNORE_LOW_DISK"

// isDiskLow reports whether a disk needs attention before it is full. Either limit alone would report
// healthy disks: large ones with a small share free, or small ones that are mostly empty.
func isDiskLow(free, total uint64) bool { return free < lowDiskLimit(total) }

func lowDiskLimit(total uint64) uint64 { return min(total/10, 1<<30) }

// minHealthySpace returns the free bytes from which health does not report a disk of total bytes.
func minHealthySpace(total uint64) uint64 {
	if os.Getenv(ignoreLowDiskEnv) != "" {
		return monitor.MinFreeSpace
	}
	return max(monitor.MinFreeSpace, lowDiskLimit(total))
}

// addDisks adds the directories of the store and the log that lack space.
func (cc *conditionCollector) addDisks(c *monitor.Conditions) {
	own := &cc.settings.Node
	for _, dir := range slices.Compact([]string{own.DataDir, own.LogDir(own.DataDir)}) {
		free, total, ok := atomicfile.DiskSpace(dir)
		if !ok {
			continue
		}
		if absolute, err := filepath.Abs(dir); err == nil {
			dir = absolute
		}

		disk := monitor.FullDisk{Dir: dir, Free: free}
		if free < minHealthySpace(total) {
			free += cc.backups.expendableSpace(dir) // keepReserve is about to delete these
		}

		switch {
		case free < monitor.MinFreeSpace:
			c.FullDisks = append(c.FullDisks, disk)
		case isDiskLow(free, total) && os.Getenv(ignoreLowDiskEnv) == "":
			c.LowDisks = append(c.LowDisks, disk)
		}
	}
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

// spareDescriptors is the number of files that a healthy node can open. With a single one, the probe
// would succeed whenever a connection has just been closed.
const spareDescriptors = 4

// current adds the failures of jobs to the sampled conditions, which are empty while their
// collection hangs.
func (cc *conditionCollector) current() monitor.Conditions {
	c, pending := cc.sampler.Sample()
	c.Settings = cc.follower.report()
	cc.addSecondaryWarnings(&c)

	c.FailedJobs = cc.settings.Jobs.Failures()
	c.DescriptorError = cc.descriptors.Failure()

	// pending is the time for which the collection has been running without a result.
	if pending > 0 && c.FailedJobs[conditionsJob] == "" {
		if c.FailedJobs == nil {
			c.FailedJobs = map[string]string{}
		}
		c.Pending = pending < conditionsMaxWait
		c.FailedJobs[conditionsJob] = "it has not finished in time, so other problems of this node may be missing"
	}

	if b := cc.backups.schedule.Load(); b != nil {
		c.BackupError = b.job.Failure()
		c.KeptBackups = b.keptBackups()
	}
	return c
}

// sample probes the descriptors, and keeps the conditions of a follower recent, until ctx ends. A hang or
// a short lack of descriptors is then already known when an operator asks.
func (cc *conditionCollector) sample(ctx context.Context) {
	tick := scheduling.NewTicker(time.Second)
	defer tick.Stop()
	for last := time.Now(); tick.Wait(ctx); {
		cc.probeDescriptors()
		if c := cc.raft.get(); c == nil || c.IsLeader() {
			continue
		}
		if time.Since(last) >= conditionsMaxAge/2 {
			last = time.Now()
			cc.sampler.Get() // only to renew the sample
		}
	}
}

// probeDescriptors records whether the process or its host has run out of file descriptors. Other
// nodes do not notice that, since their connections stay open.
func (cc *conditionCollector) probeDescriptors() {
	for range spareDescriptors {
		f, err := os.Open(os.DevNull)
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
			cc.descriptors.RecordIncident(errors.Unwrap(err))
		}
		if err != nil {
			return
		}
		defer f.Close() // all must be open at the same time
	}
}
