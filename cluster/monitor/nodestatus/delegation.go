package nodestatus

// DelegationReport compares the delegation in the parent zone with a zone.
type DelegationReport struct {
	Status string            `json:"status"`           // the worst status of the checks
	Parent string            `json:"parent,omitempty"` // apex of the parent zone, unless its servers are configured
	Checks []DelegationCheck `json:"checks"`
	// Servers lists the queried name servers of the parent zone. It is empty if this cluster has
	// that zone.
	Servers []ParentServer `json:"servers"`
}

// DelegationCheck is the result of one comparison.
type DelegationCheck struct {
	Subject string `json:"subject"` // parent, ns, glue or ds
	Status  string `json:"status"`  // ok, warning, error or unknown
	Text    string `json:"text"`
}

// ParentServer is a name server of the parent zone.
type ParentServer struct {
	Name  string `json:"name"`
	Error string `json:"error,omitempty"`
}
