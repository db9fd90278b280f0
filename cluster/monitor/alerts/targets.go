// Package alerts reports the problems of a cluster to webhooks, and calls heartbeats.
// cluster/monitor/README.md explains which node sends what.
package alerts

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// MaxURL is the maximum length of a URL in bytes. Encrypted and in base64, it fits into a setting.
	MaxURL = 2048
	// maxHost is the length of the longest domain name with a port.
	maxHost = 260
)

// target is the format of a target in the settings.
type target struct {
	ID     string `json:"id"` // random, so that a restore replaces no target of another cluster
	Host   string `json:"host"`
	Format string `json:"format"`
	Paused bool   `json:"paused,omitempty"`
	Sealed []byte `json:"sealed"` // the URL
}

func (t target) sealContext() []byte { return []byte("eider alert\n" + t.ID + "\n" + t.Host) }

func (t target) describe() webhook.AlertTarget {
	return webhook.AlertTarget{ID: t.ID, Host: t.Host, Format: t.Format, Paused: t.Paused}
}

func (t target) isHeartbeat() bool { return t.Format == webhook.Heartbeat }

// Replacement returns the command that replaces a target whose URL is stolen.
func Replacement(id, host string) string {
	return suggest.Command("eider alert remove %v", id) + "  # after `eider alert add` with a new URL for " + host
}

var targetList = declareTargets()

func declareTargets() *settinglist.List[target] {
	list := settinglist.Declare(settinglist.List[target]{
		Kind: settinglist.Kind{
			Name: "alert target", Plural: "alert targets", First: record.SettingAlert, Limit: record.MaxAlertTargets,
			Counter: settinglist.Counter{Setting: record.SettingAlerts, Lists: 1}, Restore: settinglist.AfterZones,
		},
		Key: func(t target) string { return t.ID },
		Describe: func(label string, t target) string {
			return fmt.Sprintf("%s host=%s format=%s paused=%t", label, t.Host, t.Format, t.Paused)
		},
	})

	list.Content = restoredTargets{list}
	return list
}

// restoredTargets is the settinglist.Content of targetList. It pauses the targets from another cluster: a
// rehearsal of a restore would otherwise call the heartbeat, and hide the loss of the real cluster.
type restoredTargets struct{ *settinglist.List[target] }

// PlanRestore implements settinglist.Content. It replaces no target, so that it never pauses a working one.
func (r restoredTargets) PlanRestore(current, saved settinglist.Reader, _ bool) settinglist.RestorePlan {
	isOtherCluster := consensus.MembersIn(current.Setting).Founding != consensus.MembersIn(saved.Setting).Founding

	list := *r.List
	list.Merge = func(existing, inBackup []target, _ bool) (missing []target, warnings []string) {
		for _, t := range inBackup {
			if slices.ContainsFunc(existing, func(other target) bool { return other.ID == t.ID }) {
				continue
			}

			t.Paused = t.Paused || isOtherCluster
			missing = append(missing, t)
			if t.Paused {
				warnings = append(warnings, "the alert target "+t.Host+" is from another cluster, and is paused; "+
					"unless this is a rehearsal, run `eider alert resume`")
			}
		}
		slices.Sort(warnings)
		return missing, slices.Compact(warnings) // targets may share a host
	}
	return list.PlanRestore(current, saved, true)
}

// Entries implements settinglist.Content. The URL of an ID never changes, but its ciphertext does.
func (r restoredTargets) Entries(view settinglist.Reader) map[string]string {
	entries := map[string]string{}
	for _, t := range r.All(view) {
		entries[t.ID] = t.Host
	}
	return entries
}

// EachSealed passes the encrypted URL of each target to yield. It stops and returns false if yield does.
func EachSealed(view settinglist.Reader, yield func(settinglist.Sealed) bool) bool {
	for slot, t := range targetList.All(view) {
		s := settinglist.Sealed{
			Label: "alert target " + t.Host, AdditionalData: t.sealContext(), Ciphertext: t.Sealed, Setting: targetList.Setting(slot),
			Replacement: func() string { return Replacement(t.ID, t.Host) },
		}
		if !yield(s) {
			return false
		}
	}
	return true
}

// HasTargets reports whether a view has a target, even a paused one.
func HasTargets(view settinglist.Reader) bool { return len(targetList.Sorted(view)) > 0 }

// Targets lists the targets of a view by host.
func (s *Service) Targets(view access.Reader) []webhook.AlertTarget {
	list := []webhook.AlertTarget{}
	for _, t := range targetList.Sorted(view) {
		list = append(list, t.describe())
	}

	slices.SortStableFunc(list, func(a, b webhook.AlertTarget) int { return cmp.Compare(a.Host, b.Host) })
	return list
}

// parseURL checks the URL of a target. Its errors quote nothing, since the URL is a secret.
func parseURL(text string) (*url.URL, error) {
	if len(text) > MaxURL {
		return nil, fmt.Errorf("the URL has %d bytes, but at most %d are possible", len(text), MaxURL)
	}

	lower := strings.ToLower(text)
	if !strings.HasPrefix(lower, "https://") && !strings.HasPrefix(lower, "http://") {
		return nil, errors.New("the URL must start with https:// or http://")
	}

	u, err := url.Parse(text)
	if err != nil || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' }) {
		return nil, errors.New("invalid URL; check its port, and encode spaces and special characters with %")
	}
	if u.Hostname() == "" || len(u.Host) > maxHost || strings.ContainsFunc(u.Host, isForeignToHosts) {
		return nil, errors.New("the URL needs a host name or an IP address; write an international name with xn--")
	}

	if addr, err := netip.ParseAddr(u.Hostname()); err == nil && !isAllowedAddr(addr) {
		return nil, errForbiddenAddr
	}
	return u, nil
}

func isForeignToHosts(r rune) bool {
	isLower := r >= 'a' && r <= 'z'
	isUpper := r >= 'A' && r <= 'Z'
	return !isLower && !isUpper && !strings.ContainsRune("0123456789.-_:[]", r)
}

// hasURL reports whether a target has a URL. It does not if this node cannot decrypt it.
func (s *Service) hasURL(t target, text string) bool {
	stored, err := s.options.Secret.Open(t.sealContext(), t.Sealed)
	return err == nil && string(stored) == text
}

// Add adds a target. If one has the same URL, it gets the format, and is resumed.
func (s *Service) Add(ctx context.Context, in webhook.NewAlertTarget) (record.Result, error) {
	format := cmp.Or(in.Format, webhook.JSON)
	if !slices.Contains([]string{webhook.JSON, webhook.Text, webhook.Heartbeat}, format) {
		return record.Result{}, errors.New("unknown format; valid formats: json, text, heartbeat")
	}

	u, err := parseURL(in.URL)
	if err != nil {
		return record.Result{}, err
	}

	var id [4]byte
	_, _ = rand.Read(id[:]) // never fails
	added := target{ID: hex.EncodeToString(id[:]), Host: strings.ToLower(u.Host), Format: format}
	added.Sealed, err = s.options.Secret.Seal(added.sealContext(), []byte(in.URL))
	if err != nil {
		return record.Result{}, err
	}

	var previous target
	res, err := targetList.Update(ctx, s.options.Cluster, func(edit *settinglist.Edit) error {
		previous = target{} // an earlier attempt may have set it
		for slot, t := range targetList.All(edit) {
			if s.hasURL(t, in.URL) {
				previous = t
				t.Format = format
				t.Paused = false
				targetList.Set(edit, slot, t)
				return nil
			}
		}

		targetList.Add(edit, added)
		return nil
	})
	if err == nil && previous.ID != "" && previous.Format != format {
		operator.Warn(ctx, fmt.Sprintf("the alert target %s already has this URL, so its format was changed from %s to %s; "+
			"a second target needs another URL", previous.ID, previous.Format, format))
	}
	if err == nil && u.Scheme == "http" && !isLoopback(u.Hostname()) {
		operator.Warn(ctx, "with http://, the URL and the messages cross the network unencrypted; prefer https://")
	}
	return res, err
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && addr.IsLoopback())
}

// selectTargets returns the targets with an ID, a host or a URL, or all for an empty text. It returns at
// least one, or an error.
func (s *Service) selectTargets(view settinglist.Reader, text string) ([]target, error) {
	all := targetList.Sorted(view)
	if len(all) == 0 {
		return nil, &access.NotFoundError{What: "an alert target; add one with `eider alert add`"}
	}

	selected := slices.DeleteFunc(all, func(t target) bool {
		hostname := (&url.URL{Host: t.Host}).Hostname()
		hasHost := strings.EqualFold(text, t.Host) || strings.EqualFold(text, hostname)
		isNamed := text == "" || text == t.ID || hasHost
		return !isNamed && !s.hasURL(t, text)
	})
	if len(selected) == 0 { // the text may be a mistyped URL, and is not repeated
		return nil, &access.NotFoundError{What: "an alert target with that ID, host or URL; `eider alert list` shows the targets"}
	}
	return selected, nil
}

// Remove removes one target.
func (s *Service) Remove(ctx context.Context, which webhook.AlertSelection) (record.Result, error) {
	if which.Target == "" {
		return record.Result{}, errors.New("the target is missing; specify its ID, host or URL")
	}

	return targetList.Update(ctx, s.options.Cluster, func(edit *settinglist.Edit) error {
		selected, err := s.selectTargets(edit, which.Target)
		if err != nil {
			return err
		}
		if len(selected) > 1 {
			return fmt.Errorf("%d alert targets have the host %s; name one by its ID, which `eider alert list` shows",
				len(selected), selected[0].Host)
		}

		return targetList.Remove(edit, selected[0].ID, nil)
	})
}

// Resume resumes targets that a restore has paused.
func (s *Service) Resume(ctx context.Context, which webhook.AlertSelection) (record.Result, error) {
	return targetList.Update(ctx, s.options.Cluster, func(edit *settinglist.Edit) error {
		selected, err := s.selectTargets(edit, which.Target)
		for _, t := range selected {
			t.Paused = false
			targetList.Put(edit, t)
		}
		return err
	})
}
