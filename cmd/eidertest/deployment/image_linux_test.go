package deployment_test

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// makeImage builds a container image of the binary under test for this architecture with the
// release makefile. It returns the path of the archive.
func makeImage(t *testing.T, dist, version string) string {
	t.Helper()
	RequireTools(t, "make")
	requireStaticBinary(t)
	out, err := exec.Command("make", "-C", "../../..", "image", "VERSION=v"+version, "DIST="+dist,
		"LINUX="+runtime.GOARCH, "BUILT="+Binary).CombinedOutput()
	require.NoError(t, err, "make image: %v\n%s", err, out)
	return filepath.Join(dist, "eider-"+version+"-image.tar")
}

// sharedImageCache is the archive that tests share. It is removed together with the binary.
var sharedImageCache struct {
	sync.Mutex
	archive string
}

func sharedImage(t *testing.T) string {
	t.Helper()
	sharedImageCache.Lock()
	defer sharedImageCache.Unlock()
	if sharedImageCache.archive == "" {
		sharedImageCache.archive = makeImage(t, filepath.Join(filepath.Dir(Binary), "dist"), "1.2.3")
	}
	return sharedImageCache.archive
}

// imageConfig is the image configuration of the OCI specification.
type imageConfig struct {
	Architecture string
	Config       struct {
		User, WorkingDir     string
		Env, Entrypoint, Cmd []string
		Labels               map[string]string
	}
}

type ociDescriptor struct {
	Digest    string
	Manifests []ociDescriptor
	Config    *ociDescriptor
	Layers    []ociDescriptor
}

// readImage returns the configuration of the only image in an archive and the path of its only
// layer.
func readImage(t *testing.T, archive string) (conf imageConfig, layer string) {
	t.Helper()
	dir := t.TempDir()
	out, err := exec.Command("tar", "-C", dir, "-xf", archive).CombinedOutput()
	require.NoError(t, err, "cannot unpack the image:\n%s", out)
	blob := func(d ociDescriptor) string {
		return filepath.Join(dir, "blobs", strings.ReplaceAll(d.Digest, ":", "/"))
	}

	read := func(path string, v any) {
		t.Helper()
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, v))
	}

	var desc ociDescriptor
	read(filepath.Join(dir, "index.json"), &desc)
	for desc.Config == nil {
		require.Len(t, desc.Manifests, 1, archive)
		path := blob(desc.Manifests[0])
		desc = ociDescriptor{}
		read(path, &desc)
	}
	require.Len(t, desc.Layers, 1)

	read(blob(*desc.Config), &conf)
	return conf, blob(desc.Layers[0])
}

// unpackImage unpacks an image into root, for use as the root directory of containers.
func unpackImage(t *testing.T, archive, root string) imageConfig {
	t.Helper()
	conf, layer := readImage(t, archive)
	require.NoError(t, os.Mkdir(root, 0o755))
	out, err := exec.Command("tar", "-C", root, "-xzpf", layer).CombinedOutput()
	require.NoError(t, err, "cannot unpack the layer: %v: %s", err, out)
	return conf
}

// The image contains the program, its license and one configuration file. They belong to root and
// have no file capabilities, which would keep the program from starting where all capabilities are
// dropped. The data directory belongs to the container's user.
func TestImageContents(t *testing.T) {
	t.Parallel()
	conf, layer := readImage(t, sharedImage(t))
	labels := conf.Config.Labels
	assert.Equal(t, "1.2.3", labels["org.opencontainers.image.version"])
	assert.Equal(t, "Apache-2.0", labels["org.opencontainers.image.licenses"])
	assert.Equal(t, runtime.GOARCH, conf.Architecture)
	assert.Equal(t, "65532:65532", conf.Config.User)

	packed, err := os.Open(layer)
	require.NoError(t, err)
	defer packed.Close()
	plain, err := gzip.NewReader(packed)
	require.NoError(t, err)

	var files []string
	hasTmpDir := false
	for r := tar.NewReader(plain); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
		name := strings.Trim(h.Name, "/")
		if h.Typeflag == tar.TypeReg {
			files = append(files, name)
		}
		hasTmpDir = hasTmpDir || (name == "tmp" && h.Mode&0o7777 == 0o1777)

		if name == "var/lib/eider" {
			assert.Equal(t, imageUID, h.Uid, name)
			assert.Equal(t, int64(0o750), h.Mode&0o777, name)
		} else {
			assert.NotEqual(t, imageUID, h.Uid, name)
		}
		assert.Empty(t, h.PAXRecords, name)
	}

	assert.True(t, hasTmpDir, "the image has no /tmp with mode 1777")
	assert.ElementsMatch(t, []string{
		"etc/eider/cluster-config.json", "usr/bin/eider", "usr/share/doc/eider/LICENSE", "usr/share/doc/eider/THIRD-PARTY",
	}, files)
}
