# The checks of the source. Included by the Makefile.

.PHONY: quick fmt vet pages cross

# Packages with uncommitted changes, or with changes that are not in main.
CHANGED   = $(shell git diff --name-only --diff-filter=d $$(git merge-base HEAD main 2>/dev/null || echo HEAD) -- '*.go' | \
	xargs -r -n1 dirname | sort -u | sed 's,^,./,')

quick: build ## vet, lint of changed packages, and unit tests
	$(GO) vet ./...
	-@[ -z "$(CHANGED)" ] || $(MAKE) -s $(BIN)/golangci-lint
	@changed="$(CHANGED)"; if [ -n "$$changed" ] && [ -x $(BIN)/golangci-lint ]; then \
	  $(BIN)/golangci-lint run $$changed; fi
	@$(GO_TEST) $(ORDINARY) -short -timeout 5m $(filter-out %/cmd/eider,$(UNITS))

fmt: ## fail if a file is not gofmt-ed
	@out=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$out" ]; then echo "not gofmt-ed:"; echo "$$out"; exit 1; fi

vet: ## go vet
	$(GO) vet ./...

pages: $(BIN)/node_modules ## check the types and the layout of the web interface's files (needs npm)
	$(GO) run ./cmd/internal/openapi > $(BIN)/openapi.json
	$(BIN)/node_modules/.bin/openapi-typescript $(BIN)/openapi.json -o $(BIN)/openapi.d.ts
	$(BIN)/node_modules/typescript-7/bin/tsc -p cluster/api/web
	$(BIN)/node_modules/.bin/prettier --log-level warn --check 'cluster/api/web/**/*.{js,ts,css}' 'cmd/eider/internal/manual/*.{js,css}'

cross: ## check the types for systems without a test host; make release links them
	$(GO) run ./cmd/internal/typecheck ./cmd/eider darwin/arm64 freebsd/amd64 windows/amd64
