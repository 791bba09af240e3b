name: daily
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  daily:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: tools/release/go.mod}
      # The newest kubelet may need a newer Go than ckpt does.
      - run: sudo env "PATH=$PATH" GOTOOLCHAIN=auto bash .ci/daily
