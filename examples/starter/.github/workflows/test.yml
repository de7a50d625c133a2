# Runs the tests in samples/tests, in the collector of each fleet's version. Each failure becomes an annotation.
name: test
on:
  push:
  pull_request:
  # A merge queue waits for each required check on this event.
  merge_group:
permissions:
  contents: read
env:
  MYRCTL_PACKAGE: ${{ vars.MYRCTL_PACKAGE }}
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: Get myrctl
        run: sh .ci/install-myrctl.sh
      - name: Test
        run: myrctl test . --format github
  # Fails if a service or its name is lost, unless the policy declares that. With a server, the plan job does this.
  forecast:
    if: github.event_name == 'pull_request' && (vars.MYRIARCH_SERVER == '' || github.event.pull_request.head.repo.fork)
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: Get myrctl
        run: sh .ci/install-myrctl.sh
      - name: Forecast
        run: myrctl forecast . --against "$(git merge-base HEAD "origin/$GITHUB_BASE_REF")"
