package eidertest

// Matrix skips a test unless -run contains "Matrix".
//
// Deprecated: Tests with other servers are ordinary end-to-end tests, and need no call.
func Matrix(t test) {
	t.Helper()
	onlyIfNamed(t, "Matrix")
}
