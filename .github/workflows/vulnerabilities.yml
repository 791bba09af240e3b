name: vulnerabilities
on:
  push: {branches: [main]}
  schedule: [{cron: "17 4 * * 1"}] # advisories appear without a commit
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version: stable} # as in release.yml
      - run: go run -C tools/release . -platforms linux/amd64
      - run: tar -xzf dist/ckpt_linux_amd64.tar.gz -C "$RUNNER_TEMP"
      # Like the scanners of users, this goes by versions: the binary has no symbols.
      - run: go tool -C tools/release govulncheck -mode=binary -scan=module "$RUNNER_TEMP/bin/ckpt"
