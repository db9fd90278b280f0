# The version of the binary, and the settings of Go for all targets. Included by the Makefile.

SOURCE_VERSION := $(shell sed -n 's/^const sourceVersion = "\(.*\)"/\1/p' cmd/eider/internal/buildinfo/buildinfo.go)
VERSION  := $(or $(shell git describe --tags --exact-match --dirty 2>/dev/null),$(SOURCE_VERSION))
COMMIT   := $(shell git describe --always --dirty --exclude '*' --abbrev=12 2>/dev/null || echo unknown)
# Git's own ISO format differs between its versions, and would change the binary.
DATE     := $(shell TZ=UTC git log -1 --date=format-local:%Y-%m-%dT%H:%M:%SZ --format=%cd 2>/dev/null || echo unknown)
LDFLAGS  := -s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT) -X main.date=$(DATE)

# Tests and packages use the same static binary; only the race detector needs a C compiler.
export CGO_ENABLED := 0

# Go needs a writable build cache. If the home directory is read-only, the cache goes to bin/.
ifeq ($(shell d="$$($(GO) env GOCACHE 2>/dev/null)"; [ "$$d" != off ] && mkdir -p "$$d" 2>/dev/null && [ -w "$$d" ] && echo writable),)
export GOCACHE := $(abspath $(BIN))/go-cache
endif

# All builds use these flags, also those that tests start, so that each package is compiled once.
# With -trimpath, other clones and earlier releases share the compiled packages. The linker would drop debug data.
# The tag omits a Markdown library that urfave/cli would initialize at the start of each command.
COMPILE  := -trimpath -gcflags=all=-dwarf=false -tags=urfave_cli_no_docs

# Only make vet runs vet. LDFLAGS has the commit, and Go's own call of git fails in a clone of another user.
export GOFLAGS := $(shell $(GO) env GOFLAGS 2>/dev/null) $(COMPILE) '-ldflags=-s -w' -vet=off -buildvcs=false

.PHONY: go-version cluster help-all

# A Go that can download the required release reports that one.
go-version:
	@need=$$(sed -n 's/^go 1\.\([0-9]*\).*/\1/p' go.mod); \
	have=$$(export GOFLAGS=; { $(GO) version || GOTOOLCHAIN=local $(GO) version; } 2>/dev/null | sed -n 's/.* go1\.\([0-9]*\).*/\1/p'); \
	[ "$${have:-0}" -ge "$$need" ] || { \
	  echo "Eider needs Go 1.$$need or later$${have:+, not 1.$$have}; install it from https://go.dev/dl/ and add it to PATH." >&2; exit 1; }

# Another name for make run.
cluster: run

# $(call list_targets,FILES) prints the targets that have a comment after ##.
list_targets = grep -hE '^[a-z0-9-]+:.*\#\# ' $1 | sed 's/:.*\#\# /\t/' | expand -t 20

help-all:
	@$(call list_targets,$(MAKEFILE_LIST))
