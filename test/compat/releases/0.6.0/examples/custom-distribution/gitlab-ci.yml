# Builds a release for each tag, and signs it without a key. The runner needs Go, ocb and cosign 3.
# Signing publishes the repository's name in Sigstore's public log.
release:
  rules: [{ if: $CI_COMMIT_TAG }]
  id_tokens: { SIGSTORE_ID_TOKEN: { aud: sigstore } }
  variables: { DISTRIBUTION: otelcol-acme }
  script: |
    VERSION="${CI_COMMIT_TAG#v}" && . ./package.sh
    cosign sign-blob --yes --bundle "$ARCHIVE.sigstore.json" "$ARCHIVE"
    for file in "$ARCHIVE"*; do
      curl -f -H "JOB-TOKEN: $CI_JOB_TOKEN" -T "$file" "$CI_API_V4_URL/projects/$CI_PROJECT_ID/packages/generic/otelcol/$VERSION/"
    done
    curl -f -H "JOB-TOKEN: $CI_JOB_TOKEN" --data-urlencode "tag_name=$CI_COMMIT_TAG" "$CI_API_V4_URL/projects/$CI_PROJECT_ID/releases"
# The server's configuration for these packages:
#   artifacts:
#     distributions:
#       - name: otelcol-acme
#         sourceBaseUrl: https://gitlab.com/api/v4/projects/1234/packages/generic/otelcol
#         archivePath: "{version}/{name}_{version}_{os}_{arch}.tar.gz"
#         credentials: { username: DEPLOY_TOKEN_NAME, tokenFile: /etc/myriarch/gitlab-token }
#         releasesTokenFile: /etc/myriarch/gitlab-api-token
#         certificateIdentityRegexp: '^https://gitlab\.com/acme/otelcol//\.gitlab-ci\.yml@refs/tags/v.+$'
#         certificateOidcIssuer: https://gitlab.com
# GitLab refuses deploy tokens for listing releases, so releasesTokenFile needs an access token with read_api.
