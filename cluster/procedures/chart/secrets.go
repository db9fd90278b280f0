package chart

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// operatorName is the name under which the Jobs connect to the nodes.
	operatorName = "chart"
	// certifiedNodes is the least number of nodes for which a new Secret has certificates.
	certifiedNodes = 9
	// keySize is the length of the secret of a generated TSIG key in bytes.
	keySize = 32

	// generatedLabel marks the generated Secrets. They lack the usual labels of a release, since tools such as
	// Argo CD delete an object that has these labels and is not in the chart.
	generatedLabel = "eider/generated-for"
)

// caFile is the name of the certificate of the CA in the Secret of the nodes.
var caFile = filepath.Base(config.InitialCAFile)

// OperatorClient returns the files in dir with which the Jobs connect to the nodes.
func OperatorClient(dir string) pki.Client {
	cert, key := config.OperatorFiles(dir, operatorName)
	return pki.Client{CA: filepath.Join(dir, caFile), Cert: cert, Key: key}
}

// nodeSecret returns the name of the Secret that the pods mount.
func (r *Release) nodeSecret() string { return cmp.Or(r.SuppliedSecret, r.Name+"-nodes") }

// provideNodeSecret creates the Secrets of the nodes and of their CA, if the release is new and supplies none.
//
// Only the volumes tell whether it is new: Argo CD runs the hooks of an installation at each sync.
func (p *Preparer) provideNodeSecret(ctx context.Context, hasVolumes bool) error {
	if p.SuppliedSecret != "" {
		return nil
	}

	nodeSecret := p.nodeSecret()
	if exists, err := p.Kubernetes.hasSecret(ctx, nodeSecret); exists || err != nil {
		return err
	}
	if hasVolumes {
		return fmt.Errorf("the release has volumes, but the Secret %s is missing, and a new one could not decrypt their keys; "+
			"create it from your copy with `%s create -f FILE`, or name your own Secret in certificates.nodes",
			nodeSecret, p.kubectl())
	}

	caSecret := p.Name + "-ca"
	switch exists, err := p.Kubernetes.hasSecret(ctx, caSecret); {
	case err != nil:
		return err
	case exists:
		return fmt.Errorf("the Secret %[1]s exists, but %[2]s is missing; create that from your copy, "+
			"or start a new cluster after `%[3]s delete secret %[1]s`", caSecret, nodeSecret, p.kubectl())
	}

	nodeFiles, caFiles, err := p.newCertificates()
	if err != nil {
		return err
	}
	if isCreated, err := p.createSecret(ctx, nodeSecret, nodeFiles); !isCreated {
		return err // without an error, another Job was faster, and stores its own CA
	}
	if _, err := p.createSecret(ctx, caSecret, caFiles); err != nil {
		return fmt.Errorf("%w; the key of the new CA is lost, so start again after `%s delete secret %s`", err, p.kubectl(), nodeSecret)
	}
	return nil
}

// newCertificates returns the files that `eider cluster init` would write, by their names: those that the
// pods need, and those that only issue further certificates.
func (r *Release) newCertificates() (nodeFiles, caFiles map[string][]byte, err error) {
	var nodes []config.Node
	for ordinal := range max(certifiedNodes, r.Replicas) {
		node, err := config.ParseInitialNode(r.pod(ordinal) + "=" + r.host(ordinal))
		if err != nil {
			return nil, nil, err
		}
		nodes = append(nodes, node)
	}

	configText, conf, err := config.InitialConfig(r.Cluster, nodes)
	if err != nil {
		return nil, nil, err
	}
	nodeFiles, caKey, err := nodefiles.NewCertificates(conf, operatorName)
	if err != nil {
		return nil, nil, err
	}

	nodeFiles[config.SecretFileName] = access.NewSecretText()
	return nodeFiles, map[string][]byte{config.CAKeyName: caKey, config.FileName: configText}, nil
}

// createKeySecrets gives each generated TSIG key a secret, unless it has one.
func (p *Preparer) createKeySecrets(ctx context.Context) error {
	for _, name := range p.KeySecrets {
		var secret [keySize]byte
		_, _ = rand.Read(secret[:]) // never fails

		data := map[string][]byte{"secret": base64.StdEncoding.AppendEncode(nil, secret[:])}
		if _, err := p.createSecret(ctx, name, data); err != nil {
			return err
		}
	}
	return nil
}

// createSecret creates a Secret, unless one with its name exists, and reports whether it did.
func (p *Preparer) createSecret(ctx context.Context, name string, data map[string][]byte) (bool, error) {
	isCreated, err := p.Kubernetes.createSecret(ctx, name, map[string]string{generatedLabel: p.Name}, data)
	if isCreated {
		p.Printf("created the Secret %s; keep a copy outside Kubernetes", name)
	}
	return isCreated, err
}

// checkCertificates returns an error if a pod or the Job for the value sync would lack its certificate.
func (p *Preparer) checkCertificates() error {
	if !exists(filepath.Join(p.TLSDir, caFile)) { // the Secret is new, or another tool creates it later
		return nil
	}

	for ordinal := range p.Replicas {
		if cert, _ := config.NodeFiles(p.TLSDir, p.pod(ordinal)); !exists(cert) {
			return fmt.Errorf("the Secret %s has no certificate for the pod %s; lower replicas, or issue one: "+
				"see containers.md#certificates", p.nodeSecret(), p.pod(ordinal))
		}
	}
	if p.Syncs {
		return p.checkOperator("the value sync")
	}
	return nil
}

// checkOperator returns an error with the commands that issue the certificate of the Jobs, if that is missing.
// purpose is what needs it.
func (p *Preparer) checkOperator(purpose string) error {
	if files := OperatorClient(p.TLSDir); exists(files.Cert) && exists(files.Key) {
		return nil
	}

	issue := suggest.Command("eider certificate operator %v --days=%v", operatorName, int(pki.CALife/(24*time.Hour)))
	return fmt.Errorf("%[1]s needs the certificate operator-%[2]s.pem and its key in the Secret %[3]s; "+
		"run this in the directory of `eider cluster init`, and try again: `%[5]s && "+
		"%[4]s create secret generic %[3]s --dry-run=client -o yaml "+
		"$(printf -- '--from-file=%%s ' secret.key* tls/ca.pem tls/node-* tls/operator-%[2]s.*) | %[4]s apply -f -`",
		purpose, operatorName, p.nodeSecret(), p.kubectl(), issue)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
