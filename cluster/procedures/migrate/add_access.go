package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/phrase"
)

// accessPerChange is the number of keys or rules in one change. With more, the audit log would not
// name each of them.
const accessPerChange = audit.MaxNamedOps

func (im *Importer) addKeys(ctx context.Context) error {
	var keys []client.Key
	for _, k := range im.keys {
		if k.conflicts {
			text := "the cluster has a key of this name with a different secret, which is unchanged"
			if len(k.skippedRules) > 0 {
				text += fmt.Sprintf("; after replacing it, add its %s: %s",
					phrase.Count(len(k.skippedRules), "access rule"),
					strings.Join(k.skippedRules[:min(len(k.skippedRules), maxShown)], "; "))
			}
			im.fail("key "+k.key.Name.String(), errors.New(text))
		}
		if !k.exists {
			keys = append(keys, client.Key{Name: k.key.Name.String(), Algorithm: k.key.Algorithm, Secret: k.key.Secret})
		}
	}

	added, err := addInBatches(ctx, im, keys, im.Node.AddKeys, im.Node.AddKey)
	im.result.Keys += added
	if err != nil {
		return fmt.Errorf("key %s: %w", keys[added].Name, err)
	}
	return nil
}

func (im *Importer) addRules(ctx context.Context) error {
	added, err := addInBatches(ctx, im, im.rules, im.Node.AddRules, im.Node.AddRule)
	im.result.Rules += added
	if err != nil {
		return fmt.Errorf("rule %s: %w", audit.RuleText(&im.rules[added]), err)
	}
	return nil
}

// addInBatches adds items in their order, and returns the number that precede an error. If the node refuses
// a batch, it adds those items one by one. That finds the refused item.
func addInBatches[T client.Key | access.Rule](
	ctx context.Context, im *Importer, items []T,
	addAll func(context.Context, []T) (client.Changed, error), addOne func(context.Context, T) (client.Changed, error),
) (added int, err error) {
	for batch := range slices.Chunk(items, accessPerChange) {
		err := im.retry(ctx, func(ctx context.Context) error {
			_, err := addAll(ctx, batch)
			return err
		})
		if err == nil {
			added += len(batch)
			continue
		}

		if !isRefusal(err) { // the batch may have been applied
			return added, err
		}

		for _, item := range batch {
			err := im.retry(ctx, func(ctx context.Context) error {
				_, err := addOne(ctx, item)
				return err
			})
			if err != nil {
				return added, err
			}
			added++
		}
	}
	return added, nil
}

// isRefusal reports whether a node has responded that it has not made a change.
func isRefusal(err error) bool {
	response, ok := errors.AsType[*client.RequestError](err)
	return ok && (response.Status < http.StatusInternalServerError || response.Status == http.StatusServiceUnavailable)
}
