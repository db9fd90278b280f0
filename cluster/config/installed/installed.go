// Package installed locates the files of the system service, as examples/eider.service and the
// packages install it.
package installed

import (
	"os"
	"path/filepath"
	"slices"
)

// Root is the directory below which all files of the service are. Tests replace it, so that they
// cannot find the service of their host.
var Root = "/"

// ConfigDir returns the directory of the configuration, the certificates and the secret.
func ConfigDir() string { return filepath.Join(Root, "etc/eider") }

// DataDir returns the data directory. With the unit of 0.1.0, the configuration is there, too.
func DataDir() string { return filepath.Join(Root, "var/lib/eider") }

// CAKeyDir returns the directory of the CA key. It is outside all directories that belong to the
// user of the service.
func CAKeyDir() string { return filepath.Join(Root, "var/lib/eider-ca") }

// BackupDir returns the directory for backups that a new configuration names.
func BackupDir() string { return filepath.Join(Root, "var/backups/eider") }

// HasService reports whether this host has the service, running or not.
func HasService() bool {
	paths := []string{
		DataDir(),
		ConfigDir(),
		filepath.Join(Root, "etc/systemd/system/eider.service"),
		filepath.Join(Root, "usr/lib/systemd/system/eider.service"),
	}
	return slices.ContainsFunc(paths, exists)
}

// HasDataDir reports whether the service has a data directory. Unlike its configuration, all users
// can see it.
func HasDataDir() bool { return exists(DataDir()) }

// PodConfigVariable is set by the Helm chart. Its value is the configuration file of the node in the pod.
const PodConfigVariable = "EIDER_POD_CONFIG"

// PodConfig returns the configuration file of the node in a pod of the Helm chart, and "" anywhere else. The
// file in [ConfigDir] is then that of the image, which describes a single node.
func PodConfig() string { return os.Getenv(PodConfigVariable) }

// IsInPod reports whether this process runs in a pod of the Helm chart.
func IsInPod() bool { return PodConfig() != "" }

// HasSystemd reports whether systemd manages this host.
func HasSystemd() bool { return exists(filepath.Join(Root, "run/systemd/system")) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
