// Package chart prepares a release of the Helm chart for an installation, an upgrade or a rollback.
//
// A template cannot create a secret that stays the same when it is rendered again, and it cannot change
// the members of a cluster. So the chart runs [Preparer.Run] in a Job, before Helm changes any object.
// The Job can create Secrets, but cannot read or replace them.
//
// Each node is a pod of a StatefulSet. Its ordinal is the number at the end of its name, and its claim
// (a PersistentVolumeClaim) is the volume with its data. Kubernetes keeps a claim when the pod is gone.
package chart

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// pollInterval is the pause between two checks of a state that the Job waits for.
	pollInterval = 500 * time.Millisecond
	// leaderTimeout outlasts an election, and the restart of a pod.
	leaderTimeout = time.Minute
	// surplusPodTimeout is the time for a pod to respond before its node is removed without it.
	surplusPodTimeout = 5 * time.Second
	// joinTimeout outlasts the start of a pod, and the time for which the DNS of Kubernetes caches its absence.
	joinTimeout = time.Minute
)

// Release contains the values of the chart that the Job needs.
type Release struct {
	Name      string // of the StatefulSet; it starts the names of all other objects
	Namespace string
	Cluster   string // the name in the certificates
	Replicas  int    // the number of pods that Helm is about to set

	SuppliedSecret string   // the value certificates.nodes; if it is empty, the Secret of the nodes is generated
	KeySecrets     []string // names of the Secrets of generated TSIG keys
	Syncs          bool     // a later Job applies the value sync, and needs the certificate of the operator
	KeepsMembers   bool     // the value allowQuorumLoss: the Job does not connect to the cluster
}

func (r *Release) pod(ordinal int) string { return fmt.Sprintf("%s-%d", r.Name, ordinal) }

// host returns the name at which the other nodes reach a pod.
func (r *Release) host(ordinal int) string {
	return fmt.Sprintf("%s.%s-nodes.%s.svc", r.pod(ordinal), r.Name, r.Namespace)
}

func (r *Release) claim(ordinal int) string { return claimPrefix + r.pod(ordinal) }

// isSurplus reports whether the new number of replicas excludes a pod.
func (r *Release) isSurplus(ordinal int) bool { return ordinal >= r.Replicas }

// claimPrefix comes from the name of the volume in the StatefulSet.
const claimPrefix = "data-"

// ordinalOfPod returns the ordinal in the name of a pod, and whether that pod belongs to the release.
func (r *Release) ordinalOfPod(name string) (int, bool) {
	ordinal, err := strconv.Atoi(strings.TrimPrefix(name, r.Name+"-"))
	return ordinal, err == nil && ordinal >= 0 && name == r.pod(ordinal)
}

// kubectl returns the start of a command for the namespace of the release.
func (r *Release) kubectl() string { return "kubectl -n " + r.Namespace }

// Preparer is the Job that precedes each change of a release.
type Preparer struct {
	Release
	Kubernetes *Kubernetes

	// TLSDir has the certificates from the Secret of the nodes, and the key of the operator. It is empty if
	// that Secret did not exist when the Job started.
	TLSDir string
	// Connect returns a client for the pods at these addresses, once one of them responds.
	Connect func(ctx context.Context, addresses []string) (Cluster, error)
	// Printf reports a completed step in one line.
	Printf func(format string, args ...any)
}

// Run creates the missing Secrets, and gets the members and the claims ready for the new number of
// replicas. It can be repeated after any failure. Each error is one line, since Helm 4 prints the log as a quoted string.
func (p *Preparer) Run(ctx context.Context) error {
	claims, err := p.listClaims(ctx)
	if err != nil {
		return err
	}

	if err := p.provideNodeSecret(ctx, len(claims) > 0); err != nil {
		return err
	}
	if err := p.checkCertificates(); err != nil {
		return err
	}
	if err := p.createKeySecrets(ctx); err != nil {
		return err
	}

	return p.followReplicas(ctx, claims)
}

// followReplicas gets the members and the claims ready for the new number of replicas.
func (p *Preparer) followReplicas(ctx context.Context, claims map[int]object) error {
	set, err := p.Kubernetes.statefulSet(ctx, p.Name)
	if err != nil {
		return err
	}
	running := set.Spec.Replicas
	released := set.Metadata.Annotations.Replicas
	hasSurplusClaims := slices.ContainsFunc(slices.Collect(maps.Keys(claims)), p.isSurplus)

	switch {
	case p.KeepsMembers:
		p.Printf("warning: allowQuorumLoss is set, so the members and their volumes do not follow replicas")
	case running == 0 && released > p.Replicas:
		return fmt.Errorf("lowering replicas removes nodes, which a stopped cluster cannot do; "+
			"first start it with `%s scale statefulset %s --replicas=%d`", p.kubectl(), p.Name, released)
	case running == 0 && released == 0 && hasSurplusClaims:
		p.Printf("warning: there are volumes of more than %d pods; unless their nodes were removed, raise replicas", p.Replicas)
	case running == 0:
	case running > p.Replicas:
		return p.removeMembers(ctx)
	case running < p.Replicas:
		return p.deleteFormerClaims(ctx, running, claims)
	case hasSurplusClaims:
		p.removeMembersWithoutPods(ctx)
	}
	return nil
}

// listClaims returns the claims of the release by their ordinals.
func (p *Preparer) listClaims(ctx context.Context) (map[int]object, error) {
	all, err := p.Kubernetes.list(ctx, claimResource)
	if err != nil {
		return nil, err
	}

	claims := map[int]object{}
	for _, claim := range all {
		pod, isData := strings.CutPrefix(claim.Metadata.Name, claimPrefix)
		if ordinal, isOwn := p.ordinalOfPod(pod); isData && isOwn {
			claims[ordinal] = claim
		}
	}
	return claims, nil
}
