package command

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

// ZonesFromInputHelp explains the argument of ParseZones.
const ZonesFromInputHelp = "With - as ZONE, it reads the first word of each line of standard input, and treats each zone on its own."

const (
	// progressInterval is the time between two reports of the progress.
	progressInterval = 2 * time.Second
	// retryPause is the time before a request is repeated for a zone.
	retryPause = 250 * time.Millisecond
	// maxUnavailableZones is the number of consecutive zones that the cluster may fail to serve. After
	// that, waiting for each further zone would only take long.
	maxUnavailableZones = 3
)

// ReadsZones reports whether the command gets its zones from standard input.
func ReadsZones(c *cli.Context) bool { return c.Args().First() == "-" }

// ParseZones parses the first argument: a zone, or - for those on standard input, without duplicates.
// The other parameters are those of cmdline.CheckArgs.
func ParseZones(c *cli.Context, low, high int, what string) (zones []record.Name, err error) {
	if !ReadsZones(c) || cmdline.CheckArgs(c, low, high, what) != nil {
		apex, err := cmdline.FirstNameArg(c, "ZONE", low, high, what)
		return []record.Name{apex}, err
	}

	isListed := map[record.Name]bool{}
	hasWarned := false
	lines := bufio.NewScanner(usertext.NewReader(c.App.Reader))
	for number := 1; lines.Scan() && lines.Err() == nil; number++ {
		words := strings.Fields(lines.Text())
		if len(words) == 0 || words[0][0] == '#' || words[0][0] == ';' {
			continue
		}

		where := fmt.Sprintf("line %d of standard input", number)
		name := withoutListSyntax(words[0])
		if name == "" {
			continue
		}

		if !hasWarned && hasSeveralNames(name, words[1:]) {
			hasWarned = true
			output.Warning(c, "%s seems to have several names, but only %q is read as a zone; write one zone on each line", where, name)
		}

		apex, err := cmdline.ParseName(c, where, name)
		if err != nil {
			return nil, err
		}
		if !isListed[apex.Lower()] {
			isListed[apex.Lower()] = true
			zones = append(zones, apex)
		}
	}

	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("standard input: %w", err)
	}
	return zones, nil
}

// hasSeveralNames reports whether the first word of a line is a list, or is followed by a domain name.
func hasSeveralNames(first string, rest []string) bool {
	if strings.ContainsAny(first, ",;") && zonefile.CheckTypedName(first) != nil {
		return true
	}
	return len(rest) > 0 && net.ParseIP(rest[0]) == nil && zonefile.DomainSuffix(withoutListSyntax(rest[0]))
}

// withoutListSyntax removes the quotes, the brackets and the comma that a name has in JSON or CSV.
func withoutListSyntax(word string) string {
	if strings.Contains(word, `\`) { // these characters may be escaped
		return word
	}

	if !strings.HasSuffix(word, ".") { // Eider prints names with a final dot, and without such syntax
		word = strings.TrimPrefix(strings.TrimRight(word, ",]"), "[")
	}
	for _, quote := range []string{`"`, "'"} {
		if strings.Count(word, quote) == 2 && strings.HasPrefix(word, quote) && strings.HasSuffix(word, quote) {
			return strings.Trim(word, quote)
		}
	}
	return word
}

// Skipped is the error of a request that has nothing to do for its zone, and is no failure. Its text is
// the reason, without the name of the zone.
type Skipped string

func (s Skipped) Error() string { return string(s) }

// ForEachZone repeats a request for the zones of ParseZones.
type ForEachZone struct {
	Request RequestFunc[record.Name]

	// Changes gives each zone its own --timeout, and lets an interrupt wait for the current zone.
	Changes bool
	// IsRepeatable means that a change may be sent again although its outcome is unknown.
	IsRepeatable bool
	// SkipsExternallySigned omits the zones that another server signs.
	SkipsExternallySigned bool
	// NeedsFirst omits all other zones if the request for the first one fails.
	NeedsFirst bool
}

// Run is a RequestFunc. For a zone on the command line, it only calls Request. For those from standard
// input, it continues after a failure, and ends with a summary.
func (f ForEachZone) Run(ctx context.Context, c *cli.Context, node *client.Client, zones []record.Name) error {
	if !ReadsZones(c) {
		return f.Request(ctx, c, node, zones[0])
	}
	if len(zones) == 0 {
		output.Notice(c, "standard input names no zone")
		return nil
	}

	isExternal, err := f.externallySigned(ctx, node)
	if err != nil {
		return err
	}

	var summary zoneSummary
	defer summary.print(c)

	unavailable := 0
	reported := time.Now()
	for i, apex := range zones {
		if c.Context.Err() != nil || unavailable == maxUnavailableZones {
			return summary.stopped(zones, i)
		}
		if time.Since(reported) >= progressInterval {
			reported = time.Now()
			output.Notice(c, "%d of %d zones done", i, len(zones))
		}
		if isExternal[apex.Lower().String()] {
			summary.add(c, apex.String(), Skipped("signed by another server"))
			continue
		}

		zoneCtx := operator.WithWarnings(ctx)
		err := f.requestWithRetries(zoneCtx, c, node, apex)
		summary.add(c, apex.String(), err)
		summary.addWarnings(apex.String(), operator.WarningsOf(zoneCtx))

		isRequired := f.NeedsFirst && i == 0 && len(zones) > 1
		if isRequired && err != nil {
			return summary.stopped(zones, 1)
		}

		if isUnavailable(err) {
			unavailable++
		} else {
			unavailable = 0
		}
	}
	return summary.failure(len(zones))
}

// externallySigned returns the names of the zones to skip, in lower case.
func (f ForEachZone) externallySigned(ctx context.Context, node *client.Client) (map[string]bool, error) {
	isExternal := map[string]bool{}
	if !f.SkipsExternallySigned {
		return isExternal, nil
	}

	_, err := node.FilterZones(ctx, client.ZoneFilter{Signing: client.ExternallySignedZones}, "", func(z client.ZoneInfo) error {
		isExternal[strings.ToLower(z.Zone)] = true
		return nil
	})
	return isExternal, err
}

// requestWithRetries sends the request for one zone. It repeats it during an election.
func (f ForEachZone) requestWithRetries(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	patience := option.DefaultTimeout
	if f.Changes {
		patience = cmp.Or(c.Duration("timeout"), option.DefaultTimeout)

		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
	}

	end := time.Now().Add(patience)
	for {
		err := f.Request(ctx, c, node, apex)
		if !isUnavailable(err) || ctx.Err() != nil || time.Until(end) < 2*retryPause {
			return err
		}

		isHarmless := !f.Changes || f.IsRepeatable || operator.OutcomeOf(err) == operator.NotDone
		if !isHarmless || !sleep.For(c.Context, retryPause) {
			return err
		}
	}
}

// isUnavailable reports whether an error may be a failure of the cluster or the connection, and not of one zone.
func isUnavailable(err error) bool {
	if response, ok := errors.AsType[*client.RequestError](err); ok {
		return response.Status == http.StatusServiceUnavailable || response.Status == http.StatusGatewayTimeout
	}

	_, isNetwork := errors.AsType[*net.OpError](err)
	return isNetwork || operator.OutcomeOf(err) != operator.Failed
}
