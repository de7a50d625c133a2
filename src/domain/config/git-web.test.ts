import { expect, test } from "vitest";
import { resolveGitLinks } from "./git-web.ts";

type Keys = Parameters<typeof resolveGitLinks>[1];
const GITHUB = "https://github.com/acme/fleet/commit/{commit}";
const DATA_CENTER: Keys = { kind: "bitbucket-data-center" };

test.each<[string, Keys, string | undefined]>([
  ["https://github.com/acme/fleet.git", undefined, GITHUB],
  ["https://planted@GitHub.com/acme/fleet/?token=planted#planted", undefined, GITHUB],
  ["git@github.com:acme/fleet.git", undefined, GITHUB],
  ["github.com:/acme/fleet", undefined, GITHUB],
  ["ssh://git@ssh.github.com:443/acme/fleet.git", undefined, GITHUB],
  ["acme@acme.ghe.com:ops/fleet.git", undefined, "https://acme.ghe.com/ops/fleet/commit/{commit}"],
  ["git@gitlab.com:1/sub/fleet.git", undefined, "https://gitlab.com/1/sub/fleet/-/commit/{commit}"],
  ["https://planted@git.test:8443/git/a/b.git", { kind: "gitea" }, "https://git.test:8443/git/a/b/commit/{commit}"],
  ["/srv/mirror.git", { url: "https://github.com/acme/fleet/" }, GITHUB],
  ["git@alias:a/b.git", { kind: "gitlab", url: "http://git.test/a/b" }, "http://git.test/a/b/-/commit/{commit}"],
  ["https://git.test/bb/scm/ops/b.git", DATA_CENTER, "https://git.test/bb/projects/OPS/repos/b/commits/{commit}"],
  ["https://git.test/scm/~kim/b.git", DATA_CENTER, "https://git.test/users/kim/repos/b/commits/{commit}"],
  [
    "ssh://git@git.test:7999/ops/b.git",
    { ...DATA_CENTER, url: "https://git.test/projects/OPS/repos/b/browse" },
    "https://git.test/projects/OPS/repos/b/commits/{commit}",
  ],
  ["https://github.com/acme/fleet.git", { kind: "none" }, undefined],
  ["https://gitlab.example.com/acme/fleet.git", undefined, undefined],
  ["https://github.com.example.com/acme/fleet.git", undefined, undefined],
  ["https://github.com@example.com/acme/fleet.git", undefined, undefined],
  ["https://github.com/acme", undefined, undefined],
  ["/srv/github.com:acme/fleet.git", undefined, undefined],
  ["file:///srv/fleet.git", undefined, undefined],
])("the remote %s with gitops.web %j has the commit link %s", (remote, web, commit) => {
  const { links, problem } = resolveGitLinks(remote, web);
  expect([links?.commit, problem]).toEqual([commit, undefined]);
});

test.each<[string, Keys, string]>([
  ["git@github.com:a/b", undefined, "https://github.com/a/b/blob/{commit}/{path}#L{line}"],
  ["git@gitlab.com:a/b", undefined, "https://gitlab.com/a/b/-/blob/{commit}/{path}#L{line}"],
  ["git@codeberg.org:a/b", undefined, "https://codeberg.org/a/b/src/commit/{commit}/{path}#L{line}"],
  ["git@bitbucket.org:a/b", undefined, "https://bitbucket.org/a/b/src/{commit}/{path}#lines-{line}"],
  ["https://git.test/scm/a/b", DATA_CENTER, "https://git.test/projects/A/repos/b/browse/{path}?at={commit}#{line}"],
])("the remote %s with gitops.web %j has the line link %s", (remote, web, url) => {
  const { links } = resolveGitLinks(remote, web);
  expect(`${links?.file}${links?.line}`).toBe(url);
});

test.each<[string, Keys, string]>([
  ["git@git.test:a/b.git", { kind: "gitlab" }, "url"],
  ["/srv/fleet.git", { kind: "gitea" }, "url"],
  ["https://git.test/a/b.git", DATA_CENTER, "url"],
  ["/srv/fleet.git", { url: "https://git.test/a/b" }, "kind"],
  ["/srv/fleet.git", { kind: "gitea", url: "javascript:alert(1)" }, "url"],
  ["/srv/fleet.git", { kind: "gitea", url: "https://token@git.test/a/b" }, "url"],
  ["/srv/fleet.git", { kind: "gitea", url: "git.test/a/b" }, "url"],
])("the remote %s with gitops.web %j is rejected at the key %s", (remote, web, key) => {
  const { links, problem } = resolveGitLinks(remote, web);
  expect([links, problem?.[0]]).toEqual([undefined, key]);
});
