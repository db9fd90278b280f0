package record

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The kinds of a Check.
const (
	CheckTCP   = "tcp"   // a connection is established
	CheckHTTP  = "http"  // a GET returns an accepted status and a body that contains Word
	CheckHTTPS = "https" // the same over TLS
)

// Limits of a Check.
const (
	// DefaultEvery is the default interval between probes.
	DefaultEvery = 10 * time.Second
	// MinEvery and MaxEvery are the limits of the interval.
	MinEvery = 2 * time.Second
	MaxEvery = time.Hour

	// MaxCheckRedirects is the largest number of redirects that a check follows.
	MaxCheckRedirects = 10

	maxCheckPath = 255
	maxCheckWord = 64
)

// Check describes the health check of an address.
type Check struct {
	Kind       string // CheckTCP, CheckHTTP or CheckHTTPS; empty: no check
	Port       uint16
	Path       string        // URL path and query, for HTTP and HTTPS
	Name       string        // Host header and TLS server name, in lower case; empty: the address
	From, To   int           // inclusive range of accepted status codes; 0: 200 to 299
	Word       string        // text that must occur near the start of the body; may be empty
	Redirects  int           // the maximum number of redirects to follow
	EveryOther time.Duration // interval between probes if it is other than DefaultEvery, else 0; read it with Every
}

// Every returns the interval between probes.
func (c *Check) Every() time.Duration {
	if c.EveryOther == 0 {
		return DefaultEvery
	}
	return c.EveryOther
}

// AcceptsStatus reports whether an HTTP status code counts as healthy.
func (c *Check) AcceptsStatus(status int) bool {
	if c.From == 0 {
		return status >= 200 && status <= 299
	}
	return status >= c.From && status <= c.To
}

// standardPorts are the ports that may be omitted.
var standardPorts = map[string]uint16{CheckHTTP: 80, CheckHTTPS: 443}

// ParseCheck parses the text after check= in a POOL: a target such as tcp:443, http:/health or
// https:8443/health, followed by name=, status=, word=, redirects= and every= in any order.
func ParseCheck(text string) (c Check, err error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return c, NewReason(ReasonCheckEmpty)
	}
	if err := c.parseTarget(words[0]); err != nil {
		return c, err
	}

	var seen []string
	for _, w := range words[1:] {
		key, value, _ := strings.Cut(w, "=")
		if slices.Contains(seen, key) {
			return c, NewReason(ReasonCheckTwice, key)
		}
		seen = append(seen, key)
		if err := c.parseOption(key, value); err != nil {
			return c, err
		}
	}
	return c, nil
}

// parseTarget parses the kind, port and path.
func (c *Check) parseTarget(w string) error {
	kind, rest, _ := strings.Cut(w, ":")
	c.Kind = strings.ToLower(kind)
	port := rest
	path := ""
	if at := strings.IndexByte(rest, '/'); at >= 0 {
		port = rest[:at]
		path = rest[at:]
	}

	switch c.Kind {
	case CheckTCP:
		if path != "" {
			return NewReason(ReasonCheckPath, w)
		}
	case CheckHTTP, CheckHTTPS:
		if strings.HasPrefix(path, "//") {
			return NewReason(ReasonCheckServer, w, c.Kind)
		}
		if path == "" {
			path = "/"
		}
	default:
		return NewReason(ReasonCheckKind, w)
	}

	if !isPlainText(path, maxCheckPath) && path != "" {
		return NewReason(ReasonCheckPathText, maxCheckPath)
	}
	c.Path = path

	c.Port = standardPorts[c.Kind]
	if port != "" || c.Port == 0 {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return NewReason(ReasonCheckPort, w)
		}
		c.Port = uint16(n)
	}
	return nil
}

// parseOption parses one of the options after the target.
func (c *Check) parseOption(key, value string) error {
	if c.Kind == CheckTCP && key != "every" {
		return NewReason(ReasonCheckTCPOption, key+"="+value)
	}

	switch key {
	case "name":
		n, err := ParseName(strings.TrimSuffix(value, "."))
		name := strings.TrimSuffix(n.Lower().String(), ".")
		if err != nil || !isPlainText(name, MaxName) || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
			return NewReason(ReasonCheckName, value)
		}
		c.Name = name
	case "status":
		return c.parseStatus(value)
	case "word":
		if !isPlainText(value, maxCheckWord) {
			return NewReason(ReasonCheckWord, maxCheckWord)
		}
		c.Word = value
	case "redirects":
		n, err := strconv.Atoi(value)
		if err != nil || n < 0 || n > MaxCheckRedirects {
			return NewReason(ReasonCheckRedirects, value, MaxCheckRedirects)
		}
		c.Redirects = n
	case "every":
		d, err := time.ParseDuration(value)
		isInRange := d >= MinEvery && d <= MaxEvery
		if err != nil || !isInRange || d%time.Second != 0 {
			return NewReason(ReasonCheckEvery, value, MinEvery, MaxEvery)
		}
		c.EveryOther = d
		if d == DefaultEvery {
			c.EveryOther = 0
		}
	default:
		return NewReason(ReasonCheckOption, key)
	}
	return nil
}

// parseStatus parses the value of status=: one status code, or a range such as 200-399.
func (c *Check) parseStatus(value string) error {
	fromText, toText, isRange := strings.Cut(value, "-")
	if !isRange {
		toText = fromText
	}

	from, fromErr := strconv.Atoi(fromText)
	to, toErr := strconv.Atoi(toText)
	isValidRange := 100 <= from && from <= to && to <= 599
	if fromErr != nil || toErr != nil || !isValidRange {
		return NewReason(ReasonCheckStatus, value)
	}

	// The default has only one form, so that equal checks have the same text.
	if from == 200 && to == 299 {
		from = 0
		to = 0
	}
	c.From = from
	c.To = to
	return nil
}

// isPlainText reports whether text has 1 to limit bytes and needs no escaping in a zone file.
func isPlainText(text string, limit int) bool {
	needsEscape := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"';()\`, r) }
	return text != "" && len(text) <= limit && !strings.ContainsFunc(text, needsEscape)
}

// String returns the canonical text of the check. It is the inverse of ParseCheck.
func (c *Check) String() string {
	var b strings.Builder
	b.WriteString(c.Kind + ":")
	if c.Port != standardPorts[c.Kind] {
		b.WriteString(strconv.Itoa(int(c.Port)))
	}
	b.WriteString(c.Path)

	if c.Name != "" {
		b.WriteString(" name=" + c.Name)
	}
	switch c.From {
	case 0:
	case c.To:
		fmt.Fprintf(&b, " status=%d", c.From)
	default:
		fmt.Fprintf(&b, " status=%d-%d", c.From, c.To)
	}
	if c.Word != "" {
		b.WriteString(" word=" + c.Word)
	}
	if c.Redirects != 0 {
		fmt.Fprintf(&b, " redirects=%d", c.Redirects)
	}
	if c.EveryOther != 0 {
		fmt.Fprintf(&b, " every=%ds", c.EveryOther/time.Second)
	}
	return b.String()
}
