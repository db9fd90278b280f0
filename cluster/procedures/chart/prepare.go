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
	"strconv"
	"strings"
	"time"
)

const (
	// pollInterval is the pause between two looks at a state that the Job waits for.
	pollInterval = 500 * time.Millisecond
	// leaderTimeout outlasts an election, and the restart of a pod.
	leaderTimeout = time.Minute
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

	running, err := p.Kubernetes.replicas(ctx, p.Name)
	switch {
	case err != nil:
		return err
	case running == 0 || running == p.Replicas:
		return nil
	case p.KeepsMembers:
		p.Printf("warning: allowQuorumLoss is set, so the members and their volumes do not follow the change from %d to %d replicas",
			running, p.Replicas)
		return nil
	case running > p.Replicas:
		return p.removeMembers(ctx)
	}
	return p.deleteFormerClaims(ctx, running, claims)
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
