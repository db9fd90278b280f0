package endpoint

import (
	"bufio"
	"bytes"
	"encoding/json"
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

func (l *JSONArray) writeHeader() {
	if l.out != nil {
		return
	}
	if l.Status == 0 {
		l.Status = http.StatusOK
	}
	l.Call.ExtendWriteDeadline()
	l.Call.W.Header().Set("Content-Type", "application/json")
	l.Call.W.WriteHeader(l.Status)
	l.out = bufio.NewWriterSize(l.Call.W, arrayBufferSize)
	_, _ = l.out.WriteString(l.Prefix + "[") // the writer returns the error later
}

// Add appends an element. It returns false if the client has disconnected.
func (l *JSONArray) Add(v any) bool {
	b, err := json.Marshal(v)
	if err != nil {
		panic(http.ErrAbortHandler) // the client sees an incomplete body instead of a short list
	}
	l.writeHeader()
	l.count++
	if l.count > 1 {
		_ = l.out.WriteByte(',')
	}
	if l.out.Available() < len(b) {
		l.Call.ExtendWriteDeadline()
	}
	_, err = l.out.Write(b)
	return err == nil
}

// Finish closes the array and writes the text after it.
func (l *JSONArray) Finish(after string) error {
	l.writeHeader()
	_, _ = l.out.WriteString("]" + after)
	_ = l.out.Flush() // ignore clients that have disconnected
	return nil
}

// BoundedList is a list in a request body with at most record.MaxOps elements, the limit of a
// change. Decoding stops there, since short elements need 30 times the memory of their text. Unknown
// members are an error if T has the method RejectUnknownMembers.
type BoundedList[T any] []T

// UnmarshalJSON returns an error if the list is too long.
func (s *BoundedList[T]) UnmarshalJSON(b []byte) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	if begin, err := dec.Token(); err != nil || begin != json.Delim('[') {
		return json.Unmarshal(b, (*[]T)(s)) // null, or not a list
	}
	if _, strict := any(*new(T)).(interface{ RejectUnknownMembers() }); strict {
		dec.DisallowUnknownFields() // like ReadJSON
	}
	for *s = (BoundedList[T]{}); dec.More(); {
		if len(*s) == record.MaxOps {
			return Errorf(http.StatusRequestEntityTooLarge, "a list in the body has more than %d elements, the limit of a change; "+
				"send it in parts, or load a zone by `eider zone load`",
				record.MaxOps)
		}
		var element T
		if err := dec.Decode(&element); err != nil {
			return err
		}
		*s = append(*s, element)
	}
	return nil
}
