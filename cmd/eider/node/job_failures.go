package node

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/scheduling"
)

// spareDescriptors is the number of files that a healthy node can open. With a single one, the probe
// would succeed whenever a connection has just been closed.
const spareDescriptors = 4

// current adds the failures of jobs to the sampled conditions, which are empty while their
// collection hangs.
func (cc *conditionCollector) current() monitor.Conditions {
	c, pending := cc.sampler.Sample()
	c.Settings = cc.reloader.follower.report()
	c.FailedJobs, c.DescriptorError = cc.settings.Jobs.Failures(), cc.descriptors.Failure()
	if pending > 0 && c.FailedJobs[conditionsJob] == "" {
		if c.FailedJobs == nil {
			c.FailedJobs = map[string]string{}
		}
		c.Pending = pending < conditionsMaxWait
		c.FailedJobs[conditionsJob] = "it has not finished in time, so other problems of this node may be missing"
	}
	if b := cc.backups.schedule.Load(); b != nil {
		c.BackupError = b.job.Failure()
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
		if c := cc.proposer.get(); c == nil || c.IsLeader() {
			continue
		}
		if time.Since(last) >= conditionsMaxAge/2 {
			last = time.Now()
			cc.sampler.Get()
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
		defer f.Close()
	}
}
