version: "2"
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - errorlint
    - lll
    - misspell
    - sloglint
    - testifylint
    - unconvert
  disable:
    - govet # make vet runs it
  settings:
    lll:
      line-length: 140
      tab-width: 4
    misspell:
      ignore-rules: [supermaster] # a word of PowerDNS's config
    sloglint:
      attr-only: true
      forbidden-keys: [level, msg, time] # each line has them already
      static-msg: true
      msg-style: lowercased
    testifylint:
      disable:
        - require-error # a test goes on if it can
        - float-compare # counters and JSON numbers are exact
    staticcheck:
      checks: ["all", "-ST1000", "-ST1003", "-ST1016", "-ST1020", "-ST1021", "-ST1022", "-QF1001", "-QF1008"]
      dot-import-whitelist: [github.com/eider-dns/eider/cmd/eidertest/helpers/e2e]
  exclusions:
    rules:
      # Closing what was only read, deadlines, and clean-up on the way out of an
      # error: there is nothing to do about a second error there.
      - linters: [errcheck]
        text: "(Close|Set(Read|Write)?Deadline|Cancel|Remove|RemoveAll|Rollback|Fprint(f|ln)?)`? is not checked"
      - linters: [errcheck]
        path: _test\.go|cmd/eidertest/helpers/e2e/
      # slots.OrEmpty returns a usable view together with its error.
      - linters: [staticcheck]
        text: "SA5001: .*OrEmpty"
      # Ed448 is algorithm 16 of DNSSEC, with which other servers sign zones.
      - linters: [staticcheck]
        text: "SA1019: .*ed448"
formatters:
  enable:
    - gofumpt
