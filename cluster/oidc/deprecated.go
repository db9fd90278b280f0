package oidc

// ErrAway is the former name of ErrUnavailable.
//
// Deprecated: use ErrUnavailable.
var ErrAway = ErrUnavailable

// ErrLate is the former name of ErrExpired.
//
// Deprecated: use ErrExpired.
var ErrLate = ErrExpired

// ErrWrong is the former name of ErrInvalidResponse.
//
// Deprecated: use ErrInvalidResponse.
var ErrWrong = ErrInvalidResponse

// Trip is the former name of PendingSignIn.
//
// Deprecated: use PendingSignIn.
type Trip = PendingSignIn

// TripOf is the former name of ParsePendingSignIn.
//
// Deprecated: use ParsePendingSignIn.
func TripOf(text string) (Trip, bool) { return ParsePendingSignIn(text) }

// Deprecated: Use ErrorCode.
func Reason(err error) string { return ErrorCode(err) }
