package nameserver

// SetDown is the former name of SetExpiredZones.
//
// Deprecated: Use SetExpiredZones.
func (s *Server) SetDown(zones map[uint32]struct{}) { s.SetExpiredZones(zones) }

// Down is the former name of IsZoneExpired.
//
// Deprecated: Use IsZoneExpired.
func (s *Server) Down(zone uint32) bool { return s.IsZoneExpired(zone) }

// Change is the former name of Reconfigure.
//
// Deprecated: Use Reconfigure.
func (s *Server) Change(o Options) error { return s.Reconfigure(o) }
