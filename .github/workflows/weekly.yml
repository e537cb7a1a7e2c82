# The tests that take too long for every commit. Each external system gets a machine of its own,
# since together they take longer than a job may run.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  entries:
    runs-on: ubuntu-latest
    outputs:
      list: ${{ steps.list.outputs.entries }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        working-directory: e2e/systems
        run: |
          systems='$ARGS.positional | map("systems/" + rtrimstr(".json"))'
          list=$(jq -cn "[\"soak/\", \"tests/\"] + ($systems)" --args -- *.json)
          echo "entries=$list" >> "$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.entries }}
    needs: entries
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        entries: ${{ fromJSON(needs.entries.outputs.list) }}
    # The same container as in ci.yml, for the reasons given there.
    container:
      image: node:20.19-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # A test builds the previous release.
          fetch-depth: 0
      - run: git config --system --add safe.directory '*'
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends default-jre-headless
      # Some tests install other versions of Python, or Apptainer, from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: npx -y pnpm@10 test:all --again ${{ matrix.entries }}
