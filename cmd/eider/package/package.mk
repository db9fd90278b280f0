# Release artifacts: `make release` builds all of them into dist/. Included by the Makefile.
# Builds are reproducible: the same commit and Go version produce the same bytes on any host.

NFPM     := github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1
SBOM     := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
DIST     := dist
PACKAGE  := cmd/eider/package
SYSTEMS  := linux-amd64 linux-arm64 darwin-arm64 freebsd-amd64 windows-amd64
LINUX    := amd64 arm64
NATIVE   := $(DIST)/linux-$(shell $(GO) env GOHOSTARCH 2>/dev/null)
NUMBER   := $(patsubst v%,%,$(VERSION))
EPOCH    := $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
export SOURCE_DATE_EPOCH := $(EPOCH)

# Override Go settings from the environment that would change the binary.
GO_BUILD := CGO_ENABLED=0 GOFLAGS= GOEXPERIMENT= GOFIPS140=off GOAMD64=v1 GOARM64=v8.0 \
	$(GO) build $(COMPILE) -buildvcs=false -ldflags '$(LDFLAGS)'
TAR      := tar --sort=name --format=gnu --mtime=@$(EPOCH) --owner=0 --group=0 --numeric-owner --mode=u+rw,go=rX

.PHONY: release report release-check packages-check release-tools release-prerequisites archives
.PHONY: packages image sbom sums test-arm64 $(SYSTEMS:%=$(DIST)/%) $(DIST)/share

release-tools: $(BIN)/nfpm $(BIN)/cyclonedx-gomod ## install the tools for make release (the only step that needs a network)

$(BIN)/nfpm:
	$(call install,$(NFPM))

$(BIN)/cyclonedx-gomod:
	$(call install,$(SBOM))

release: release-prerequisites ## build archives, deb, rpm, image, SBOM, checksums and report into dist/ (SIGNING_KEY_ID=... signs)
	@mkdir -p $(DIST); find $(DIST) -mindepth 1 -maxdepth 1 -exec rm -rf {} +
	@$(MAKE) --no-print-directory archives packages image chart sbom VERSION=$(VERSION)
	@$(MAKE) --no-print-directory sums
	$(if $(SIGNING_KEY_ID),gpg --batch --yes --armor --detach-sign -u $(SIGNING_KEY_ID) $(DIST)/SHA256SUMS)
	@cat $(DIST)/SHA256SUMS
	$(if $(filter 0,$(REPORT)),,@$(MAKE) --no-print-directory report)

# The report differs between runs, so it has no checksum.
report: ## write the results of .ci/run all for this commit to dist/report.md; fails if a stage has not passed
	@mkdir -p $(DIST)
	$(GO) run ./cmd/internal/testreport $(BIN)/stages $(SECOND_TIER) > $(DIST)/report.md

# The checksums of the generator would differ between hosts.
sbom: $(DIST)/linux-amd64 ## list the modules of the binary and Go's standard library in dist/
	$(BIN)/cyclonedx-gomod bin -json -noserial -notimestamp -std -version v$(NUMBER) -output $(DIST)/sbom.json $</eider 2>/dev/null
	sed '/^    "tools": \[/,/^    \],/d' $(DIST)/sbom.json > $(DIST)/eider-$(NUMBER).cdx.json
	rm $(DIST)/sbom.json

test-arm64: ## compare the arm64 binary with other name servers under qemu-user; SEED=n chooses the zones
	@command -v qemu-aarch64 >/dev/null || { echo "qemu-aarch64 is not installed"; exit 2; }
	@$(MAKE) --no-print-directory $(DIST)/linux-arm64 VERSION=$(VERSION)
	@mkdir -p $(BIN)/arm64
	printf '#!/bin/sh\nexec qemu-aarch64 "%s" "$$@"\n' '$(abspath $(DIST))/linux-arm64/eider' > $(BIN)/arm64/eider
	chmod +x $(BIN)/arm64/eider
	$(GO) run ./cmd/eider-conformance -eider $(BIN)/arm64/eider -zones 100 -questions 4000 -batch 100 -seed $(or $(SEED),1)

sums:
	cd $(DIST) && find . -maxdepth 1 -type f -name 'eider*' -printf '%f\n' | LC_ALL=C sort | xargs sha256sum > SHA256SUMS

# A release has the version of the source, unless a tag or VERSION sets another.
release-prerequisites:
	@test -x $(BIN)/nfpm -a -x $(BIN)/cyclonedx-gomod || { echo "release: run make release-tools first (needs a network)"; exit 2; }
	@echo '$(VERSION)' | grep -Ev 'dirty|-dev$$' | grep -Eqx 'v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?' || \
		{ echo "release: $(VERSION) is not a release version;" \
		  "remove -dev from sourceVersion and commit all changes, or set VERSION=v1.2.3"; exit 2; }
	@case '$(origin VERSION) $(COMMIT)' in file*-dirty) echo "release: commit all changes first"; exit 2;; esac

release-check: ## rebuild the release in a fresh clone without a build cache and compare the checksums
	@test -s $(DIST)/SHA256SUMS || { echo "release-check: run make release first"; exit 2; }
	@test -z "$$(git status --porcelain)" || { echo "release-check: commit all changes first"; git status --short; exit 2; }
	@set -e; tmp=$$(mktemp -d); trap 'chmod -R u+w $$tmp; rm -rf $$tmp' EXIT; \
	git clone -q . $$tmp/elsewhere; mkdir $$tmp/elsewhere/$(BIN); cp $(BIN)/nfpm $(BIN)/cyclonedx-gomod $$tmp/elsewhere/$(BIN)/; \
	GOCACHE=$$tmp/cache $(MAKE) --no-print-directory -C $$tmp/elsewhere release REPORT=0 VERSION=$(VERSION) > $$tmp/log 2>&1 || \
		{ tail -20 $$tmp/log; exit 1; }; \
	$(MAKE) --no-print-directory release-compare OTHER=$$tmp/elsewhere/$(DIST)

packages-check: $(BIN)/nfpm ## check the packages with lintian and rpm, and run the commands of docs/install.md
	$(TEST) -v -run 'TestLongPackagesPassLinters|TestManualInstall' ./cmd/eidertest/deployment

# Tests set BUILT to package an existing binary.
$(SYSTEMS:%=$(DIST)/%): $(DIST)/%:
	@mkdir -p $@
	$(if $(BUILT),cp $(BUILT) $@/eider,GOOS=$(word 1,$(subst -, ,$*)) GOARCH=$(word 2,$(subst -, ,$*)) $(GO_BUILD) -o $@/ ./cmd/eider)

# The licenses and notices of all modules in the binary. Go's standard library has the license of x/sys;
# some distributions install Go without that file.
$(DIST)/THIRD-PARTY: go.mod
	@set -e; mkdir -p $(DIST); export LC_ALL=C; \
	modules=$$(GOOS=linux $(GO) list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/eider); \
	standard="std $$($(GO) list -m -f '{{.Dir}}' golang.org/x/sys)"; \
	printf '%s\n' "$$modules" "$$standard" | sort -u | while read -r module dir; do \
	  for f in "$$dir"/LICEN[CS]E* "$$dir"/COPY* "$$dir"/NOTICE* "$$dir"/THIRD-PARTY; do \
	    if [ -f "$$f" ]; then printf '\n==== %s: %s\n\n' "$$module" "$${f##*/}"; cat "$$f"; fi; done; done > $@

# The binary generates the manual pages and completions, which are the same for all platforms.
$(DIST)/share: $(NATIVE) $(DIST)/THIRD-PARTY
	@rm -rf $@ && mkdir -p $@/completion && cp $(DIST)/THIRD-PARTY $@/
	$(NATIVE)/eider man $@/man && gzip -9nf $@/man/*.1
	$(NATIVE)/eider completion bash > $@/completion/eider.bash
	$(NATIVE)/eider completion zsh > $@/completion/_eider
	$(NATIVE)/eider completion fish > $@/completion/eider.fish

# The manual and every file that it links to. The tests of cmd/eider/internal/manual read this list.
ARCHIVED := LICENSE README.md CHANGELOG.md cluster-config.json docs examples
ARCHIVED += cmd/eider/README.md cluster/node/README.md cmd/eider-bench/README.md

# The trial and the examples call bin/eider.
archives: $(SYSTEMS:%=$(DIST)/%) $(DIST)/share ## build the archives of all systems into dist/
	@set -e; for s in $(SYSTEMS); do d=eider-$(NUMBER)-$$s; rm -rf $(DIST)/$$d; mkdir $(DIST)/$$d; \
	  cp -r $(DIST)/$$s/* $(DIST)/share/* $(DIST)/$$d/; \
	  if [ -e $(DIST)/$$d/eider ]; then mkdir $(DIST)/$$d/bin; ln -s ../eider $(DIST)/$$d/bin/; fi; \
	  git ls-files -z $(ARCHIVED) ':!*.go' | xargs -0 cp --parents -t $(DIST)/$$d; \
	  $(TAR) -C $(DIST) -cf - $$d | gzip -9n > $(DIST)/$$d.tar.gz; rm -rf $(DIST)/$$d; done

packages: $(BIN)/nfpm $(LINUX:%=$(DIST)/linux-%) $(DIST)/share ## build deb and rpm packages into dist/ (LINUX=amd64 for one architecture)
	gzip -9n < CHANGELOG.md > $(DIST)/changelog.gz
	@set -e; for a in $(LINUX); do for p in deb rpm; do \
	  ARCH=$$a VERSION=$(NUMBER) DIST=$(DIST) $(BIN)/nfpm package -f $(PACKAGE)/nfpm.yaml -p $$p -t $(DIST)/; done; done

# One multi-architecture OCI archive for podman and skopeo.
image: $(LINUX:%=$(DIST)/linux-%) $(DIST)/THIRD-PARTY ## build the container image into dist/
	$(GO) run ./cmd/internal/ociimage -dist $(DIST) -version $(NUMBER) -revision $(COMMIT) -epoch $(EPOCH) \
		-o $(DIST)/eider-$(NUMBER)-image.tar $(LINUX)
	@echo "created image: $(DIST)/eider-$(NUMBER)-image.tar"

include cmd/eider/package/chart.mk cmd/eider/package/publish.mk
