# Validates every merge request and the default branch with the server's own code. Issues appear in the merge request.
variables:
  # the comparison and the forecast below need the target branch
  GIT_DEPTH: "0"

default:
  image: node:24
  before_script:
    - sh .ci/install-myrctl.sh

validate:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
    - myrctl validate . --strict --format gitlab --output gl-code-quality-report.json
  artifacts:
    when: always
    reports:
      codequality: gl-code-quality-report.json

# Runs the tests in samples/tests, in the collector of each fleet's version.
test:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
    - myrctl test . --format junit --output pipeline-tests.xml
  artifacts:
    when: always
    reports:
      junit: pipeline-tests.xml

# Fails if a service or its name is lost, unless the policy declares that. With a server, the plan job does this.
forecast:
  rules:
    - if: $MYRIARCH_SERVER && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
      when: never
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - myrctl forecast . --against "$CI_MERGE_REQUEST_DIFF_BASE_SHA"

changes:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - myrctl diff "$CI_MERGE_REQUEST_DIFF_BASE_SHA..HEAD" .

# Keeps one comment on each merge request up to date with the server's plan and the effect on the data. To turn it on, set
# these project variables. Clear "Protect variable", which GitLab sets by default: merge requests would not get them.
#   MYRIARCH_SERVER  the server's URL
#   MYRIARCH_TOKEN   an API token with the viewer role (masked)
#   GITLAB_TOKEN     an access token with the scope api and the role Reporter (masked)
# A fork's pipeline does not get them either, unless you run it in this project. Review its changes to the CI files first.
plan:
  rules:
    # The plan would show your hosts to the author of a fork.
    - if: $CI_MERGE_REQUEST_SOURCE_PROJECT_ID != $CI_MERGE_REQUEST_PROJECT_ID
      when: never
    - if: $MYRIARCH_SERVER && $CI_MERGE_REQUEST_TARGET_BRANCH_NAME == $CI_DEFAULT_BRANCH
  resource_group: plan-$CI_MERGE_REQUEST_IID
  script:
    - test -n "${MYRIARCH_TOKEN:?is not set, or is a protected variable}"
    - test -n "${GITLAB_TOKEN:?is not set, or is a protected variable}"
    # Plan the result of the merge: a branch that is behind would seem to undo newer commits.
    - git fetch origin "$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
    - git -c user.name=CI -c user.email=ci@example.com merge --no-edit FETCH_HEAD
    - printenv MYRIARCH_TOKEN | myrctl plan --folder . --comment --fail-on-loss --token-file /dev/stdin
