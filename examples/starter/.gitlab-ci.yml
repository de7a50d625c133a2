# Validates every merge request and the default branch with the server's own code. Issues appear in the merge request.
variables:
  # CI installs myrctl from a Myriarch clone, because it is not in any package registry. Set these two project variables
  # (Settings > CI/CD > Variables): the URL of a clone that CI can read, and the tag or full commit that your server
  # runs.
  MYRIARCH_REPOSITORY: ""
  MYRIARCH_REF: ""
  MYRIARCH_DIR: /tmp/myriarch
  # the comparison below needs the target branch
  GIT_DEPTH: "0"

default:
  image: node:24
  before_script:
    - git init --quiet "$MYRIARCH_DIR"
    - git -C "$MYRIARCH_DIR" fetch --quiet --depth 1 "${MYRIARCH_REPOSITORY:?is not set, see the comment above}" "${MYRIARCH_REF:?is not set, see the comment above}"
    - git -C "$MYRIARCH_DIR" checkout --quiet FETCH_HEAD

validate:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
    - node "$MYRIARCH_DIR/scripts/bin/myrctl.mjs" validate . --strict --format gitlab --output gl-code-quality-report.json
  artifacts:
    when: always
    reports:
      codequality: gl-code-quality-report.json

changes:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - node "$MYRIARCH_DIR/scripts/bin/myrctl.mjs" diff "$CI_MERGE_REQUEST_DIFF_BASE_SHA..HEAD" .
