package powerdns

import (
	"math"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator/route"
)

// number is a non-negative integer in a format that PowerDNS clients use: 60, 60.0 or "60". It
// distinguishes a missing number from 0.
type number struct {
	n       uint64
	present bool
}

func numberOf[T ~uint32 | ~uint64](n T) number { return number{uint64(n), true} }

// MarshalJSON writes a missing number as 0.
func (num number) MarshalJSON() ([]byte, error) { return strconv.AppendUint(nil, num.n, 10), nil }

// UnmarshalJSON treats null as missing.
func (num *number) UnmarshalJSON(b []byte) error {
	text := string(b)
	if text == "null" {
		*num = number{}
		return nil
	}

	if inner, err := strconv.Unquote(text); err == nil {
		text = strings.TrimSpace(inner)
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		f, floatErr := strconv.ParseFloat(text, 64)
		isExactInteger := f == math.Trunc(f) && f >= 0 && f < 1<<53 // a float64 has 53 significant bits
		isDecimal := !strings.ContainsAny(text, "xXpP_nN")          // not hexadecimal, Inf or NaN, and without underscores
		if floatErr != nil || !isExactInteger || !isDecimal {
			return endpoint.Invalidf("invalid number %.40s; expected a non-negative integer", b)
		}
		n = uint64(f)
	}

	*num = number{n, true}
	return nil
}

// Form returns the JSON Schema.
func (number) Form(direction route.Direction) route.Object {
	if direction == route.Requests {
		return route.Object{"type": []string{"integer", "string", "null"}}
	}
	return route.Object{"type": "integer"}
}
