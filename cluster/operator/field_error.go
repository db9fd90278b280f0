package operator

import "errors"

// FieldError is an error about one parameter or member of a request. Forms show it at that field.
type FieldError struct {
	Field string
	Err   error
}

func (e *FieldError) Error() string { return e.Err.Error() }
func (e *FieldError) Unwrap() error { return e.Err }

// Detail returns the text without the label that InLabeledField added, or "" if it has no label.
func (e *FieldError) Detail() string {
	var labeled *labeledError
	if errors.As(e.Err, &labeled) {
		return labeled.err.Error()
	}
	return ""
}

// InField returns err as a FieldError.
func InField(field string, err error) error { return &FieldError{field, err} }

// InLabeledField is like InField, but the text starts with the name of the field.
func InLabeledField(field string, err error) error { return InField(field, &labeledError{field, err}) }

// labeledError is an error whose text starts with a label.
type labeledError struct {
	label string
	err   error
}

func (e *labeledError) Error() string { return e.label + ": " + e.err.Error() }
func (e *labeledError) Unwrap() error { return e.err }
