package access

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/settinglist"
)

func TestSecretIsComparedWithStoredValues(t *testing.T) {
	// Each secret is one repeated hexadecimal digit.
	tests := []struct {
		rule                 string
		files                string // the contents of the file since the start; "-": deleted
		stored, deleted      string // the secret of each value
		adopted, majority    string
		seals, exports       string
		unusable, remembered int
	}{
		{rule: "the right file", files: "a", stored: "aa", seals: "a", exports: "a"},
		{rule: "a wrong file encrypts nothing", files: "b", stored: "aa", unusable: 2},
		{rule: "no file", files: "-", stored: "a", unusable: 1},
		{rule: "a replaced secret stays in use", files: "abc", stored: "a", seals: "a", exports: "a", unusable: 1, remembered: 1},
		{rule: "a deleted secret stays in use", files: "a-", stored: "a", seals: "a", exports: "a", unusable: 1, remembered: 1},
		{rule: "a damaged file", files: "ax", stored: "a", seals: "a", exports: "a", unusable: 1, remembered: 1},
		{rule: "a repaired file", files: "aba", stored: "a", seals: "a", exports: "a"},
		{rule: "without keys the file counts", files: "ab", seals: "b", exports: "b"},
		{rule: "the first key needs the secret of the majority", files: "b", majority: "a"},
		{rule: "keys outweigh the majority", files: "b", stored: "b", majority: "a", seals: "b", exports: "b"},
		{rule: "restored keys of another cluster", files: "a", stored: "ba", seals: "a", exports: "a", unusable: 1},
		{rule: "the export has what the file lacks", files: "ab", stored: "ab", seals: "b", exports: "a", unusable: 1, remembered: 1},
		{rule: "deleted zones need the secret", files: "b", deleted: "a", unusable: 1},
		{rule: "an adopted secret", files: "b", stored: "a", deleted: "a", adopted: "b", seals: "b", exports: "b", unusable: 1},
		{rule: "an adoption retires the former secret", files: "a", stored: "ab", adopted: "b", unusable: 1},
		{rule: "a secret that opens everything", files: "a", stored: "a", adopted: "b", seals: "a", exports: "a"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := newFixture(t)
			path := f.Secret.path
			write := func(digit string) *Secret {
				os.Remove(path)
				if digit != "-" {
					os.WriteFile(path, []byte(strings.Repeat(digit, 2*secretSize)), 0o600)
				}
				return NewSecret(path)
			}

			var values []settinglist.Sealed
			for i, digit := range tt.stored + tt.deleted {
				ciphertext, _ := write(string(digit)).Seal(nil, secret)
				values = append(values, settinglist.Sealed{Ciphertext: ciphertext, IsDeleted: i >= len(tt.stored)})
			}

			if tt.adopted != "" {
				f.Secret = write(tt.adopted)
				_, err := f.AdoptSecret(t.Context())
				require.NoError(t, err)
			}

			majority := ""
			if tt.majority != "" {
				majority = write(tt.majority).Fingerprint()
			}

			write(tt.files[:1])
			s := NewClusterSecret(path,
				SecretCluster{
					View:   func() settinglist.View { return f.View() },
					Sealed: slices.Values(values), Majority: func() string { return majority },
				})
			for _, digit := range tt.files[1:] {
				write(string(digit))
				s.Check()
			}

			got := s.Check()
			assert.Equal(t, tt.unusable, got.Unusable)
			assert.Equal(t, tt.remembered, got.Remembered)

			isPartial := tt.unusable > 0 && strings.Contains(tt.stored, tt.files[len(tt.files)-1:])
			assert.Equal(t, isPartial, got.IsPartial)

			exported, _ := s.Export()
			assert.Equal(t, strings.Repeat(tt.exports, 2*secretSize), exported)

			ciphertext, err := s.Seal(nil, secret)
			if tt.seals == "" {
				assert.ErrorIs(t, err, ErrNoSecret)
				return
			}
			require.NoError(t, err)
			_, err = write(tt.seals).Open(nil, ciphertext)
			assert.NoError(t, err, "encrypted with another secret")
		})
	}
}
