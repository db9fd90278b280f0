package endpoint

import (
	"bytes"
	"errors"
	"io"
	"net/http"
)

// BodyStream reads the body of a request.
type BodyStream struct {
	c      *Call
	source io.Reader
	Err    error // the error of the last read, except io.EOF
}

// NewBodyStream returns a reader for the body, limited to the length that the route allows.
func (c *Call) NewBodyStream() *BodyStream {
	return &BodyStream{c: c, source: http.MaxBytesReader(c.W, c.R.Body, c.bodyLimit)}
}

func (b *BodyStream) Read(p []byte) (int, error) {
	n, err := b.source.Read(p)
	b.c.bodyHash.Write(p[:n])
	if err != nil && !errors.Is(err, io.EOF) {
		b.Err = err
	}
	return n, err
}

// BodyError returns the error response for an incomplete or empty body; err is nil if it is empty.
func (c *Call) BodyError(err error, expected, alternative string) error {
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return Errorf(http.StatusRequestEntityTooLarge, "the body is longer than %d bytes; %s", c.bodyLimit, alternative)
	case err == nil:
		return Invalidf("the body is empty; send %s", expected)
	}
	return Errorf(http.StatusBadRequest, "incomplete body: %v", err)
}

// ReadBody reads the entire body.
func (c *Call) ReadBody(expected, alternative string) ([]byte, error) {
	var out bytes.Buffer
	out.Grow(int(min(max(c.R.ContentLength, 0), c.bodyLimit)) + bytes.MinRead)
	if _, err := out.ReadFrom(c.NewBodyStream()); err != nil || out.Len() == 0 {
		return nil, c.BodyError(err, expected, alternative)
	}
	return out.Bytes(), nil
}
