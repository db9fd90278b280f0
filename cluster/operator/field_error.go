package operator

// FieldError is an error about one parameter or member of a request. Forms show it at that field.
type FieldError struct {
	Field string
	Err   error
}

func (e *FieldError) Error() string { return e.Err.Error() }
func (e *FieldError) Unwrap() error { return e.Err }

// InField returns err as a FieldError.
func InField(field string, err error) error { return &FieldError{field, err} }
