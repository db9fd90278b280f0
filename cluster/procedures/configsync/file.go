package configsync

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
)

// These limits are in bytes.
const (
	maxFileSize       = 64 << 20
	maxSecretFileSize = 16 << 10
)

// File is a declared configuration. If it has errors, it holds its valid parts.
type File struct {
	path  string
	owner record.OwnerID
	zones []zone
	keys  []key
	views []clientView
	rules []rule

	text     []byte // without comments
	problems []problem
}

type zone struct {
	apex     record.Name
	offset   int
	file     string            // empty if the sync manages no records
	settings map[string]string // as the file has them
	wanted   map[string]string // see [zoneconfig.NormalizeSetting]
	ops      []record.Op       // of the settings
}

type key struct {
	name      string
	offset    int // of the source of its secret
	algorithm string
	file, env string // one is the source of its secret
}

type clientView struct {
	record.ClientView
	offset int
}

type rule struct {
	access.Rule
	name   string // see [declared.RuleName]
	offset int
}

// problem is an error at an offset of the file.
type problem struct {
	offset int
	text   string
}

// InvalidError lists all errors in a file, and in the files and secrets that it names.
type InvalidError []error

func (e InvalidError) Error() string {
	return "the file is invalid, so nothing was changed:\n" + errors.Join(e...).Error()
}

// Err returns the errors that were found without reading zone files and secrets, or nil.
func (f *File) Err() error { return f.errorWith(nil, nil) }

// errorWith is Err with further problems, and with the error of the zone files, which may be nil.
func (f *File) errorWith(more []problem, zoneFiles error) error {
	problems := slices.Concat(f.problems, more)
	slices.SortStableFunc(problems, func(a, b problem) int { return cmp.Compare(a.offset, b.offset) })

	var invalid InvalidError
	line := 1
	lineStart := 0
	next := 0
	for _, p := range problems {
		for ; next < p.offset; next++ {
			if f.text[next] == '\n' {
				line++
				lineStart = next + 1
			}
		}
		invalid = append(invalid, fmt.Errorf("%s:%d:%d: %s", f.path, line, p.offset-lineStart+1, operator.Sanitize(p.text)))
	}

	if zoneFiles != nil {
		invalid = append(invalid, zoneFiles)
	}
	if len(invalid) == 0 {
		return nil
	}
	return invalid
}

// RuleParser parses a rule as `eider acl add` takes it.
type RuleParser func(text string) (access.Rule, error)

// ReadFile reads a declared configuration, but neither its zone files nor its secrets. It only fails if the
// file is no JSON; see [File.Err] for other errors.
func ReadFile(path string, parseRule RuleParser) (*File, error) {
	data, err := usertext.ReadFile(path, maxFileSize)
	if err != nil {
		return nil, err
	}

	f := &File{path: path}
	if f.text, err = config.StandardJSON(data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	root, err := parseJSON(f.text)
	if err != nil {
		return nil, fmt.Errorf("%s: invalid JSON: %w", path, err)
	}

	f.readRoot(root, parseRule)
	return f, nil
}

func (f *File) problemf(at jsonValue, format string, args ...any) {
	f.problems = append(f.problems, problem{at.offset, fmt.Sprintf(format, args...)})
}

// eachMember calls read for the members of an object, but not for repeated ones. what describes the object.
func (f *File) eachMember(object jsonValue, what string, read func(name, value jsonValue)) {
	if object.kind != '{' {
		f.problemf(object, "%s: expected an object in braces", what)
		return
	}

	isSeen := map[string]bool{}
	for member := range slices.Chunk(object.items, 2) {
		name := member[0]
		if isSeen[name.text] {
			f.problemf(name, "%s: %q is repeated; remove one", what, phrase.Truncate(name.text))
			continue
		}
		isSeen[name.text] = true
		read(name, member[1])
	}
}

// stringsOf returns the strings in a list.
func (f *File) stringsOf(list jsonValue, what string) (texts []jsonValue) {
	if list.kind != '[' {
		f.problemf(list, "%s: expected a list of strings in brackets", what)
		return nil
	}
	return slices.DeleteFunc(list.items, func(item jsonValue) bool { return !f.isString(item, what) })
}

func (f *File) isString(value jsonValue, what string) bool {
	if value.kind != '"' {
		f.problemf(value, "%s: expected a string in double quotes", what)
	}
	return value.kind == '"'
}

// resolve returns a path of the file relative to the working directory.
func (f *File) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(filepath.Dir(f.path), path)
}

func (f *File) readRoot(root jsonValue, parseRule RuleParser) {
	hasOwner := false
	f.eachMember(root, "the file", func(name, value jsonValue) {
		switch name.text {
		case "owner":
			hasOwner = true
			f.readOwner(value)
		case "zones":
			f.eachMember(value, name.text, f.readZone)
		case "keys":
			f.eachMember(value, name.text, f.readKey)
		case "views":
			f.eachMember(value, name.text, f.readView)
		case "rules":
			f.readRules(value, parseRule)
		default:
			f.problemf(name, "unknown member %q; valid members: owner, zones, keys, views, rules", phrase.Truncate(name.text))
		}
	})

	if !hasOwner && root.kind == '{' {
		f.problemf(root, `the owner is missing; add for example "owner": "git"`)
	}

	f.zones = withoutRepeats(f, f.zones, func(z *zone) (string, int) { return "zone " + z.apex.Lower().String(), z.offset })
	f.keys = withoutRepeats(f, f.keys, func(k *key) (string, int) { return "key " + k.name, k.offset })
	f.rules = withoutRepeats(f, f.rules, func(r *rule) (string, int) { return "rule " + r.name, r.offset })
	f.checkLimit(root, len(f.keys), record.MaxCredentials, "keys")
	f.checkLimit(root, len(f.rules), record.MaxCredentials, "rules")
	f.checkLimit(root, len(f.views), record.MaxViews, "views")
}

// withoutRepeats reports and removes the items that are only spelled differently from an earlier one.
func withoutRepeats[T any](f *File, items []T, identify func(*T) (name string, offset int)) []T {
	isSeen := make(map[string]bool, len(items))
	return slices.DeleteFunc(items, func(item T) bool {
		name, offset := identify(&item)
		isRepeated := isSeen[name]
		if isRepeated {
			f.problemf(jsonValue{offset: offset}, "the %s is repeated; remove one", name)
		}
		isSeen[name] = true
		return isRepeated
	})
}

func (f *File) checkLimit(root jsonValue, count, limit int, plural string) {
	if count > limit {
		f.problemf(root, "the file has %d %s; a cluster can have at most %d", count, plural, limit)
	}
}

func (f *File) readOwner(value jsonValue) {
	if !f.isString(value, "owner") {
		return
	}

	var err error
	if f.owner, err = declared.ParseOwner(value.text); err != nil {
		f.problemf(value, "%v", err)
	}
}

func (f *File) readZone(name, object jsonValue) {
	what := "zone " + phrase.Truncate(name.text)
	apex, err := parseApex(name.text)
	if err != nil {
		f.problemf(name, "%s: %v", what, err)
	}

	z := zone{apex: cmp.Or(apex, record.Root), offset: name.offset}
	f.eachMember(object, what, func(member, value jsonValue) {
		switch {
		case !f.isString(value, what+": "+phrase.Truncate(member.text)):
		case member.text == "file":
			z.file = f.findZoneFile(value, what)
		default:
			if err := z.addSetting(member.text, value.text); err != nil {
				f.problemf(member, "%s: %v", what, err)
			}
		}
	})

	if z.file != "" && z.wanted["primaries"] != "" {
		f.problemf(name, `%s: a secondary zone gets its records from its primaries; remove "file" or "primaries"`, what)
	}
	if err == nil {
		f.zones = append(f.zones, z)
	}
}

func parseApex(text string) (record.Name, error) {
	text, err := zoneload.ZoneText(text)
	if err != nil {
		return "", err
	}
	return zoneload.ParseNewZone(text)
}

// findZoneFile returns the path of a zone file, or "" if there is no such file.
func (f *File) findZoneFile(value jsonValue, what string) string {
	path := f.resolve(value.text)
	info, err := os.Stat(path)
	switch {
	case err != nil:
		f.problemf(value, "%s: %v; paths are relative to this file", what, err)
	case !info.Mode().IsRegular():
		f.problemf(value, "%s: %s is not a regular file; name one zone file", what, path)
	default:
		return path
	}
	return ""
}

func (z *zone) addSetting(name, text string) error {
	if strings.Contains(name, "=") {
		return fmt.Errorf(`invalid setting %q; write its name and its value separately, as in "dnssec": "on"`, phrase.Truncate(name))
	}

	op, wanted, err := zoneconfig.NormalizeSetting(z.apex, name, text)
	if err != nil {
		return err
	}

	if z.settings == nil {
		z.settings = map[string]string{}
		z.wanted = map[string]string{}
	}
	z.settings[name] = text
	z.wanted[name] = wanted
	z.ops = append(z.ops, op)
	return nil
}

func (f *File) readKey(name, object jsonValue) {
	keyName, err := record.ParseName(name.text)
	if err = cmp.Or(err, tsig.CheckName(keyName)); err != nil {
		f.problemf(name, "key: %v", err) // the name may contain a secret
		return
	}

	k := key{name: keyName.Lower().String(), offset: name.offset, algorithm: tsig.SHA256.String()}
	what := "key " + phrase.Truncate(name.text)
	earlierProblems := len(f.problems)
	f.eachMember(object, what, func(member, value jsonValue) {
		switch {
		case !f.isString(value, what+": "+phrase.Truncate(member.text)):
		case member.text == "algorithm":
			k.algorithm = f.readAlgorithm(value, what)
		case member.text == "secret_file" && value.text != "":
			k.file = f.resolve(value.text)
			k.offset = value.offset
		case member.text == "secret_env":
			k.env = value.text
			k.offset = value.offset
		case member.text != "secret_file":
			f.problemf(member, "%s: unknown member %q; valid members: secret_file, secret_env, algorithm",
				what, phrase.Truncate(member.text))
		}
	})

	hasOneSource := (k.file == "") != (k.env == "")
	switch {
	case hasOneSource:
		f.keys = append(f.keys, k)
	case len(f.problems) == earlierProblems:
		f.problemf(name, `%s: name the source of its secret, with either "secret_file" or "secret_env"`, what)
	}
}

// readAlgorithm returns an algorithm as the cluster lists it.
func (f *File) readAlgorithm(value jsonValue, what string) string {
	algorithm, minMAC, err := tsig.ParseAlgorithm(value.text)
	if err != nil {
		// The error of the parser quotes the value, which may be ALGORITHM:SECRET.
		f.problemf(value, `%s: invalid algorithm; write only its name, such as "hmac-sha256" or "hmac-sha512"`, what)
		return ""
	}
	return (&tsig.Key{Algorithm: algorithm, MinMAC: minMAC}).AlgorithmText()
}

func (f *File) readView(name, list jsonValue) {
	what := "view " + phrase.Truncate(name.text)
	v := clientView{Name: name.text, offset: name.offset}
	if err := zoneconfig.NormalizeClientView(&v.ClientView); err != nil {
		f.problemf(name, "%v", err)
		v.Name = "invalid" // for the checks of its clients
	}
	if list.kind == '[' && len(list.items) == 0 {
		f.problemf(list, `%s: it has no clients; list for example "10.0.0.0/8", or remove the view`, what)
	}

	for _, word := range f.stringsOf(list, what) {
		if err := f.addClients(&v.ClientView, word.text); err != nil {
			f.problemf(word, "%s: %v", what, err)
		}
	}
	f.views = append(f.views, v)
}

// addClients adds a word of `eider view set` to a view, unless it is invalid or an earlier view has these clients.
func (f *File) addClients(v *record.ClientView, word string) error {
	added := record.ClientView{Name: v.Name}
	if err := cmp.Or(zoneconfig.AddViewClients(&added, word), zoneconfig.NormalizeClientView(&added)); err != nil {
		return err
	}

	for _, other := range f.views {
		if err := zoneconfig.CheckNoCommonClients(&added, &other.ClientView); err != nil {
			return err
		}
	}
	return cmp.Or(zoneconfig.AddViewClients(v, word), zoneconfig.NormalizeClientView(v))
}

func (f *File) readRules(list jsonValue, parseRule RuleParser) {
	for _, text := range f.stringsOf(list, "rules") {
		r, err := parseRule(text.text)
		if err != nil {
			f.problemf(text, "rule: %v", err)
			continue
		}
		f.rules = append(f.rules, rule{Rule: r, name: declared.RuleName(r), offset: text.offset})
	}
}

// readSecrets returns the keys with their secrets, and the problems of the others.
func (f *File) readSecrets() (keys []client.Key, problems []problem) {
	for _, k := range f.keys {
		secret, err := k.readSecret()
		if err != nil {
			problems = append(problems, problem{k.offset, fmt.Sprintf("key %s: %v", k.name, err)})
			continue
		}
		keys = append(keys, client.Key{Name: k.name, Algorithm: k.algorithm, Secret: base64.StdEncoding.EncodeToString(secret)})
	}
	return keys, problems
}

// readSecret names neither the file nor the variable in an error, since a user may have put the secret there.
func (k *key) readSecret() ([]byte, error) {
	source := "its variable"
	text := os.Getenv(k.env)
	if k.file != "" {
		source = "its file"
		data, err := usertext.ReadFile(k.file, maxSecretFileSize)
		if pathErr, ok := errors.AsType[*os.PathError](err); ok {
			return nil, fmt.Errorf("cannot read the file of its secret: %w; paths are relative to this file", pathErr.Err)
		}
		if err != nil {
			return nil, err
		}
		text = string(data)
	}

	secret, err := tsig.ParseSecret(strings.TrimSpace(text))
	switch {
	case err != nil:
		return nil, err
	case len(secret) == 0:
		return nil, fmt.Errorf("%s has no secret; give it for example the output of `head -c 32 /dev/urandom | base64`", source)
	case len(secret) > tsig.MaxSecret:
		return nil, fmt.Errorf("the secret has %d bytes; the maximum is %d", len(secret), tsig.MaxSecret)
	}
	return secret, nil
}

// sources returns the zone files.
func (f *File) sources() (sources []zoneload.Source) {
	for _, z := range f.zones {
		if z.file != "" {
			sources = append(sources, zoneload.Source{Path: z.file, Zone: z.apex, Origin: z.apex, IncludeAny: true})
		}
	}
	return sources
}
