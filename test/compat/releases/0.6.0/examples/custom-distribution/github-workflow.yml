# Builds a release for each tag, and signs it without a key. The runner needs Go, ocb and cosign 3.
# Signing publishes the repository's name in Sigstore's public log.
# Identity: https://github.com/OWNER/REPOSITORY/.github/workflows/FILE@refs/tags/v1.0.0
# Issuer: https://token.actions.githubusercontent.com
# The server cannot fetch the assets of a private release: mirror or upload them.
on: { push: { tags: ["v*"] } }
jobs:
  release:
    runs-on: ubuntu-latest
    permissions: { contents: write, id-token: write }
    env: { DISTRIBUTION: otelcol-acme, GH_TOKEN: "${{ github.token }}" }
    steps:
      - uses: actions/checkout@v5
      - run: |
          VERSION="${GITHUB_REF_NAME#v}" && . ./package.sh
          cosign sign-blob --yes --bundle "$ARCHIVE.sigstore.json" "$ARCHIVE"
          gh release create "v$VERSION" "$ARCHIVE"*
