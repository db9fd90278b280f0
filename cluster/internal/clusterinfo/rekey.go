package clusterinfo

import "time"

// Rekey describes the latest replacement of the CA and the secret by `eider cluster rekey`.
type Rekey struct {
	Host    string    `json:"host"` // ID of the node on whose host it was started
	Started time.Time `json:"started"`
	Stolen  []string  `json:"stolen,omitempty"`
	CA      string    `json:"ca"`      // ID of the new CA
	OldCAs  []string  `json:"old_cas"` // IDs of the CAs that it replaces
	Secret  string    `json:"secret"`  // ID of the new secret

	TrustEnded bool `json:"trust_ended,omitempty"` // in OldCAs
	Finished   bool `json:"finished,omitempty"`

	// NewlyStolen contains the stolen nodes for which no new CA exists yet. They may have CA and Secret.
	NewlyStolen []string `json:"newly_stolen,omitempty"`
	// Superseded contains the IDs of secrets that a thief may have, so that the cluster must not switch to them.
	Superseded []string `json:"superseded,omitempty"`
}

// MustStartOver reports whether a theft needs another CA, even if this rekey is finished. r may be nil.
func (r *Rekey) MustStartOver() bool { return r != nil && len(r.NewlyStolen) > 0 }

// IsUnfinished reports whether a rekey has started, and steps remain. r may be nil.
func (r *Rekey) IsUnfinished() bool { return r != nil && !r.Finished }

// TrustsOldCAs reports whether nodes still trust OldCAs. r may be nil.
func (r *Rekey) TrustsOldCAs() bool { return r.IsUnfinished() && !r.TrustEnded }
