package powerdns

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/eider-dns/eider/store/record"
)

// A LUA record of PowerDNS has code that computes its answer, for example
//
//	A "ifportup(443, {'192.0.2.1', '192.0.2.2'})"
//
// This file parses the code, and converts one call of a known function with literal arguments.

// luaAnswer describes the answer of a LUA record of type A or AAAA that calls a known function.
type luaAnswer struct {
	groups      [][]netip.Addr     // the first group with a healthy address is served
	weights     map[netip.Addr]int // each client gets one address; if nil, all are served
	emptyIfDown bool               // if no address is healthy, the answer is empty
	check       record.Check       // no health check if Kind is empty
	warnings    string             // describes the parts that Eider ignores
}

// addWarning appends a message to la.warnings.
func (la *luaAnswer) addWarning(format string, a ...any) {
	if la.warnings != "" {
		la.warnings += "; "
	}
	la.warnings += fmt.Sprintf(format, a...)
}

// Reasons why a LUA record is not imported.
var (
	errUnsupportedCode = errors.New("only PowerDNS can run its code")
	errDisabled        = errors.New("the record is disabled")
	errDifferentChecks = errors.New("the LUA record for the other address family has a different health check")
)

// parseLUA parses the content of a LUA record: a type and quoted code. It never runs the code.
func parseLUA(content string) (kind string, la luaAnswer, err error) {
	kind, quoted, _ := strings.Cut(strings.TrimSpace(content), " ")
	kind = strings.ToUpper(kind)
	if kind != "A" && kind != "AAAA" {
		return kind, la, errUnsupportedCode
	}

	code, ok := joinStrings(quoted)
	if !ok {
		return kind, la, errUnsupportedCode
	}
	call, ok := parseCall(code)
	if !ok {
		return kind, la, errUnsupportedCode
	}
	name, ok := call.Func.(*ast.IdentExpr)
	if !ok {
		return kind, la, errUnsupportedCode
	}

	la, err = convertCall(strings.ToLower(name.Value), call.Args)
	for _, group := range la.groups {
		for _, a := range group {
			if a.Is4() != (kind == "A") {
				return kind, la, fmt.Errorf("%v is not a valid address for type %s", a, kind)
			}
		}
	}
	return kind, la, err
}

// parseCall returns the function call of a program that only assigns the arguments to local
// variables and returns the result of the call. Code with statements starts with a semicolon; other
// code is an expression.
func parseCall(code string) (*ast.FuncCallExpr, bool) {
	statements, ok := strings.CutPrefix(code, ";")
	if !ok {
		statements = "return " + code
	}
	chunk, err := parse.Parse(strings.NewReader(statements), "LUA")
	if err != nil || len(chunk) == 0 {
		return nil, false
	}

	values := make(map[string]ast.Expr)
	for _, s := range chunk[:len(chunk)-1] {
		local, ok := s.(*ast.LocalAssignStmt)
		if !ok || len(local.Names) != len(local.Exprs) {
			return nil, false
		}
		for i, name := range local.Names {
			values[name] = local.Exprs[i]
		}
	}

	ret, ok := chunk[len(chunk)-1].(*ast.ReturnStmt)
	if !ok || len(ret.Exprs) != 1 {
		return nil, false
	}
	call, ok := ret.Exprs[0].(*ast.FuncCallExpr)
	if !ok {
		return nil, false
	}

	for i, arg := range call.Args {
		if name, ok := arg.(*ast.IdentExpr); ok && values[name.Value] != nil {
			call.Args[i] = values[name.Value]
		}
	}
	return call, true
}

// joinStrings concatenates the quoted strings of a record, and removes the backslash before a
// character. It returns false if the text is malformed, or the result is empty.
func joinStrings(text string) (string, bool) {
	var b strings.Builder
	for text = strings.Trim(text, " \t()"); text != ""; text = strings.TrimLeft(text, " \t") {
		if text[0] != '"' {
			return "", false
		}

		i := 1
		for ; i < len(text) && text[i] != '"'; i++ {
			if text[i] == '\\' && i+1 < len(text) {
				i++
			}
			b.WriteByte(text[i])
		}
		if i == len(text) {
			return "", false
		}
		text = text[i+1:]
	}
	return b.String(), b.Len() > 0
}

// convertCall converts a call of a PowerDNS function, whose name is in lower case.
func convertCall(function string, args []ast.Expr) (la luaAnswer, err error) {
	arg := func(i int) ast.Expr {
		if i < len(args) {
			return args[i]
		}
		return nil
	}

	switch function {
	case "all", "pickrandom", "pickhashed":
		la.groups, err = parseGroups(arg(0))
	case "pickrandomsample":
		la.groups, err = parseGroups(arg(1))
	case "pickwrandom", "pickwhashed":
		err = la.parseWeights(arg(0))
	case "ifportup":
		port, _ := intLiteral(arg(0))
		if la.groups, err = parseGroups(arg(1)); err == nil {
			la.check, err = record.ParseCheck(fmt.Sprintf("tcp:%d", port))
		}
		la.applyOptions(arg(2))
	case "ifurlup":
		target, _ := stringLiteral(arg(0))
		if la.groups, err = parseGroups(arg(1)); err == nil {
			la.check, err = urlCheck(target)
		}
		la.applyOptions(arg(2))
	default:
		return la, errUnsupportedCode
	}
	return la, err
}

// urlCheck returns the health check that requests a URL. It follows redirects, as PowerDNS does.
func urlCheck(target string) (record.Check, error) {
	u, err := url.Parse(target)
	if err != nil || u.Hostname() == "" {
		return record.Check{}, fmt.Errorf("invalid URL %.80q", target)
	}
	port := u.Port()
	check := u.Scheme + ":" + port + "/" + strings.TrimPrefix(u.RequestURI(), "/")
	if _, err := netip.ParseAddr(u.Hostname()); err != nil {
		check += " name=" + u.Hostname()
	}
	return record.ParseCheck(check + fmt.Sprintf(" status=200 redirects=%d", record.MaxCheckRedirects))
}

// applyOptions converts the health check options of a call. Selectors are ignored: Eider serves all
// healthy addresses.
func (la *luaAnswer) applyOptions(e ast.Expr) {
	table, ok := e.(*ast.TableExpr)
	if !ok {
		return
	}
	for _, f := range table.Fields {
		key, _ := stringLiteral(f.Key)
		value, ok := stringLiteral(f.Value)
		if !ok {
			n, _ := intLiteral(f.Value)
			value = strconv.Itoa(n)
		}

		more := ""
		switch key {
		case "stringmatch":
			more = " word=" + value
		case "httpcode":
			more = " status=" + value
		case "interval":
			more = " every=" + value + "s"
		case "selector", "backupSelector":
			switch {
			case key == "backupSelector" && value == "empty":
				la.emptyIfDown = true
			case value != "all" && value != "random" && value != "hashed":
				la.addWarning("the client's location is ignored")
			}
			continue
		case "timeout", "source": // Eider has its own timeout and source address for probes
			continue
		default:
			la.addWarning("option %.40s is ignored", key)
			continue
		}

		// Append the option to the text of the check, and parse it again.
		base := la.check
		if key == "httpcode" {
			base.From = 0 // the range of accepted statuses, which the option replaces
			base.To = 0
		}
		check, err := record.ParseCheck(base.String() + more)
		if err != nil || strings.ContainsAny(value, " \t\r\n") { // text after a space would be parsed as another option
			la.addWarning("option %s=%.40q is ignored", key, value)
			continue
		}
		la.check = check
	}
}

// parseGroups parses a table of addresses, or a table of such tables.
func parseGroups(e ast.Expr) (groups [][]netip.Addr, err error) {
	table, ok := e.(*ast.TableExpr)
	if !ok || len(table.Fields) == 0 {
		return nil, errUnsupportedCode
	}
	if _, nested := table.Fields[0].Value.(*ast.TableExpr); !nested {
		group, err := parseAddresses(table)
		return [][]netip.Addr{group}, err
	}

	for _, f := range table.Fields {
		inner, ok := f.Value.(*ast.TableExpr)
		if !ok {
			return nil, errUnsupportedCode
		}
		group, err := parseAddresses(inner)
		if err != nil {
			return nil, err
		}
		groups = append(groups, group)
	}
	return groups, nil
}

func parseAddresses(table *ast.TableExpr) (out []netip.Addr, err error) {
	for _, f := range table.Fields {
		a, err := parseAddress(f)
		if err != nil {
			return nil, err
		}
		out = append(out, a)
	}
	return out, nil
}

// parseAddress parses a table entry that is a string literal without a key.
func parseAddress(f *ast.Field) (netip.Addr, error) {
	value, ok := stringLiteral(f.Value)
	if !ok || f.Key != nil {
		return netip.Addr{}, errUnsupportedCode
	}
	return netip.ParseAddr(value)
}

// parseWeights parses {{15, '192.0.2.1'}, {100, '198.51.100.5'}}. In Eider, a client always gets
// the same address, even if PowerDNS picks one at random for each query.
func (la *luaAnswer) parseWeights(e ast.Expr) error {
	table, ok := e.(*ast.TableExpr)
	if !ok || len(table.Fields) == 0 {
		return errUnsupportedCode
	}

	var group []netip.Addr
	la.weights = make(map[netip.Addr]int)
	maxWeight := 0
	for _, f := range table.Fields {
		pair, ok := f.Value.(*ast.TableExpr)
		if !ok || len(pair.Fields) != 2 {
			return errUnsupportedCode
		}
		weight, ok := intLiteral(pair.Fields[0].Value)
		if !ok || weight < 0 {
			return errUnsupportedCode
		}
		a, err := parseAddress(pair.Fields[1])
		if err != nil {
			return err
		}

		group = append(group, a)
		la.weights[a] = weight
		maxWeight = max(maxWeight, weight)
	}
	la.groups = [][]netip.Addr{group}

	if maxWeight <= record.MaxWeight {
		return nil
	}
	for a, weight := range la.weights {
		if weight > 0 { // must not be rounded to zero
			la.weights[a] = max(1, int(math.Round(float64(weight)*record.MaxWeight/float64(maxWeight))))
		}
	}
	la.addWarning("weights are scaled to at most %d and rounded", record.MaxWeight)
	return nil
}

func stringLiteral(e ast.Expr) (string, bool) {
	s, ok := e.(*ast.StringExpr)
	if !ok {
		return "", false
	}
	return s.Value, true
}

func intLiteral(e ast.Expr) (int, bool) {
	n, ok := e.(*ast.NumberExpr)
	if !ok {
		return 0, false
	}
	v, err := strconv.Atoi(n.Value)
	return v, err == nil
}
