package operator

import (
	"fmt"
	"strings"
)

type integer interface {
	~int | ~int64 | ~uint32 | ~uint64
}

// Count formats a number and a noun for a message: "1 zone", "2 zones".
func Count[N integer](n N, noun string) string { return fmt.Sprintf("%d %s", n, Plural(n, noun)) }

// Plural returns noun if n is 1, and otherwise its regular plural: "keys", "queries".
func Plural[N integer](n N, noun string) string {
	if n == 1 {
		return noun
	}
	if stem, ok := strings.CutSuffix(noun, "ry"); ok {
		return stem + "ries"
	}
	return noun + "s"
}
