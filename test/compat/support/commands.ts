/** The commands whose output is recorded for the compatibility tests. */
import type { CommandLine } from "./answers.ts";
import { WAITING_HOST } from "./enrolled-host.ts";
import { OLD_HOST, type Agent, type Get } from "./installation.ts";
import { DEPARTED_HOST, POD } from "./pod.ts";
import { WATCHED_HOSTS } from "./watched.ts";

const lines = (text: string): string[] => text.trim().split(/\n\s*/);
const json = (text: string): CommandLine[] => lines(text).map((line): CommandLine => `myrctl ${line} -o json`);

const HOST = `$DATA/hosts/${OLD_HOST}`;
const ARCHIVE = "$DATA/mirror/v0.161.0/otelcol-contrib_0.161.0_linux_amd64.tar.gz";
const VERIFY = `myriarch-updater verify-bundle --bundle ${ARCHIVE}.sigstore.json --identity-regexp ^https://github\\.com/.*$ --issuer https://token.actions.githubusercontent.com --trusted-root $DATA/authority/trusted_root.json`;

export const OFFLINE: readonly CommandLine[] = [
  ...["demo", "edge", "gateway"].map((fleet): CommandLine => `myrctl render $EXAMPLES/quickstart --fleet ${fleet}`),
  "myrctl render $EXAMPLES/starter --fleet linux",
  ...json(`
    validate $EXAMPLES/quickstart
    validate $EXAMPLES/starter
    validate $DATA/git/work
    render $EXAMPLES/quickstart --fleet edge
    diff HEAD~3..HEAD~1 $DATA/git/work
    config set-context lab --server http://127.0.0.1:1 --token-file $DATA/admin-token
    config get-contexts
    config current-context
    get fleets --context lab
    config delete-context lab
    get
    get nothing
    --no-such-flag`),
  ...["json", "sarif", "gitlab"].map((format): CommandLine => `myrctl validate $DATA/git/work --format ${format}`),
  ...(lines(`
    myriarchd check-config --config $DATA/server/server.yaml
    myriarchd check-config --config $DATA/ports.json
    myriarchd --config $DATA/ports.json
    myriarch-depot --config $DATA/ports.json
    myriarch-updater check-config --config ${HOST}/updater.yaml
    myriarch-updater check-config --config $DATA/ports.json
    myriarch-updater status --json --config ${HOST}/updater.yaml
    myriarch-updater no-such-command
    ${VERIFY} ${ARCHIVE}
    ${VERIFY} $DATA/ports.json
    myriarch-sim check $EXAMPLES/scenarios/mixed-fleet.yaml`) as CommandLine[]),
];

/** For the standalone installation. These commands change nothing. */
export const STANDALONE: readonly CommandLine[] = json(`
  freezes list
  describe fleet frozen
  describe fleet follower
  describe rollout frozen/2
  describe rollout follower/2
  describe rollout rolled-back/3
  describe rollout no-evidence/2
  describe rollout data-flow/2
  describe rollout analysis/2
  rollouts targets data-flow/2
  agents list --without-collector
  explain agent ${WAITING_HOST}
  describe fleet pods
  describe agent ${POD}
  explain agent ${DEPARTED_HOST}
  hosts versions
  tokens list api
  tokens list enrollment
  gitops status
  gitops issues
  describe fleet shop-web
  describe rollout declared/2
  describe rollout deleted/2
  describe rollout queued/2
  rollouts targets lost/2
  describe rollout ungated/2
  describe rollout silenced/2
  rollouts targets silenced/2
  describe fleet counted
  status
  watch report
  watch snippet --watch-token-file $DATA/tokens/watch
  describe agent ${WATCHED_HOSTS[0]}
  explain agent ${WATCHED_HOSTS[0]}`);

/** The commands of `onlineCommands` that do not exit with 0. */
export const ONLINE_FAILURES = {
  "myrctl describe rollout demo/99 -o json": 1,
  "myrctl rollouts watch blocked/2 -o json": 11,
  "myrctl gitops status -o json": 1,
  "myrctl approve demo/1 -o json": 1,
};

/**
 * Commands for a running server: first reads, then writes that leave the three fleets unchanged. No command refers to a
 * row that expires.
 */
export async function onlineCommands(get: Get): Promise<CommandLine[]> {
  const first = async (path: string, name?: string): Promise<string> => {
    const { items } = await get<{ items: { id: string; name?: string }[] }>(path);
    const found = items.find((item) => name === undefined || item.name === name);
    if (found === undefined) throw new Error(`${path} lists nothing to record`);
    return found.id;
  };
  const { items: agents } = await get<{ items: Agent[] }>("/agents");
  const uid = (kind: string, host: string) => agents.find((it) => it.kind === kind && it.hostName === host)?.uid;
  const [collector, updater] = [uid("collector", OLD_HOST), uid("updater", OLD_HOST)];
  const [artifact, notice] = [await first("/artifacts"), await first("/notices")];
  const release = "otelcol-contrib 0.163.0";
  const kinds = ["agents", "fleets", "rollouts", "releases", "artifacts", "depots", "notices", "notifications"];
  return [
    ...kinds.map((kind): CommandLine => `myrctl get ${kind} -o json`),
    "myriarch-depot status --json --config $DATA/depots/depot-1/depot.yaml",
    "myrctl fleets list --json",
    ...json(`
      get rollout demo/2
      describe agent ${OLD_HOST}
      describe fleet blocked
      describe rollout demo/2
      describe rollout blocked/2/${OLD_HOST}
      describe rollout demo/99
      describe depot depot-1
      describe artifact ${artifact}
      agents list
      agents explain ${OLD_HOST}
      agents show ${collector}
      agents show ${updater}
      agents config ${collector}
      explain agent real-1
      fleets show gateway
      fleets versions gateway
      rollouts list
      rollouts show paused/2 --targets
      rollouts targets blocked/2
      rollouts targets blocked/2 ${OLD_HOST}
      rollouts changes demo/2
      rollouts watch demo/1
      rollouts watch blocked/2
      rollouts watch demo/2 --until waiting_approval
      gitops status
      gitops issues
      plan --folder $EXAMPLES/quickstart
      artifacts list
      artifacts show ${artifact}
      artifacts status --all
      artifacts explain
      depots status
      depots explain depot-1
      depots history
      depots show depot-1
      releases list
      notices list --state all
      notifications list
      notifications targets
      tokens list api
      tokens list enrollment
      tokens certificates
      tokens certificate-limits
      sessions list
      audit list --limit 200
      audit verify
      pause demo/2 --reason test
      resume demo/2 --reason test
      approve demo/1
      freeze --fleet gateway --reason test --until 1h
      unfreeze --fleet gateway
      gitops sync
      agents resync ${uid("collector", "sim-0001")} --reason test
      fleets unchoose gateway --reason test
      fleets choose gateway 0.162.0 --reason test
      notices ack ${notice}
      releases unrevoke ${release} --reason test
      releases revoke ${release} --reason test
      artifacts unpin ${release} --reason test
      artifacts pin ${release} --reason test
      depots scrub depot-1 --light
      depots drain depot-3 --reason test
      depots undrain depot-3 --reason test
      tokens create api another --role viewer
      tokens create enrollment another --snippet
      tokens rotate spare
      tokens revoke api ${await first("/tokens/api", "reader")}
      tokens unlimit-certificate *.lab.example.com
      tokens limit-certificate *.lab.example.com --none
      tokens allow-certificate CN=lost
      tokens deny-certificate CN=lost --reason test`),
  ];
}
