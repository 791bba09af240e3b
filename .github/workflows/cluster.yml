name: cluster
on:
  schedule: [{cron: "43 3 * * 6"}]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  cluster:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with: {go-version-file: tools/release/go.mod}
      # runc comes with the runner's Docker, with which Ubuntu's package conflicts.
      - run: sudo apt-get update && sudo apt-get install -y containernetworking-plugins busybox-static
      # The newest kubelet may need a newer Go than ckpt does.
      - run: sudo env "PATH=$PATH" GOTOOLCHAIN=auto go run -C tools ./cluster
      # The judge tries the current kubelets, on other random nodes each week.
      - run: sudo env "PATH=$PATH" GOTOOLCHAIN=auto go run -C tools ./cluster -seed "$GITHUB_RUN_ID" -nodes 6 -record "$RUNNER_TEMP/trials" judge 200
      # The log names the wrong trials, and "cluster replay" judges their recordings again.
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v7
        with:
          name: trials
          path: ${{ runner.temp }}/trials
