name: release
on:
  push: {tags: ["v*"]}
permissions:
  contents: read
jobs:
  check:
    uses: ./.github/workflows/check.yml
  vulnerabilities:
    uses: ./.github/workflows/vulnerabilities.yml
  # check.yml tests with a pinned Go. A release is built with the latest Go, which can change a checkpoint's checksum.
  test-with-stable-go:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version: stable}
      - run: go test ./...
      # A release has the dependencies of release.mod. In GOFLAGS, the flag also reaches the tests that build ckpt themselves.
      - run: GOFLAGS="-modfile=$PWD/release.mod" go test -vet=off -short -count=1 -timeout 30m ./cmd/... ./internal/host/...
  release:
    needs: [check, vulnerabilities, test-with-stable-go]
    permissions:
      contents: write # the release and its files
      packages: write # the image
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0} # all tags, to tell which release is the latest
      - uses: actions/setup-go@v7
        with: {go-version: stable} # a pinned version would soon fail the scan for vulnerabilities
      - run: go run -C tools/release . -publish
        env: {GITHUB_TOKEN: "${{ github.token }}"}
