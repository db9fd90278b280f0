package operator

// FieldError is an error about one parameter or member of a request. Forms show it at that field.
type FieldError struct {
	Field   string
	Err     error
	Labeled bool // the text starts with the field
}

func (e *FieldError) Error() string {
	if e.Labeled {
		return e.Field + ": " + e.Err.Error()
	}
	return e.Err.Error()
}

func (e *FieldError) Unwrap() error { return e.Err }

// InField returns err as a FieldError.
func InField(field string, err error) error { return &FieldError{Field: field, Err: err} }
