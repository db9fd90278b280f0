package chart

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/util/sleep"
)

// deleteFormerClaims deletes the claims that new pods would inherit from removed nodes, since such data can
// never join again. running is the current number of replicas. If one claim is in doubt, it deletes none.
func (p *Preparer) deleteFormerClaims(ctx context.Context, running int, claims map[int]object) error {
	inherited := slices.DeleteFunc(slices.Sorted(maps.Keys(claims)), func(ordinal int) bool {
		return ordinal < running || p.isSurplus(ordinal)
	})
	if len(inherited) == 0 {
		return nil
	}

	former, err := p.selectRemovedNodes(ctx, running, inherited)
	if err != nil {
		return err
	}
	if err := p.awaitUnused(ctx, former); err != nil {
		return err
	}

	for _, ordinal := range former {
		if err := p.Kubernetes.deleteClaim(ctx, claims[ordinal]); err != nil {
			return err
		}
	}
	return p.awaitDeletion(ctx, former)
}

// selectRemovedNodes returns those of the ordinals whose nodes the cluster has removed. It fails unless all
// others are members, whose pods simply continue with their data.
//
// Absence from the members proves nothing: after a recovery, such a claim may have the only copy of some changes.
func (p *Preparer) selectRemovedNodes(ctx context.Context, running int, ordinals []int) (removed []int, err error) {
	cluster, err := p.connect(ctx, running, "deleting the volumes of removed nodes")
	if err != nil {
		return nil, p.keptClaimsError(ordinals, err)
	}
	defer cluster.Close()

	members, err := currentMembers(ctx, cluster)
	if err != nil {
		return nil, p.keptClaimsError(ordinals, err)
	}
	status, err := cluster.Status(ctx)
	if err != nil {
		return nil, p.keptClaimsError(ordinals, err)
	}

	var doubtful []int
	for _, ordinal := range ordinals {
		id := p.pod(ordinal)
		i := slices.IndexFunc(members, func(m clusterinfo.Member) bool { return m.ID == id })

		// Only a removal enters the host. The IP addresses in Left also include nodes that a recovery has dropped.
		hasLeft := status.Left[p.host(ordinal)] == id
		switch {
		case i < 0 && hasLeft:
			removed = append(removed, ordinal)
		case i < 0 || !members[i].In:
			doubtful = append(doubtful, ordinal)
		}
	}

	if len(doubtful) > 0 {
		return nil, p.keptClaimsError(doubtful, errNotRemoved)
	}
	return removed, nil
}

var errNotRemoved = errors.New("the cluster does not confirm that their nodes were removed")

// keptClaimsError returns the error for claims that the Job does not dare to delete.
func (r *Release) keptClaimsError(ordinals []int, cause error) error {
	var names []string
	for _, ordinal := range ordinals {
		names = append(names, r.claim(ordinal))
	}

	return fmt.Errorf("new pods would get the old volumes %s, and nothing was deleted: %w; "+
		"if the cluster needs their data, first start their pods with `%s scale statefulset %s --replicas=%d`; "+
		"if it has all its data, first delete them with `%[3]s delete pvc %[6]s`",
		strings.Join(names, ", "), cause, r.kubectl(), r.Name, r.Replicas, strings.Join(names, " "))
}

// awaitUnused waits for the pods that still use some claims, if these pods are terminating. Any other pod is an error.
func (p *Preparer) awaitUnused(ctx context.Context, ordinals []int) error {
	for {
		pods, err := p.Kubernetes.list(ctx, podResource)
		if err != nil {
			return err
		}

		i := slices.IndexFunc(pods, func(pod object) bool {
			return slices.ContainsFunc(ordinals, func(ordinal int) bool { return pod.usesClaim(p.claim(ordinal)) })
		})
		if i < 0 {
			return nil
		}

		// The controller may not have noticed yet that a pod of the StatefulSet is surplus.
		user := pods[i].Metadata
		_, isNode := p.ordinalOfPod(user.Name)
		isAboutToEnd := isNode || user.DeletionTimestamp != ""
		if !isAboutToEnd || !sleep.For(ctx, pollInterval) {
			return p.keptClaimsError(ordinals, fmt.Errorf("the pod %s uses one of them", user.Name))
		}
	}
}

// awaitDeletion waits until some claims are gone. A pod cannot start with a claim that is being deleted.
func (p *Preparer) awaitDeletion(ctx context.Context, ordinals []int) error {
	for len(ordinals) > 0 {
		claims, err := p.listClaims(ctx)
		if err != nil {
			return err
		}

		name := p.claim(ordinals[0])
		if _, remains := claims[ordinals[0]]; !remains {
			p.Printf("deleted the volume %s of a removed node", name)
			ordinals = ordinals[1:]
		} else if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("the deletion of the volume %s has not finished; see `%s describe pvc %[1]s`, and try again",
				name, p.kubectl())
		}
	}
	return nil
}
