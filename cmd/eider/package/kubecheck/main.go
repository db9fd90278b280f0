// Command kubecheck reads Kubernetes objects from standard input and reports those that an API
// server would reject: unknown fields, invalid values, pods that violate the Pod Security level
// "restricted", and duplicate names. It needs no server.
//
// It is a separate module so that Eider does not depend on Kubernetes. Its go.mod also pins the
// other tools that check the chart.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
)

func main() {
	if err := monitoring.AddToScheme(legacyscheme.Scheme); err != nil {
		panic(err) // cannot fail for compiled-in types
	}
	seen, refused, err := checkAll(os.Stdin, os.Stderr)
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubecheck: read standard input:", err)
		os.Exit(2)
	}
	fmt.Printf("%d objects, %d refused\n", seen, refused)
	if refused > 0 || seen == 0 {
		os.Exit(1)
	}
}

// checkAll writes a line to problems for each object that would be refused.
func checkAll(in io.Reader, problems io.Writer) (seen, refused int, err error) {
	decoder := serializer.NewCodecFactory(legacyscheme.Scheme, serializer.EnableStrict).UniversalDeserializer()
	names := map[string]bool{}
	for docs := yaml.NewYAMLReader(bufio.NewReader(in)); ; {
		doc, err := docs.Read()
		if errors.Is(err, io.EOF) {
			return seen, refused, nil
		}
		if err != nil {
			return seen, refused, err
		}
		var content any
		if err := yaml.Unmarshal(doc, &content); err == nil && content == nil {
			continue // only comments
		}
		seen++
		name := fmt.Sprintf("object %d", seen)
		o, kind, err := decoder.Decode(doc, nil, nil)
		if err == nil {
			if m, metaErr := meta.Accessor(o); metaErr == nil {
				name = kind.Kind + " " + m.GetName()
			}
			err = check(o)
		}
		if names[name] {
			err = errors.Join(err, errors.New("duplicate name"))
		}
		names[name] = true
		if err != nil {
			refused++
			fmt.Fprintf(problems, "%s: %v\n", name, err)
		}
	}
}

// toInternal applies the defaults of an API server to o and converts it to the internal type that
// validation requires.
func toInternal(o runtime.Object, into runtime.Object) error {
	legacyscheme.Scheme.Default(o)
	return legacyscheme.Scheme.Convert(o, into, nil)
}
