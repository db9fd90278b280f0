package client

import (
	"net/http"
)

// Routes for the settings of the cluster.
var (
	RouteConfig = read[ClusterConfig]("/config",
		"list the settings of the cluster with their origin")
	RouteChangeConfig = action[ConfigChange, Changed](http.MethodPatch, "/config",
		"store or remove settings for all nodes; only at the admin socket or with an operator certificate",
	).oneChange("")
)

// ConfigChange is the request to change settings of the cluster, in one step.
type ConfigChange struct {
	Set   map[string]string `json:"set,omitempty"` // values as in `eider config set`
	Unset []string          `json:"unset,omitempty"`
}

// ClusterConfig lists all keys that the cluster can store.
type ClusterConfig struct {
	Node     string          `json:"node"` // ID of the responding node
	Settings []ConfigSetting `json:"settings"`
	Unknown  []string        `json:"unknown,omitempty"` // nodes that have not reported their files
}

// Values of ConfigSetting.Origin.
const (
	OriginDefault = "default"
	OriginCluster = "cluster"
)

// ConfigSetting is a key, with the value for all nodes whose files do not set it.
type ConfigSetting struct {
	Key     string            `json:"key"`
	Value   string            `json:"value"`
	Origin  string            `json:"origin"`            // default or cluster
	Files   map[string]string `json:"files,omitempty"`   // values that override it, by node
	Ignored map[string]string `json:"ignored,omitempty"` // why it has no effect, by node
}

// Routes of `eider https`. The status of each node has its state.
var (
	RouteEnableHTTPS = action[HTTPSRequest, HTTPSResult](put, "/https",
		"enable HTTPS or change its options (only at the admin socket, or with an operator certificate)",
	).oneChange("")
	RouteDisableHTTPS = action[NoBody, HTTPSResult](del, "/https",
		"disable HTTPS (only at the admin socket, or with an operator certificate)",
	).oneChange("")
)

// HTTPSRequest has the options of `eider https enable`. Those with a zero value stay as they are.
type HTTPSRequest struct {
	Name        string   `json:"name,omitempty"`
	AgreeTerms  bool     `json:"agree_terms,omitempty"`
	Port        *int     `json:"port,omitempty"`
	Allow       []string `json:"allow,omitempty"` // prefixes, or "any"
	Serve       string   `json:"serve,omitempty"` // web, dyndns or none
	ClusterCA   bool     `json:"cluster_ca,omitempty"`
	Directory   string   `json:"directory,omitempty"`
	DirectoryCA string   `json:"directory_ca,omitempty"` // PEM
	Email       string   `json:"email,omitempty"`
	EABID       string   `json:"eab_id,omitempty"`
	EABKey      string   `json:"eab_key,omitempty"` // base64url
}

// HTTPSResult describes a change of the HTTPS settings.
type HTTPSResult struct {
	Revision  uint64   `json:"revision,omitempty"` // nodes report it once they use the settings
	Name      string   `json:"name,omitempty"`
	Addresses []string `json:"addresses,omitempty"` // of the name, if the cluster maintains them
	Warning   string   `json:"warning,omitempty"`
}
