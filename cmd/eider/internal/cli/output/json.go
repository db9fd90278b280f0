package output

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
)

// jsonOptions define the output that scripts rely on. They start from those of encoding/json, since
// version 2 gives omitempty another meaning, and does not sort the keys of maps.
var jsonOptions = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	json.FormatNilSliceAsNull(false),
	json.FormatNilMapAsNull(false),
	jsontext.EscapeForHTML(false),
	json.WithMarshalers(json.MarshalToFunc(encodeNilBytes)),
)

// EncodeJSON writes a value as one line of JSON. An empty list is [] and an empty map is {} at any
// depth, never null. All JSON output of commands passes through it.
func EncodeJSON(w io.Writer, v any) error {
	line, err := json.Marshal(v, jsonOptions)
	if err != nil {
		return err
	}

	_, err = w.Write(append(line, '\n'))
	return err
}

// encodeNilBytes writes null for missing bytes. Bytes are not a list in JSON, but a string.
func encodeNilBytes(enc *jsontext.Encoder, b []byte) error {
	if b != nil {
		return errors.ErrUnsupported // selects the default encoding
	}
	return enc.WriteToken(jsontext.Null)
}
