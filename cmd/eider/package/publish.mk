# Targets with which .github/workflows/release.yml publishes dist/. Included by package.mk.

# OCI names have no capitals. The chart and the image need different ones.
IMAGE_NAME = $(REGISTRY)/$(shell echo '$(REPOSITORY)' | tr A-Z a-z)
CHART_PATH = $(IMAGE_NAME)/charts

.PHONY: release-tag release-notes release-compare release-verify publish publish-registry

# Without this check, the binaries would have the version of the tag, and `go install` that of the source.
release-tag: ## fail unless TAG is the version of the source, and the changelog has its section
	@test '$(TAG)' = '$(SOURCE_VERSION)' || \
		{ echo "release-tag: the tag \"$(TAG)\" differs from $(SOURCE_VERSION); set sourceVersion, and tag that commit"; exit 2; }
	@grep -qxE '## $(patsubst v%,%,$(TAG)) - [0-9]{4}-[0-9]{2}-[0-9]{2}' CHANGELOG.md || \
		{ echo "release-tag: CHANGELOG.md lacks the heading \"## $(patsubst v%,%,$(TAG)) - YYYY-MM-DD\""; exit 2; }

# The notes are also read in mail and feeds, where only whole URLs work.
release-notes: ## write the changelog's section of this version to dist/notes.md; REPOSITORY=OWNER/NAME
	@test -n '$(REPOSITORY)' || { echo "release-notes: set REPOSITORY=OWNER/NAME"; exit 2; }
	@mkdir -p $(DIST)
	@awk '/^## / { inside = $$2 == "$(NUMBER)"; next } inside' CHANGELOG.md | \
		sed -E 's,\]\((docs|examples)/,](https://github.com/$(REPOSITORY)/blob/$(VERSION)/\1/,g' > $(DIST)/notes.md
	@grep -q . $(DIST)/notes.md || { echo "release-notes: CHANGELOG.md has no section for $(NUMBER)"; exit 2; }

release-verify: ## fail unless the files in dist/ match their checksums
	cd '$(DIST)' && sha256sum --check --strict --quiet SHA256SUMS

release-compare: release-verify ## fail unless dist/ equals the release in the directory OTHER
	@test -s '$(OTHER)/SHA256SUMS' || { echo "release-compare: set OTHER to the dist directory of another build"; exit 2; }
	diff '$(DIST)/SHA256SUMS' '$(OTHER)/SHA256SUMS'
	@echo "release-compare: all $$(wc -l < '$(DIST)/SHA256SUMS') files are identical"

publish: release-verify release-notes ## create the release on GitHub from dist/; REPOSITORY=OWNER/NAME (needs gh)
	cd '$(DIST)' && gh release create '$(VERSION)' --repo '$(REPOSITORY)' --verify-tag --title 'Eider $(NUMBER)' --notes-file notes.md \
		$(if $(findstring -,$(NUMBER)),--prerelease) $$(cut -d ' ' -f 3 SHA256SUMS) $$(ls SHA256SUMS* report.md 2>/dev/null)

# dist/pushed receives the names and digests, for attestations.
publish-registry: release-verify ## push the image and the chart; REGISTRY=HOST REPOSITORY=OWNER/NAME (needs skopeo and helm)
	@test -n '$(REGISTRY)' -a -n '$(REPOSITORY)' || { echo "publish-registry: set REGISTRY=HOST and REPOSITORY=OWNER/NAME"; exit 2; }
	skopeo copy --all --preserve-digests --digestfile '$(DIST)/image.digest' \
		'oci-archive:$(DIST)/eider-$(NUMBER)-image.tar' 'docker://$(IMAGE_NAME):$(NUMBER)'
	helm push '$(DIST)/eider-$(NUMBER)-chart.tgz' 'oci://$(CHART_PATH)' > '$(DIST)/chart.log' 2>&1 || { cat '$(DIST)/chart.log'; exit 1; }
	@{ echo 'image=$(IMAGE_NAME)'; echo "image_digest=$$(cat '$(DIST)/image.digest')"; \
	  echo 'chart=$(CHART_PATH)/eider'; sed -n 's/^Digest: /chart_digest=/p' '$(DIST)/chart.log'; } | tee '$(DIST)/pushed'
