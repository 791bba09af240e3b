name: check
on:
  push: {branches: [main]}
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: tools/release/go.mod}
      - run: sudo env "PATH=$PATH" bash .ci/run
