package chart

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
)

const (
	// accountDir is the place at which Kubernetes gives a pod the credentials of its ServiceAccount.
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	// requestTimeout is that of the API server for a request.
	requestTimeout = time.Minute
)

// The names of resources in the paths of the API.
const (
	secretResource = "secrets"
	podResource    = "pods"
	claimResource  = "persistentvolumeclaims"
)

// Kubernetes sends the few requests of the Job to one namespace of an API server. The official client
// would more than double the size of the program.
type Kubernetes struct {
	URL       string
	Namespace string
	Token     string
	Client    *http.Client
}

// KubernetesOfPod returns a client for the namespace of the pod in which this process runs.
func KubernetesOfPod() (*Kubernetes, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	if host == "" {
		return nil, errors.New("this process does not run in Kubernetes; only the Helm chart uses this command")
	}

	token, tokenErr := os.ReadFile(filepath.Join(accountDir, "token"))
	namespace, namespaceErr := os.ReadFile(filepath.Join(accountDir, "namespace"))
	cas, casErr := pki.ReadCertificates(filepath.Join(accountDir, "ca.crt"))
	if err := cmp.Or(tokenErr, namespaceErr, casErr); err != nil {
		return nil, fmt.Errorf("read the ServiceAccount of the pod: %w", err)
	}

	roots := x509.NewCertPool()
	for _, ca := range cas {
		roots.AddCert(ca)
	}
	return &Kubernetes{
		URL:       "https://" + net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT")),
		Namespace: string(namespace),
		Token:     string(token),
		Client:    &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
	}, nil
}

// object has the fields that the Job reads of StatefulSets, pods and claims.
type object struct {
	Metadata struct {
		Name              string `json:"name"`
		UID               string `json:"uid"`
		DeletionTimestamp string `json:"deletionTimestamp"` // set once the deletion has begun

		Annotations struct {
			Replicas int `json:"eider/replicas,string"` // of the release; kubectl scale changes only those in Spec
		} `json:"annotations"`
	} `json:"metadata"`
	Spec struct {
		Replicas int    `json:"replicas"`
		Host     string `json:"nodeName"` // empty until the scheduler has placed a pod
		Volumes  []struct {
			Claim struct {
				Name string `json:"claimName"`
			} `json:"persistentVolumeClaim"`
		} `json:"volumes"`
	} `json:"spec"`
}

// usesClaim reports whether a pod has a claim among its volumes.
func (o *object) usesClaim(name string) bool {
	for _, volume := range o.Spec.Volumes {
		if volume.Claim.Name == name {
			return true
		}
	}
	return false
}

// statefulSet returns a StatefulSet, or the zero value if it does not exist.
func (k *Kubernetes) statefulSet(ctx context.Context, name string) (set object, err error) {
	err = k.send(ctx, http.MethodGet, "/apis/apps/v1/namespaces/"+k.Namespace+"/statefulsets/"+name, nil, &set)
	if err != nil && !hasReason(err, "NotFound") {
		return set, fmt.Errorf("read the StatefulSet %s: %w", name, err)
	}
	return set, nil
}

// list returns all objects of a resource.
func (k *Kubernetes) list(ctx context.Context, resource string) ([]object, error) {
	var list struct {
		Items []object `json:"items"`
	}
	if err := k.send(ctx, http.MethodGet, k.path(resource), nil, &list); err != nil {
		return nil, fmt.Errorf("list the %s: %w", resource, err)
	}
	return list.Items, nil
}

// createSecret creates a Secret, unless one with its name exists, and reports whether it did.
func (k *Kubernetes) createSecret(ctx context.Context, name string, labels map[string]string, data map[string][]byte) (bool, error) {
	secret := map[string]any{"metadata": map[string]any{"name": name, "labels": labels}, "data": data}
	err := k.send(ctx, http.MethodPost, k.path(secretResource), secret, nil)
	if err != nil && !hasReason(err, "AlreadyExists") {
		return false, fmt.Errorf("create the Secret %s: %w", name, err)
	}
	return err == nil, nil
}

// hasSecret reports whether a Secret exists. It tries to create one in a dry run, since it may not read any.
func (k *Kubernetes) hasSecret(ctx context.Context, name string) (bool, error) {
	secret := map[string]any{"metadata": map[string]any{"name": name}}
	err := k.send(ctx, http.MethodPost, k.path(secretResource)+"?dryRun=All", secret, nil)
	if err != nil && !hasReason(err, "AlreadyExists") {
		return false, fmt.Errorf("look for the Secret %s: %w", name, err)
	}
	return err != nil, nil
}

// deleteClaim begins the deletion of a claim. It fails if another claim has taken its name.
func (k *Kubernetes) deleteClaim(ctx context.Context, claim object) error {
	options := map[string]any{"preconditions": map[string]any{"uid": claim.Metadata.UID}}
	err := k.send(ctx, http.MethodDelete, k.path(claimResource)+"/"+claim.Metadata.Name, options, nil)
	if err != nil && !hasReason(err, "NotFound") {
		return fmt.Errorf("delete the volume %s: %w", claim.Metadata.Name, err)
	}
	return nil
}

func (k *Kubernetes) path(resource string) string {
	return "/api/v1/namespaces/" + k.Namespace + "/" + resource
}

// send makes one request. in and out are the bodies of the request and the response, and may be nil.
func (k *Kubernetes) send(ctx context.Context, method, path string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		if err := json.MarshalWrite(&body, in); err != nil {
			return err
		}
	}

	request, err := http.NewRequestWithContext(ctx, method, k.URL+path, &body)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(k.Token))
	request.Header.Set("Content-Type", "application/json")

	response, err := k.Client.Do(request)
	if err != nil {
		return fmt.Errorf("%w; check that your NetworkPolicies let this pod reach the API server", err)
	}
	defer response.Body.Close()

	switch {
	case response.StatusCode >= http.StatusMultipleChoices:
		refusal := &apiError{Message: response.Status}
		_ = json.UnmarshalRead(response.Body, refusal) // a proxy may respond with another format
		return refusal
	case out == nil:
		_, err = io.Copy(io.Discard, response.Body)
		return err
	}
	return json.UnmarshalRead(response.Body, out)
}

// apiError is the response of the API server to a request that it refuses.
type apiError struct {
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func (e *apiError) Error() string { return e.Message }

func hasReason(err error, reason string) bool {
	refusal, ok := errors.AsType[*apiError](err)
	return ok && refusal.Reason == reason
}
