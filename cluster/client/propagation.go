package client

import (
	"time"

	"github.com/eider-dns/eider/nameserver/notify"
)

// ZonePropagation lists the nodes and secondaries of a zone with their serials.
type ZonePropagation struct {
	Zone        string                `json:"zone"`
	Serial      uint32                `json:"serial"`           // on this node
	Changed     time.Time             `json:"changed,omitzero"` // time of the last change; zero if the journal does not contain it
	Nodes       []NodeZoneStatus      `json:"nodes"`
	Secondaries []SecondaryZoneStatus `json:"secondaries"`
}

// NodeZoneStatus is the state of a zone on a cluster node.
type NodeZoneStatus struct {
	Node   string  `json:"node"`
	Has    bool    `json:"has"` // the node has the current version
	Serial *uint32 `json:"serial,omitempty"`
	// time of the current change, or of the first missing one; zero if the journal does not contain
	// it
	Since   time.Time `json:"since,omitzero"`
	Changes int       `json:"changes,omitempty"`
	Why     string    `json:"why,omitempty"` // reason why Has is false
}

// SecondaryZoneStatus is the state of a zone on a secondary.
type SecondaryZoneStatus struct {
	notify.Place
	Changes int `json:"changes,omitempty"` // number of missing changes; 0 if none, or if the journal does not contain its serial
}

// SecondaryStatus is the result of waiting for secondaries.
type SecondaryStatus struct {
	Arrived bool                     `json:"arrived"`           // all secondaries have the serial
	Lacking []notify.SecondaryStatus `json:"lacking,omitempty"` // secondaries that do not have it yet
	Error   string                   `json:"error,omitempty"`   // reason why the status is unknown
}

// LaggingPage is a page of the secondaries that lag behind.
type LaggingPage struct {
	Behind   []notify.SecondaryStatus `json:"behind"`
	Next     string                   `json:"next,omitempty"`
	Complete bool                     `json:"complete"` // the status of all other secondaries is known
}
