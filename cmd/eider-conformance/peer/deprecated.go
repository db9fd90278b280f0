package peer

// Hush is the former name of SendMalformed.
//
// Deprecated: Use SendMalformed.
func (s *Server) Hush(packets [][]byte) ([][]byte, error) { return s.SendMalformed(packets) }
