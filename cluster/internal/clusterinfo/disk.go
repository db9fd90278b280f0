package clusterinfo

import "time"

// Aside describes a file that was moved to quarantine.
type Aside struct {
	File string    `json:"file"` // original name in the data directory
	To   string    `json:"to"`   // current path
	Why  string    `json:"why"`
	At   time.Time `json:"at"`

	IsIntact    bool `json:"intact,omitempty"`       // it is kept until an operator deletes it
	HadDiverged bool `json:"had_diverged,omitempty"` // the file was intact, but the majority had other data
	// Backup is the path of a backup of a store that may have changes that the cluster lacks.
	Backup string `json:"backup,omitempty"`
}

// Disk describes the cluster state in one data directory.
type Disk struct {
	ID        string `json:"id"`
	Where     string `json:"where"` // directory, or address of the cluster port
	Error     string `json:"error,omitempty"`
	Cluster   string `json:"cluster"`
	ClusterID string `json:"cluster_id"`
	Epoch     uint64 `json:"epoch"`
	// ID of the recovery that started the epoch; two recoveries with the same epoch have separate
	// histories.
	Recovery   string `json:"recovery,omitempty"`
	LastTerm   uint64 `json:"last_term"` // term of the last entry in the log or checkpoint
	LastIndex  uint64 `json:"last_index"`
	Applied    uint64 `json:"applied"`    // according to the commit hint
	Checkpoint uint64 `json:"checkpoint"` // index of the last command or configuration in the checkpoint
	Voters     int    `json:"voters"`     // number of voters in its configuration; 0: unknown
	Voter      bool   `json:"voter"`      // whether the node is a voter
	StateSum   uint64 `json:"state_sum"`  // checksum of the checkpoint's content; 0: unknown
	Leader     string `json:"leader,omitempty"`

	IsIncomplete bool `json:"incomplete,omitempty"` // the node has not caught up since it started with an empty store
}
