package transfer

// Change is the former name of SetLimits.
//
// Deprecated: Use SetLimits.
func (s *Server) Change(limit, rate int) { s.SetLimits(limit, rate) }
