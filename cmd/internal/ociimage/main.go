// Command ociimage writes Eider's container image as an OCI archive with one image for each
// architecture. The bytes depend only on the input files, the options and the version of Go.
//
//	ociimage -dist DIR -version 1.2.3 -revision COMMIT -epoch SECONDS -o FILE ARCHITECTURE...
//
// Run it in the root of the source tree. DIR contains linux-ARCHITECTURE/eider and THIRD-PARTY.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// containerUser is the ID of the user and the group that run the node.
const containerUser = 65532

// release describes the images to build.
type release struct {
	dist     string
	version  string
	revision string
	created  time.Time
}

func main() {
	var r release
	flag.StringVar(&r.dist, "dist", "dist", "`directory` with the binaries and THIRD-PARTY")
	flag.StringVar(&r.version, "version", "", "version and tag of the image")
	flag.StringVar(&r.revision, "revision", "", "commit of the source")
	epoch := flag.Int64("epoch", 0, "time of the image and its files, in `seconds` since 1970")
	output := flag.String("o", "", "`file` to write")
	flag.Parse()
	r.created = time.Unix(*epoch, 0).UTC()

	if err := r.write(*output, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "ociimage:", err)
		os.Exit(1)
	}
}

func (r release) write(path string, architectures []string) error {
	if path == "" || r.version == "" || len(architectures) == 0 {
		return errors.New("-o, -version and at least one architecture are required")
	}

	l := newLayout(r.created)
	var images []descriptor
	for _, architecture := range architectures {
		image, err := l.addImage(architecture, r.files(architecture), r.process())
		if err != nil {
			return err
		}
		images = append(images, image)
	}

	archive, err := l.archive("eider:"+r.version, images)
	if err != nil {
		return err
	}
	return os.WriteFile(path, archive, 0o644)
}

// files returns the file system of an image. Each directory precedes its content.
func (r release) files(architecture string) []entry {
	return []entry{
		{name: "etc/", mode: 0o755},
		{name: "etc/eider/", mode: 0o755},
		// A single node that accepts external queries. For a cluster, users mount the node's directory here.
		{name: "etc/eider/cluster-config.json", mode: 0o644, source: "cmd/eider/package/container-config.json"},

		// Zones that are loaded from a pipe are buffered here.
		{name: "tmp/", mode: 0o1777},

		{name: "usr/", mode: 0o755},
		{name: "usr/bin/", mode: 0o755},
		{name: "usr/bin/eider", mode: 0o755, source: filepath.Join(r.dist, "linux-"+architecture, "eider")},
		{name: "usr/share/", mode: 0o755},
		{name: "usr/share/doc/", mode: 0o755},
		{name: "usr/share/doc/eider/", mode: 0o755},
		{name: "usr/share/doc/eider/LICENSE", mode: 0o644, source: "LICENSE"},
		{name: "usr/share/doc/eider/THIRD-PARTY", mode: 0o644, source: filepath.Join(r.dist, "THIRD-PARTY")},

		{name: "var/", mode: 0o755},
		{name: "var/lib/", mode: 0o755},
		// A volume inherits the owner of this directory.
		{name: "var/lib/eider/", mode: 0o750, owner: containerUser},
	}
}

// process returns the settings of a container.
func (r release) process() processConfig {
	return processConfig{
		User:         fmt.Sprintf("%d:%d", containerUser, containerUser),
		ExposedPorts: set{"10053/udp": {}, "10053/tcp": {}, "4321/tcp": {}, "8053/tcp": {}, "9153/tcp": {}},
		Env:          []string{"PATH=/usr/bin", "EIDER_SOCKET=/var/lib/eider/admin.sock", "EIDER_SERVICE=1"},
		Entrypoint:   []string{"/usr/bin/eider"},
		Cmd:          []string{"node", "--config", "/etc/eider/cluster-config.json", "--data-dir", "/var/lib/eider"},
		Volumes:      set{"/var/lib/eider": {}},
		WorkingDir:   "/etc/eider",
		Labels: map[string]string{
			"org.opencontainers.image.title":    "eider",
			"org.opencontainers.image.version":  r.version,
			"org.opencontainers.image.revision": r.revision,
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
}
