package chart

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/store/util/sleep"
)

// operatorPort is the port of operator_loc in each pod.
const operatorPort = "8053"

// Cluster is the part of [client.Client] that the Job needs.
type Cluster interface {
	Wait(ctx context.Context, f client.WaitFor) (client.ClusterStatus, error)
	Status(ctx context.Context) (client.NodeStatus, error)
	Members(ctx context.Context) (client.Members, error)
	ChangeMembers(ctx context.Context, op client.MemberOp) (client.MemberResult, error)
	Leave(ctx context.Context) (client.MemberResult, error)
	Close()
}

// connect returns a client for the pods below an ordinal. purpose is what needs it.
func (p *Preparer) connect(ctx context.Context, pods int, purpose string) (Cluster, error) {
	if err := p.checkOperator(purpose); err != nil {
		return nil, err
	}

	var addresses []string
	for ordinal := range pods {
		addresses = append(addresses, p.operatorAddress(ordinal))
	}
	return p.Connect(ctx, addresses)
}

func (r *Release) operatorAddress(ordinal int) string {
	return net.JoinHostPort(r.host(ordinal), operatorPort)
}

// currentMembers returns the members as a leader with a quorum has them.
func currentMembers(ctx context.Context, cluster Cluster) ([]clusterinfo.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	if _, err := cluster.Wait(ctx, client.WaitFor{Leader: true}); err != nil {
		return nil, fmt.Errorf("the cluster has no leader: %w", err)
	}

	members, err := cluster.Members(ctx)
	return members.Nodes, err
}

// removeMembers removes the nodes whose pods Helm is about to delete. Otherwise they would count as failed
// voters, and could cost the quorum. Their claims stay.
func (p *Preparer) removeMembers(ctx context.Context) error {
	cluster, err := p.connect(ctx, p.Replicas, "lowering replicas")
	if err != nil {
		return err
	}
	defer cluster.Close()

	if err := p.awaitStartingPods(ctx, cluster); err != nil {
		return err
	}

	for {
		members, err := currentMembers(ctx, cluster)
		if err != nil {
			return fmt.Errorf("cannot remove the nodes beyond %d replicas: %w; repair the pods, and try again", p.Replicas, err)
		}
		ordinal, found := p.highestSurplusMember(members)
		if !found {
			return nil
		}

		if err := p.removeMember(ctx, cluster, ordinal); err != nil {
			return fmt.Errorf("the cluster refuses to remove node %s: %w; repair the pods, and try again", p.pod(ordinal), err)
		}
		p.Printf("removed node %s from the cluster; its volume stays", p.pod(ordinal))
	}
}

// removeMember lets a node leave, or else removes it. A node that leaves stops at once. One that is removed needs
// some seconds to notice that, in which the Service still sends it queries, and it denies new names.
func (p *Preparer) removeMember(ctx context.Context, cluster Cluster, ordinal int) error {
	if p.askToLeave(ctx, ordinal) {
		return nil
	}

	id := p.pod(ordinal)
	_, refusal := cluster.ChangeMembers(ctx, client.MemberOp{Kind: clusterinfo.MemberRemove, ID: id})
	if refusal == nil {
		return nil
	}

	// A removal can succeed although it reports an error, as when it ends the term of the leader.
	if members, err := currentMembers(ctx, cluster); err == nil && !hasJoined(members, id) {
		return nil
	}
	return refusal
}

// askToLeave reports whether the node of a pod has left the cluster on request.
func (p *Preparer) askToLeave(ctx context.Context, ordinal int) bool {
	limited, cancel := context.WithTimeout(ctx, surplusPodTimeout)
	defer cancel()
	node, err := p.Connect(limited, []string{p.operatorAddress(ordinal)})
	if err != nil {
		return false
	}
	defer node.Close()

	// The name may still lead to a former address of the pod, which another node has now.
	if status, err := node.Status(limited); err != nil || status.ID != p.pod(ordinal) {
		return false
	}

	leaving, cancelLeaving := context.WithTimeout(ctx, leaderTimeout)
	defer cancelLeaving()
	_, err = node.Leave(leaving)
	return err == nil
}

func hasJoined(members []clusterinfo.Member, id string) bool {
	return slices.ContainsFunc(members, func(m clusterinfo.Member) bool { return m.In && m.ID == id })
}

// removeMembersWithoutPods removes the nodes that `kubectl scale` has left behind, or that have joined just
// before the deletion of their pods. It only warns of a failure, since the upgrade may be a repair.
func (p *Preparer) removeMembersWithoutPods(ctx context.Context) {
	if err := p.removeMembers(ctx); err != nil {
		p.Printf("warning: nodes without a pod may still be members: %v", err)
	}
}

// awaitStartingPods gives the surplus pods that are starting some time to join, as when a rollback follows a
// scale-up at once. If they joined after the removal of the others, they would remain members.
func (p *Preparer) awaitStartingPods(ctx context.Context, cluster Cluster) error {
	for deadline := time.Now().Add(joinTimeout); time.Now().Before(deadline); {
		pods, err := p.Kubernetes.list(ctx, podResource)
		if err != nil {
			return err
		}
		members, err := cluster.Members(ctx)
		if err != nil {
			return err
		}

		isStarting := func(pod object) bool {
			ordinal, isOwn := p.ordinalOfPod(pod.Metadata.Name)
			mayRun := pod.Spec.Host != "" && pod.Metadata.DeletionTimestamp == ""
			isSurplus := isOwn && p.isSurplus(ordinal)
			return isSurplus && mayRun && !hasJoined(members.Nodes, pod.Metadata.Name)
		}
		if !slices.ContainsFunc(pods, isStarting) || !sleep.For(ctx, pollInterval) {
			break
		}
	}
	return nil
}

// highestSurplusMember returns the highest ordinal of a member that the new number of replicas excludes.
// It skips the nodes that a recovery has dropped, whose entries protect their claims.
func (r *Release) highestSurplusMember(members []clusterinfo.Member) (highest int, found bool) {
	var surplus []int
	for _, member := range members {
		if ordinal, isPod := r.ordinalOfPod(member.ID); isPod && member.In && r.isSurplus(ordinal) {
			surplus = append(surplus, ordinal)
		}
	}

	if len(surplus) == 0 {
		return 0, false
	}
	return slices.Max(surplus), true
}
