package configsync

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

const sampleFile = "{\n\"owner\": \"git\", // comment\n\"zones\": {\"a.test\": {\"journal\": \"age:48h\"}},\n" +
	"\"keys\": {\"k\": {\"secret_env\": \"K\"}},\n\"views\": {\"v\": [\"10.0.0.0/8\"]},\n\"rules\": [\"rule\"]\n}\n"

func readText(t *testing.T, text string) (*File, error) {
	path := filepath.Join(t.TempDir(), "eider.json")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return ReadFile(path, func(string) (access.Rule, error) { return access.Rule{}, errors.New("no rule") })
}

func TestFileAsEditorsSaveItHasTheSamePositions(t *testing.T) {
	inUTF16 := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(sampleFile)) {
		inUTF16 = append(inUTF16, byte(unit), byte(unit>>8))
	}

	for name, text := range map[string]string{"plain": sampleFile, "byte order mark": "\ufeff" + sampleFile, "UTF-16": string(inUTF16)} {
		f, err := readText(t, text)

		require.NoError(t, err, name)
		assert.Equal(t, map[string]string{"journal": "age:2d"}, f.zones[0].wanted, name)
		assert.ErrorContains(t, f.Err(), "eider.json:6:11: rule: no rule", name)
	}
}

func TestZoneWithFileIsCreatedWithoutAutomaticPTRRecords(t *testing.T) {
	f, err := readText(t, `{"owner": "git", "zones": {"A.test": {"file": "eider.json", "reverse": "exclude", "dnssec": "on"}}}`)
	require.NoError(t, err)
	require.NoError(t, f.Err())

	ops := f.settingsOfCreation()[record.MustName("a.test.")]

	require.Len(t, ops, 1)
	assert.True(t, ops[0].IsZoneSetting(record.ZoneReverse))
	assert.Equal(t, "exclude", string(ops[0].SettingValue()))
}

func FuzzReadFile(f *testing.F) {
	for _, text := range []string{sampleFile, "", "[]", "null", `{"zones": [], "keys": {"": 1}, "views": {"V": [[]]}, "rules": {}}`} {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		if file, err := readText(t, text); err == nil && file.Err() == nil {
			assert.NotEmpty(t, file.owner)
		}
	})
}
