package others

// Deprecated: Use StartForTest.
func (m *Make) For(t Test, s Setup) *Server { return m.StartForTest(t, s) }

// Deprecated: Use Restart.
func (s *Server) Again() error { return s.Restart() }

// Deprecated: Use LogTail.
func (s *Server) Last() string { return s.LogTail() }
