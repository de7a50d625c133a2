# Validates every push and pull request with the server's own code. Each issue becomes an annotation on its line.
name: validate
on:
  push:
  pull_request:
permissions:
  contents: read
env:
  # CI installs myrctl from a Myriarch clone, because it is not in any package registry. Set these two repository
  # variables (Settings > Secrets and variables > Actions > Variables): the URL of a clone that CI can read, and the tag
  # or full commit that your server runs.
  MYRIARCH_REPOSITORY: ${{ vars.MYRIARCH_REPOSITORY }}
  MYRIARCH_REF: ${{ vars.MYRIARCH_REF }}
  MYRIARCH_DIR: /tmp/myriarch
jobs:
  validate:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          # the comparison below needs the target branch
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: Get myrctl
        run: |
          git init --quiet "$MYRIARCH_DIR"
          git -C "$MYRIARCH_DIR" fetch --quiet --depth 1 "${MYRIARCH_REPOSITORY:?is not set, see the comment above}" "${MYRIARCH_REF:?is not set, see the comment above}"
          git -C "$MYRIARCH_DIR" checkout --quiet FETCH_HEAD
      - name: Validate
        run: node "$MYRIARCH_DIR/scripts/bin/myrctl.mjs" validate . --strict --format github
      - name: What this pull request changes
        if: github.event_name == 'pull_request'
        run: node "$MYRIARCH_DIR/scripts/bin/myrctl.mjs" diff "origin/$GITHUB_BASE_REF..HEAD" .
