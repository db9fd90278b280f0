package browser_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// This test stages random edits in a small zone, lets another writer interfere, and commits. The last octet of an
// address identifies its record through all edits, so the test can tell what each record has lost on its way.

// shownRecord is an A record, as the review shows it or as the server stores it.
type shownRecord struct {
	Address string
	TTL     int
	Owner   string
	Hours   int // until the end of its lease; 0: it is permanent
}

type shownRRset struct {
	Records  []shownRecord
	Comments []string
}

// shownZone has the RRsets of type A by their relative names.
type shownZone map[string]shownRRset

// readStored is a function that returns the shownZone of a zone.
const readStored = `async (zone) => {
	const { rrsets } = await (await fetch('/eider/v1/zones/' + zone + '/rrsets?type=A&details=1')).json();
	const describe = (set, address) => {
		const { owned_by = '', expires } = set.claims?.find((claim) => claim.record === address) ?? {};
		const hours = expires ? Math.round((Date.parse(expires) - Date.now()) / 3600e3) : 0;
		return { address, ttl: set.ttl, owner: owned_by.replace('user:', ''), hours };
	};
	return Object.fromEntries(rrsets.map((set) => [set.name.split('.')[0], {
		records: set.records.toSorted().map((address) => describe(set, address)),
		comments: (set.comments ?? []).map((c) => c.text),
	}]));
}`

// readReview evaluates to the shownZone of the RRsets that the review changes.
const readReview = `(() => {
	const describe = (text) => {
		const [, amount, unit, address] = /^(\d+)([mh]) (\S+)/.exec(text);
		const end = /expires (.*)\)/.exec(text)?.[1];
		const hours = end ? Math.round((Date.parse(end.replace(/\s/g, ' ')) - Date.now()) / 3600e3) : 0;
		return { address, ttl: amount * { m: 60, h: 3600 }[unit], owner: /owner (\w+)/.exec(text)?.[1] ?? '', hours };
	};
	const isContent = (n) => !['B', 'DEL'].includes(n.nodeName);
	const textOf = (line) => [...line.childNodes].filter(isContent).map((n) => n.textContent).join('').trim();
	const changed = [...document.querySelectorAll('dialog .rrset')].filter((block) => !block.innerText.includes('stays as it is'));
	return Object.fromEntries(changed.map((block) => {
		const lines = [...block.querySelectorAll('p.mono:not(.minus)')].map(textOf);
		return [block.querySelector('h4 b').textContent, {
			records: lines.filter((text) => text[0] !== ';').map(describe).sort((a, b) => (a.address < b.address ? -1 : 1)),
			comments: lines.filter((text) => text[0] === ';').map((text) => text.slice(2)),
		}];
	}));
})()`

var editedNames = []string{"a", "b", "c", "d", "e", "f"}

// editRound is one commit of random edits.
type editRound struct {
	*browserPage
	cluster *eidertest.Cluster
	random  *rand.Rand
	zone    string
	owners  []string // that records may have; "" for none

	hasTextEditor bool // restricted users have none

	removed, newLease map[string]bool // by the last octet
	hasNewComments    bool
	addedLines        int
}

func pick[T any](r *editRound, choices ...T) T { return choices[r.random.IntN(len(choices))] }

func lastOctet(address string) string { return address[strings.LastIndex(address, ".")+1:] }

func (r *editRound) command(format string, args ...any) {
	r.Helper()
	r.Logf("eider "+format, args...)
	runEider(r.T, r.cluster, strings.Fields(fmt.Sprintf(format, args...))...)
}

func (r *editRound) stored() shownZone {
	return eval[shownZone](r.browserPage, fmt.Sprintf("(%s)(%q)", readStored, r.zone))
}

// addRecord adds a record with random attributes, as another writer.
func (r *editRound) addRecord(name string, octet int) {
	options := pick(r, "", "--expires 3h", "--expires 5h")
	if owner := pick(r, r.owners...); owner != "" {
		options += " --owner " + owner
	}
	r.command("record add %s %s.%s %s A 192.0.2.%d", options, name, r.zone, pick(r, "5m", "1h", "2h"), octet)
}

func (r *editRound) fillZone() {
	r.command("zone create %s --ns ns1.zone.test notify=off", r.zone)
	for i, name := range editedNames[:4] {
		r.addRecord(name, 10+i)
		if pick(r, true, true, false) {
			r.command("record comment %s.%s A from-%[1]s", name, r.zone)
		}
	}
}

// editInForm changes one random record, or removes it.
func (r *editRound) editInForm() {
	titles := eval[[]string](r.browserPage,
		`[...document.querySelectorAll('[data-edit]')].map((e) => e.title).filter((s) => / A /.test(s))`)
	if len(titles) == 0 {
		return
	}
	title := pick(r, titles...)
	octet := lastOctet(title)
	r.click(title)

	edit := pick(r, "name", "name", "name", "name and lease", "data", "ttl", "lease", "comments", "removal")
	r.Logf("%s: %s", title, edit)
	fill := func(field, value string) {
		r.Logf("  %s=%s", field, value)
		r.typeInto("[name="+field+"]", value)
	}
	if strings.Contains(edit, "name") {
		fill("name", pick(r, editedNames...))
	}
	if strings.Contains(edit, "lease") {
		fill("expires", pick(r, "never", "2h", "8h"))
		r.newLease[octet] = true
	}

	button := ".fields button.primary"
	switch edit {
	case "data":
		fill("data", "198.51.100."+octet)
	case "ttl":
		fill("ttl", pick(r, "10m", "3h"))
	case "comments":
		fill("comments", "typed-"+octet)
		r.hasNewComments = true
	case "removal":
		button = ".fields button.danger"
		r.removed[octet] = true
	}
	r.clickSelector(button)
	r.wait(`!document.querySelector('.fields')`)
}

// permuteNames exchanges the names in the text editor, which makes chains and swaps. It may also add a line.
func (r *editRound) permuteNames() {
	order := r.random.Perm(len(editedNames))
	r.Logf("the names become %v", order)

	r.click("Edit as text")
	r.waitForText("One record per line")
	lines := strings.Split(eval[string](r.browserPage, `document.querySelector('dialog textarea').value`), "\n")
	for i, line := range lines {
		name, rest, _ := strings.Cut(line, " ")
		if at := slices.Index(editedNames, name); at >= 0 {
			lines[i] = editedNames[order[at]] + " " + rest
		}
	}
	if pick(r, true, false) {
		r.addedLines++
		lines = slices.Insert(lines, r.random.IntN(len(lines)), fmt.Sprintf("z%d 5m A 192.0.2.%d", r.addedLines, 100+r.addedLines))
	}
	r.replaceText(strings.Join(lines, "\n"))
}

// submitText replaces the text in the open text editor, and submits it.
func (p *browserPage) submitText(text string) {
	p.Helper()
	eval[any](p, fmt.Sprintf(`void Object.assign(document.querySelector('dialog textarea'), { value: %q })
		.dispatchEvent(new Event('input', { bubbles: true }))`, text))
	p.click("Stage changes")
}

// replaceText replaces the text in the open text editor, and stages it.
func (p *browserPage) replaceText(text string) {
	p.Helper()
	p.submitText(text)
	p.wait(noDialog)
}

// resolveReview answers the questions of the review. It reports whether anything is left to commit.
func (r *editRound) resolveReview() bool {
	const next = `(!document.querySelector('dialog') && 'closed') || (document.querySelector('.conflict') && 'conflict') ||
		(document.querySelector('.rules button') && 'override') || (document.querySelector('#commit footer button:enabled') && 'ready')`
	for {
		r.wait(next)
		switch eval[string](r.browserPage, next) {
		case "closed":
			return false
		case "ready":
			return true
		case "override":
			r.clickSelector(".rules button")
		case "conflict":
			choices := eval[[]string](r.browserPage, `[...document.querySelector('.conflict .acts').children].map((e) => e.textContent)`)
			choice := pick(r, choices...)
			r.Logf("%s: %s", eval[string](r.browserPage, `document.querySelector('.conflict h3').textContent`), choice)
			r.click(choice)
		}
	}
}

// commitAsReviewed commits the staged edits, if any, and compares the result with the review.
func (r *editRound) commitAsReviewed() {
	if !eval[bool](r.browserPage, `document.querySelector('.tray') !== null`) {
		return
	}
	r.click("Review")
	if !r.resolveReview() {
		return
	}

	want := r.stored()
	maps.Copy(want, eval[shownZone](r.browserPage, readReview))
	maps.DeleteFunc(want, func(_ string, set shownRRset) bool { return len(set.Records) == 0 })
	r.commit()

	assert.Equal(r, want, r.stored(), "the review differs from the result")
}

// wantNothingLost checks that each record still exists once, with all that no edit has named.
func (r *editRound) wantNothingLost(before shownZone) {
	after := r.stored()
	for _, set := range before {
		was := set.Records[0]
		octet := lastOctet(was.Address)

		found := 0
		for _, now := range after {
			at := slices.IndexFunc(now.Records, func(is shownRecord) bool { return lastOctet(is.Address) == octet })
			if at < 0 {
				continue
			}
			found++

			assert.Equal(r, was.Owner, now.Records[at].Owner, "owner of %s", was.Address)
			if !r.newLease[octet] {
				assert.Equal(r, was.Hours, now.Records[at].Hours, "lease of %s", was.Address)
			}
			if !r.hasNewComments {
				assert.Subset(r, now.Comments, set.Comments, "comments of %s", was.Address)
			}
		}

		if !r.removed[octet] { // a conflict may have dropped the removal
			require.Equal(r, 1, found, "copies of %s in %v", was.Address, after)
		}
	}
}

func (r *editRound) play() {
	r.fillZone()
	r.open("#/zones/" + r.zone + ".")
	r.waitForText("192.0.2.13")
	before := r.stored()

	for range 2 + r.random.IntN(4) {
		if r.hasTextEditor && r.random.IntN(4) == 0 {
			r.permuteNames()
		} else {
			r.editInForm()
		}
	}
	for i := range r.random.IntN(3) {
		r.addRecord(editedNames[(2*i+r.random.IntN(2)+2)%len(editedNames)], 50+i)
	}

	r.commitAsReviewed()
	r.wantNothingLost(before)
}

// After any edits, renames and conflicts, the review shows what the commit stores, and no record loses anything.
func TestLongReviewEqualsResult(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const rounds = 12

	b := startBrowser(t)
	c := startSingleNode(t)
	users := []struct {
		name, role string
		owners     []string
	}{
		{name: "alice", role: "admin", owners: []string{"", "git", "dhcp"}},
		{name: "carol", role: "rules", owners: []string{"user:carol"}},
	}

	for _, user := range users {
		p := openTab(t, b, c.Nodes[0], invite(t, c, user.name, user.role))
		if user.role == "rules" {
			runEider(t, c, "acl", "add", "--zone", "*", "--user", user.name, "--allow", "update", "--own")
		}
		p.acceptInvite()

		for i := range uint64(rounds) {
			seed := testenv.Seed(1) + i
			p.then(fmt.Sprintf("%s with the seed %d", user.name, seed), func() {
				round := editRound{
					browserPage: p, cluster: c, random: rand.New(rand.NewPCG(seed, uint64(len(user.owners)))),
					zone: fmt.Sprintf("%s%d.test", user.name, i), owners: user.owners, hasTextEditor: user.role == "admin",
					removed: map[string]bool{}, newLease: map[string]bool{},
				}
				round.play()
			})
		}
		p.wantNoErrors("409", "412")
	}
}
