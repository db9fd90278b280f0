package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/util/usertext"
)

// setting is a key whose value the cluster can store for all nodes. Its type and its checks are those
// of its row in keys.go.
type setting struct {
	key     string
	traits  traits
	omitted string // the default, if MarshalJSON omits it
}

type traits uint8

const (
	isList    traits = 1 << iota
	inNode           // the key is valid in the section of a node
	mayDiffer        // hosts have good reasons for different values
	isDuration
)

// settings lists the keys that can be reloaded, and name no file, listener or single node. A key
// follows those on which its validity depends.
var settings = []setting{
	{"auto_zone", 0, ""},
	{"backup.every", isDuration | mayDiffer, ""},
	{"backup.keep", mayDiffer, ""},
	{"check_allow", isList, ""},
	{"external_url", inNode | mayDiffer, ""},
	{"http_proxy_from", isList | inNode | mayDiffer, ""},
	{"limits.notify_rate", 0, fmt.Sprint(defaultNotifyRate)},
	{"limits.pull_memory", mayDiffer, ""},
	{"limits.rrl", 0, ""},
	{"limits.rrl_exempt", isList, ""},
	{"limits.rrl_slip", 0, ""},
	{"limits.tcp_connections", mayDiffer, ""},
	{"limits.tcp_per_client", 0, ""},
	{"limits.transfer_rate", mayDiffer, ""},
	{"limits.transfers", mayDiffer, ""},
	{"limits.update_key_lease_max", isDuration, defaultKeyLeaseMax.String()},
	{"limits.update_lease_max", isDuration, defaultLeaseMax.String()},
	{"limits.update_lease_min", isDuration, defaultLeaseMin.String()},
	{"proxy_from", isList | inNode | mayDiffer, ""},
	{"query_acl.allow", isList, ""},
	{"query_acl.deny", isList, ""},
	{"resolvers", isList | mayDiffer, ""},
	{"second_factor", 0, factorOptional},
	{"stale_limit", isDuration | inNode | mayDiffer, ""},
	{"stale_answer", inNode | mayDiffer, StaleServfail},
	{"top_queries.keep", isDuration | mayDiffer, ""},
	{"top_queries.sample", mayDiffer, fmt.Sprint(defaultTopSample)},
}

// path returns the position of the key in a file, for node id.
func (s setting) path(id string) []string {
	if s.traits&inNode != 0 {
		return []string{"nodes", id, s.key}
	}
	return strings.Split(s.key, ".")
}

// findSetting returns the row of a key. The error distinguishes the other keys of the file from typos.
func findSetting(key string) (setting, error) {
	var keys []string
	for _, s := range settings {
		if s.key == key {
			return s, nil
		}
		keys = append(keys, s.key)
	}
	similar := slices.DeleteFunc(slices.Clone(keys), func(k string) bool {
		return !strings.HasPrefix(k, key+".") && !strings.HasSuffix(k, "."+key)
	})
	if len(similar) > 0 {
		keys = similar
	} else if isFileKey(key) {
		return setting{}, fmt.Errorf("%.80q is not stored in the cluster; edit the configuration file of each node", key)
	}
	return setting{}, fmt.Errorf("unknown setting %.80q; valid settings: %s", key, strings.Join(keys, ", "))
}

// isFileKey reports whether a file can have a key that is not a setting.
func isFileKey(key string) bool {
	group, _, _ := strings.Cut(key, ".")
	if slices.ContainsFunc(settings, func(s setting) bool { return strings.HasPrefix(s.key, group+".") }) {
		c, _ := decodeSettings(nil)
		c.Backup.Dir = BackupOff // the default has no text
		return c.flat(DefaultID)[key] != ""
	}
	all := slices.Concat(new(Config).fields(&Node{}), new(Node).fields())
	return slices.ContainsFunc(all, func(f field) bool { return f.name == group })
}

// NormalizeSetting returns the text in which a value is stored: JSON becomes plain text, with commas
// between the items of a list, and days become hours. It fails if the cluster cannot store the key.
func NormalizeSetting(key, text string) (string, error) {
	s, err := findSetting(key)
	text = formatText(s.parseText(text))
	if s.traits&isDuration != 0 {
		text = usertext.WithoutDays(text)
	}
	return text, err
}

// CheckSettings validates the combination of values, like a file that contains them. It ignores keys
// that are not settings.
func CheckSettings(values map[string]string) error {
	_, err := decodeSettings(values)
	return err
}

// decodeSettings returns the configuration of a minimal file with the given values.
func decodeSettings(values map[string]string) (*Config, error) {
	root := &object{}
	root.put(DefaultRaftLoc, "nodes", DefaultID, "raft_loc")
	root.put(DefaultQueryLoc, "nodes", DefaultID, "query_loc")
	for _, s := range settings {
		if text, ok := values[s.key]; ok {
			root.put(s.parseText(text), s.path(DefaultID)...)
		}
	}
	d := &decoder{}
	c := d.config(root)
	if len(d.problems) == 0 {
		return c, nil
	}
	for i, problem := range d.problems {
		d.problems[i] = strings.TrimPrefix(problem, "nodes."+DefaultID+".")
	}
	return c, errors.New(strings.Join(d.problems, "; "))
}

// SettingValues returns the value of every setting for a node whose file sets none: the stored one in
// its canonical form, else the default.
func SettingValues(stored map[string]string) map[string]string {
	c, _ := decodeSettings(stored) // an invalid value leaves the default
	return c.settingTexts(DefaultID)
}

// settingTexts returns the value of every setting for node id.
func (c *Config) settingTexts(id string) map[string]string {
	texts := map[string]string{}
	flat := c.flat(id)
	for _, s := range settings {
		texts[s.key] = trimDuration(formatText(s.parseText(cmp.Or(flat[strings.Join(s.path(id), ".")], s.omitted))))
	}
	return texts
}

// fileSettings returns the settings that the file has for node id, even if they equal the default. For
// a Config that does not come from Load, these are the values other than the default.
func (c *Config) fileSettings(id string) map[string]string {
	texts := c.settingTexts(id)
	defaults := SettingValues(nil)
	for _, s := range settings {
		isSet := c.source.has(s.path(id)...) || c.source.has(s.key)
		if c.source == nil {
			isSet = texts[s.key] != defaults[s.key] && (texts[s.key] != "" || s.traits&isList != 0)
		}
		if !isSet {
			delete(texts, s.key)
		}
	}
	return texts
}

// settingMayDiffer reports whether nodes can have different values of a key without a mistake.
func settingMayDiffer(key string) bool {
	s, _ := findSetting(key)
	return s.traits&mayDiffer != 0
}

// withStored returns the configuration of node id in a cluster that stores values. The file wins.
// ignored has the reason for each other stored value that has no effect on this node.
func (c *Config) withStored(id string, stored map[string]string) (out *Config, ignored map[string]string) {
	if len(stored) == 0 {
		return c, nil
	}
	values, ignored := mergeSettings(c.fileSettings(id), stored, c.Backup.Dir != BackupOff)
	from, _ := decodeSettings(values)
	out = c.withSettingsOf(from, from.Nodes[0], id)
	out.Backup.Dir = c.Backup.Dir
	if c.Backup.Dir == BackupOff {
		out.Backup = c.Backup
	}
	return out, ignored
}

// mergeSettings returns the values of a file together with the stored ones that fit them, and the
// reason for each stored value that has no effect although the file lacks its key.
func mergeSettings(file, stored map[string]string, hasBackupDir bool) (values, ignored map[string]string) {
	values = map[string]string{}
	ignored = map[string]string{}
	all := map[string]string{}
	maps.Copy(values, file)
	maps.Copy(all, stored)
	maps.Copy(all, file)
	isValid := CheckSettings(all) == nil
	for _, s := range settings {
		text, isStored := stored[s.key]
		if _, isInFile := values[s.key]; isInFile || !isStored {
			continue
		}
		values[s.key] = text
		if strings.HasPrefix(s.key, "backup.") && !hasBackupDir {
			ignored[s.key] = "the configuration file has no directory for backups (backup.dir)"
		}
		if isValid {
			continue
		}
		if err := CheckSettings(values); err != nil {
			ignored[s.key] = err.Error()
			delete(values, s.key)
		}
	}
	return values, ignored
}

// parseText converts a value of the command line to a result of parseTree. It accepts JSON, strings
// without quotes, and lists without brackets.
func (s setting) parseText(text string) any {
	text = strings.TrimSpace(text)
	v, err := parseTree([]byte(text), func(string) {})
	if _, isObject := v.(*object); err != nil || v == nil || isObject {
		v = text
	}
	if _, ok := v.([]any); ok || s.traits&isList == 0 {
		return v
	}
	list := []any{}
	if v == "" {
		return list
	}
	for item := range strings.SplitSeq(formatText(v), ",") {
		list = append(list, strings.TrimSpace(item))
	}
	return list
}

// formatText is the inverse of parseText.
func formatText(v any) string {
	list, ok := v.([]any)
	if !ok {
		return fmt.Sprint(v)
	}
	items := make([]string, len(list))
	for i, item := range list {
		items[i], _ = item.(string)
		if items[i] == "" {
			items[i] = "(" + describe(item) + ")" // stays invalid
		}
	}
	return strings.Join(items, ",")
}

// trimDuration turns "24h0m0s" into "24h". It leaves other text than durations unchanged.
func trimDuration(text string) string {
	if _, err := time.ParseDuration(text); err != nil {
		return text
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(text)
}
