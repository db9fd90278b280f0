package endpoint

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/eider-dns/eider/store/record"
)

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
