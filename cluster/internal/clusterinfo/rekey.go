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
}

// IsUnfinished reports whether a rekey has started, and steps remain. r may be nil.
func (r *Rekey) IsUnfinished() bool { return r != nil && !r.Finished }

// TrustsOldCAs reports whether nodes still trust OldCAs. r may be nil.
func (r *Rekey) TrustsOldCAs() bool { return r.IsUnfinished() && !r.TrustEnded }
