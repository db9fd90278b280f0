// Package settinglist stores lists in replicated settings: each entry has a slot, and a version counter
// serializes the changes. A list is declared once, which also defines how the audit log names its
// entries and how a restore treats them. The package must not depend on the content of any list.
//
// The lists are those of keys, access rules, tokens, users, sessions, templates and views. Each package
// declares its lists with Declare. The audit log and `eider restore` iterate over Kinds.
//
// # Format
//
// An entry is a JSON value in the setting First+slot. Each change requires the value of a counter setting and
// increments its version. Changes are therefore serialized, checks that concern several entries hold, and
// readers detect changes by comparing one value.
//
// A counter has one of three formats:
//
//   - The version (8 bytes), starting at 0: templates and views.
//   - The version, starting at 1, and the used slots (2 bytes): tokens, users and sessions. Use this one for
//     new lists.
//   - The version, starting at 1, the used slots of keys and of rules, and a fingerprint of the secret (8
//     bytes): keys and access rules together.
//
// Keys, access rules, tokens and users have 4,096 slots. No range of free settings is long enough for the
// declared objects, so that list continues at Kind.Rest.
//
// # Long lists
//
// Find, Has, Put and Remove visit all entries, which suits templates and views. With List.Clone, they decode
// only the values that have changed. An Index finds an entry by its key or by a term, such as a
// hash, in constant time. After each change it compares all values once, and updates the changed entries. It
// follows the counter, so it must not see views with uncommitted changes of its list.
//
// # Guarantees
//
//   - Changes have the same bytes as those of the releases, whose nodes edit the same lists during an upgrade
//     (testdata/changes.txt).
//   - An entry that cannot be decoded keeps its slot. A counter in an unknown format is never overwritten.
//
// # Decisions
//
// Declarations register themselves. A central list could be forgotten, and would have to import the
// unexported types of entries.
//
// Keys and access rules have their own restore plan (access.PlanRestore): a zone must not be open at any
// moment, so their changes alternate with those of the zones.
package settinglist
