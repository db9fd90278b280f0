package node

import (
	"context"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access"
)

const (
	// majorityWait limits the time for which the first key of a cluster waits for the other nodes.
	majorityWait = time.Second
	// memberWait is shorter, so that a silent member does not hide the reports of the others.
	memberWait = 800 * time.Millisecond
)

// secretMajority returns a function for access.SecretCluster.Majority. It reuses a recent result,
// unless that contradicts this node: the files may have been replaced since.
func secretMajority(reported func(context.Context) []string, own func() string) func() string {
	newSampler := func() *monitor.Sampler[string] {
		return &monitor.Sampler[string]{MaxAge: majorityWait, MaxWait: majorityWait, Compute: func() string {
			ctx, cancel := context.WithTimeout(context.Background(), memberWait)
			defer cancel()
			return commonSecret(reported(ctx))
		}}
	}
	recent := newSampler()
	return func() string {
		if id := recent.Get(); id == "" || id == own() {
			return id
		}
		return newSampler().Get()
	}
}

// commonSecret returns the fingerprint of more than half of the members that report a secret, or "".
func commonSecret(ids []string) string {
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == "" || id == access.NoSecret })
	counts := map[string]int{}
	for _, id := range ids {
		counts[id]++
		if counts[id] > len(ids)/2 {
			return id
		}
	}
	return ""
}
