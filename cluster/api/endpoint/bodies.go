package endpoint

import (
	"bufio"
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
	"net/http"

	"github.com/eider-dns/eider/store/record"
)

// JSONArray streams a JSON array as the response.
type JSONArray struct {
	Call   *Call
	Status int    // HTTP status; 0: 200
	Prefix string // written before the array
	out    *bufio.Writer
	count  int
}

// arrayBufferSize is the size of the output buffer in bytes.
const arrayBufferSize = 64 << 10

func (a *JSONArray) writeHeader() {
	if a.out != nil {
		return
	}
	if a.Status == 0 {
		a.Status = http.StatusOK
	}
	a.Call.ExtendWriteDeadline()
	a.Call.W.Header().Set("Content-Type", "application/json")
	a.Call.W.WriteHeader(a.Status)
	a.out = bufio.NewWriterSize(a.Call.W, arrayBufferSize)
	_, _ = a.out.WriteString(a.Prefix + "[") // the writer returns the error later
}

// Add appends an element. It returns false if the client has disconnected.
func (a *JSONArray) Add(v any) bool {
	b, err := json.Marshal(v)
	if err != nil {
		panic(http.ErrAbortHandler) // the client sees an incomplete body instead of a short list
	}
	a.writeHeader()
	a.count++
	if a.count > 1 {
		_ = a.out.WriteByte(',')
	}
	if a.out.Available() < len(b) {
		a.Call.ExtendWriteDeadline()
	}
	_, err = a.out.Write(b)
	return err == nil
}

// Finish closes the array and writes the text after it.
func (a *JSONArray) Finish(after string) error {
	a.writeHeader()
	_, _ = a.out.WriteString("]" + after)
	_ = a.out.Flush() // ignore clients that have disconnected
	return nil
}

// UploadAdvice names the way for a zone that is too large for one request.
const UploadAdvice = "upload its zone file with a POST to " + EiderPath + "/zones/ZONE/import"

const partsOrUpload = "send it in parts; for a whole zone, " + UploadAdvice

// BoundedList is a list in a request body with at most record.MaxOps elements, the limit of a
// change. Decoding stops there, since short elements need 30 times the memory of their text.
type BoundedList[T any] []T

// UnmarshalJSONFrom returns an error if the list is too long. The elements are read with the decoder
// of the whole body, so its options apply to them, and an error names their path in the body.
func (l *BoundedList[T]) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() != '[' {
		return errors.ErrUnsupported // selects the default decoding, which accepts only null
	}
	if _, err := dec.ReadToken(); err != nil {
		return err
	}

	*l = BoundedList[T]{}
	for dec.PeekKind() != ']' {
		if len(*l) == record.MaxOps {
			return Errorf(http.StatusRequestEntityTooLarge, "a list in the body has more than %d elements, the limit of a change; %s",
				record.MaxOps, partsOrUpload)
		}

		var element T
		if err := jsonv2.UnmarshalDecode(dec, &element); err != nil {
			return err
		}
		*l = append(*l, element)
	}

	_, err := dec.ReadToken() // the closing bracket
	return err
}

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
