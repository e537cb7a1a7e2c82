# All checks are in .ci/run, so that they are the same on any build server and on a laptop.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-latest
    # .ci/run ends its tests after 40 minutes; lint and types follow.
    timeout-minutes: 60
    container:
      # Debian with the oldest supported Node. The tests install Debian's packages and run as root.
      image: node:20.19-bookworm
      # Tests mount a small disk and start SLURM nodes in namespaces; --init reaps killed processes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # The checkout belongs to the runner's user, and tests clone it as root.
      - run: git config --system --add safe.directory '*'
      # Spark needs Java; .ci/run installs the other tools itself.
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends default-jre-headless
      - run: .ci/run
