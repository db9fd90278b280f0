package recordcmd

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// completionTimeout limits the time for which Tab waits for the list of zones.
const completionTimeout = 3 * time.Second

// completeLine returns the words that can replace the last one of a text: verbs, names in zones, or
// types. zones returns the names of all zones with the final dot.
func completeLine(text string, zones func() []string) []string {
	start := strings.LastIndexAny(text, " \t") + 1
	word := text[start:]
	previous := strings.Fields(text[:start])
	verbs := append(console.Verbs(), "EXIT", "LIST")
	if len(previous) == 0 {
		return withPrefix(verbs, strings.ToUpper(word))
	}

	verb := console.LineVerb(text)
	if verb != "LIST" && !slices.Contains(verbs, verb+":") {
		return nil
	}
	if len(previous) == 1 {
		return completeName(word, zones())
	}

	isType := func(word string) bool {
		_, ok := zonefile.ParseType(word)
		return ok
	}
	switch {
	case !slices.ContainsFunc(previous[2:], isType):
		return withPrefix(typeNames(), strings.ToUpper(word))
	case word != "": // a target, as of a CNAME
		return completeName(word, zones())
	}
	return nil
}

func withPrefix(words []string, prefix string) []string {
	slices.Sort(words)
	return slices.DeleteFunc(words, func(word string) bool { return !strings.HasPrefix(word, prefix) })
}

// completeName completes the longest end of a name with which zones start: www.ex becomes
// www.example.org.
func completeName(name string, zones []string) (names []string) {
	for start := 0; ; {
		for _, zone := range zones {
			if zone != "." && strings.HasPrefix(strings.ToLower(zone), strings.ToLower(name[start:])) {
				names = append(names, name[:start]+strings.TrimSuffix(zone, "."))
			}
		}

		dot := strings.IndexByte(name[start:], '.')
		if len(names) > 0 || dot < 0 {
			return names
		}
		start += dot + 1
	}
}

// lastNamedType is above the types that have a mnemonic and are in use.
const lastNamedType = 300

func typeNames() []string {
	names := []string{zonefile.TypeString(record.TypePool), zonefile.TypeString(record.TypeAlias)}
	for t := record.Type(1); t < lastNamedType; t++ {
		if name := zonefile.InputMnemonic(t); !t.Meta() && !strings.HasPrefix(name, "TYPE") {
			names = append(names, name)
		}
	}
	return names
}

// zoneNames returns the names of all zones, or none: with a part of them, Tab could choose a wrong one.
func zoneNames(ctx context.Context, node *client.Client) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()

	_, err := node.Zones(ctx, func(z client.ZoneInfo) error {
		names = append(names, z.Zone)
		return nil
	})
	if err != nil {
		return nil
	}
	return names
}
