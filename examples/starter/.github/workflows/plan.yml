# Keeps one comment on each pull request up to date with the server's plan and the effect on the data. To turn it on, set
# the variable MYRIARCH_SERVER to the server's URL, and the secret MYRIARCH_TOKEN to an API token with the viewer role.
# The job fails if a service or its name is lost, unless the policy declares that.
name: plan
# Do not use pull_request_target: it would show your hosts to anyone who opens a pull request.
on:
  pull_request:
  # A merge queue waits for each required check on this event. The job is skipped there, which counts as passed.
  merge_group:
permissions:
  contents: read
  pull-requests: write
concurrency:
  group: plan-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true
jobs:
  plan:
    if: >-
      github.event_name == 'pull_request' && vars.MYRIARCH_SERVER != '' &&
      github.base_ref == github.event.repository.default_branch
    runs-on: ubuntu-latest
    steps:
      # This checks out the result of the merge.
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The forecast compares with the commit that the server has applied.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: Plan
        env:
          MYRCTL_PACKAGE: ${{ vars.MYRCTL_PACKAGE }}
          MYRIARCH_SERVER: ${{ vars.MYRIARCH_SERVER }}
          MYRIARCH_TOKEN: ${{ secrets.MYRIARCH_TOKEN }}
          GITHUB_TOKEN: ${{ github.token }}
        run: |
          if [ -z "$MYRIARCH_TOKEN" ]; then
            echo "::warning::No plan: the secret MYRIARCH_TOKEN is not available. Pull requests from forks get no secrets."
            exit 0
          fi
          # Gitea and Forgejo check out the branch alone, which would seem to undo newer commits.
          if [ -n "$GITEA_ACTIONS$FORGEJO_ACTIONS" ]; then
            git -c user.name=CI -c user.email=ci@example.com merge --no-edit "origin/$GITHUB_BASE_REF"
          fi
          sh .ci/install-myrctl.sh
          printenv MYRIARCH_TOKEN | myrctl plan --folder . --comment --fail-on-loss --token-file /dev/stdin
