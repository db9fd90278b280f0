package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// An OCI image layout is a directory of blobs, each named by its digest. Descriptors link them:
//
//	index.json -> index -> one manifest for each architecture -> configuration, layer
const (
	indexType    = "application/vnd.oci.image.index.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	configType   = "application/vnd.oci.image.config.v1+json"
	layerType    = "application/vnd.oci.image.layer.v1.tar+gzip"
)

type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int               `json:"size"`
	Platform    *platform         `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

type platform struct {
	Architecture string `json:"architecture"`
	OS           string `json:"os"`
}

// set is encoded as a JSON object with empty values.
type set map[string]struct{}

// processConfig is the member "config" of an image's configuration.
type processConfig struct {
	User         string
	ExposedPorts set
	Env          []string
	Entrypoint   []string
	Cmd          []string
	Volumes      set
	WorkingDir   string
	Labels       map[string]string
}

// entry is a file in a tar archive, or a directory if its name ends with a slash.
type entry struct {
	name    string
	mode    int64
	owner   int    // user and group
	source  string // the path of a file with the content
	content []byte // used if source is empty
}

// layout collects the blobs of an archive.
type layout struct {
	created time.Time
	blobs   map[string][]byte // by digest
}

func newLayout(created time.Time) *layout {
	return &layout{created: created, blobs: map[string][]byte{}}
}

// addImage adds an image for Linux with a single layer, and returns the descriptor of its manifest.
func (l *layout) addImage(architecture string, files []entry, process processConfig) (descriptor, error) {
	layer, err := l.pack(files)
	if err != nil {
		return descriptor{}, err
	}
	compressed, err := compress(layer)
	if err != nil {
		return descriptor{}, err
	}

	config, err := l.addJSON(configType, map[string]any{
		"created":      l.created,
		"architecture": architecture,
		"os":           "linux",
		"config":       process,
		"rootfs":       map[string]any{"type": "layers", "diff_ids": []string{digest(layer)}},
		"history":      []any{map[string]any{"created": l.created, "created_by": "make image"}},
	})
	if err != nil {
		return descriptor{}, err
	}

	manifest, err := l.addJSON(manifestType, map[string]any{
		"schemaVersion": 2,
		"mediaType":     manifestType,
		"config":        config,
		"layers":        []descriptor{l.add(layerType, compressed)},
	})
	manifest.Platform = &platform{Architecture: architecture, OS: "linux"}
	return manifest, err
}

// archive returns the layout as a tar archive, in which name refers to all images.
func (l *layout) archive(name string, images []descriptor) ([]byte, error) {
	index, err := l.addJSON(indexType, newIndex(images))
	if err != nil {
		return nil, err
	}
	index.Annotations = map[string]string{"org.opencontainers.image.ref.name": name}
	root, err := json.Marshal(newIndex([]descriptor{index}))
	if err != nil {
		return nil, err
	}

	files := []entry{
		{name: "oci-layout", mode: 0o644, content: []byte(`{"imageLayoutVersion":"1.0.0"}`)},
		{name: "index.json", mode: 0o644, content: root},
		{name: "blobs/", mode: 0o755},
		{name: "blobs/sha256/", mode: 0o755},
	}
	for _, sum := range slices.Sorted(maps.Keys(l.blobs)) {
		files = append(files, entry{name: "blobs/" + strings.Replace(sum, ":", "/", 1), mode: 0o644, content: l.blobs[sum]})
	}
	return l.pack(files)
}

func newIndex(manifests []descriptor) map[string]any {
	return map[string]any{"schemaVersion": 2, "mediaType": indexType, "manifests": manifests}
}

func (l *layout) add(mediaType string, blob []byte) descriptor {
	sum := digest(blob)
	l.blobs[sum] = blob
	return descriptor{MediaType: mediaType, Digest: sum, Size: len(blob)}
}

func (l *layout) addJSON(mediaType string, value any) (descriptor, error) {
	blob, err := json.Marshal(value)
	if err != nil {
		return descriptor{}, err
	}
	return l.add(mediaType, blob), nil
}

// pack returns a tar archive. It takes only the content from the host's files, and no owner, mode or time.
func (l *layout) pack(entries []entry) ([]byte, error) {
	var packed bytes.Buffer
	w := tar.NewWriter(&packed)
	for _, e := range entries {
		if err := l.writeEntry(w, e); err != nil {
			return nil, fmt.Errorf("add %s: %w", e.name, err)
		}
	}

	err := w.Close()
	return packed.Bytes(), err
}

func (l *layout) writeEntry(w *tar.Writer, e entry) error {
	content := e.content
	if e.source != "" {
		var err error
		content, err = os.ReadFile(e.source)
		if err != nil {
			return err
		}
	}

	header := tar.Header{Name: e.name, Mode: e.mode, Uid: e.owner, Gid: e.owner, Size: int64(len(content)), ModTime: l.created}
	header.Typeflag = tar.TypeReg
	if strings.HasSuffix(e.name, "/") {
		header.Typeflag = tar.TypeDir
	}
	if err := w.WriteHeader(&header); err != nil {
		return err
	}

	_, err := w.Write(content)
	return err
}

func compress(data []byte) ([]byte, error) {
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(data)
	err = errors.Join(err, w.Close())
	return compressed.Bytes(), err
}

func digest(blob []byte) string {
	return fmt.Sprintf("sha256:%x", sha256.Sum256(blob))
}
