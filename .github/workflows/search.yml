name: Search with fresh seeds and the newest tools

on:
  schedule:
    - cron: "47 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  WRANGLER_SEND_METRICS: "false"

jobs:
  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The container and the checkout are those of ci.yml, which explains them.
    container:
      image: node:26-bookworm
      options: --init --shm-size=2g
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: chown -R root:root .
      - run: .ci/search
