# The Go linters of make lint, for editors that run golangci-lint.
version: "2"
run:
  build-tags: [slew]
linters:
  default: none
  enable: [govet, staticcheck, unused]
  settings:
    staticcheck:
      checks: [all, -ST*, -QF*, -SA9003] # as in staticcheck.conf
formatters:
  enable: [gofmt]
