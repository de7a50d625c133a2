/** What a standalone installation prints when it is ready. The only secret in it is the optional sign-in link. */
import { shellWord } from "../domain/shell-word.ts";
import type { Layout } from "../domain/config/standalone.ts";
import { MYRCTL } from "../embedded/clone.ts";

export type Welcome = {
  layout: Layout;
  url: string;
  /** Absent if the operator provides the certificate. */
  certificateExpires: Date | undefined;
  link: string | undefined;
  /** Whether the token files still work. */
  tokens: { admin: boolean; enrollment: boolean };
  hasGit: boolean;
  /** myrctl's current context is this installation. */
  isConnected: boolean;
  /** This machine can resolve the URL's host name. */
  resolves: boolean;
};

const replaceToken = (file: string, command: string): string[] => [
  `Warning: ${file} has no usable token. The next step needs one:`,
  `  (umask 077; ${command} > ${shellWord(file)})`,
];

export function welcomeText(it: Welcome): string {
  const { layout, url, certificateExpires, link, tokens, hasGit, isConnected, resolves } = it;
  const recover = `${MYRCTL.replace("myrctl", "myriarch-first-token")} --config ${shellWord(layout.serverConfig)} --recover REASON admin`;
  const caOption = (file: string): string => (certificateExpires === undefined ? "" : ` --ca-file ${shellWord(file)}`);
  return [
    "",
    `Myriarch is ready at ${url}. Logs are in ${layout.logs}.`,
    ...(resolves ? [] : ["Warning: this machine cannot resolve that host name. To change it, restart with --url."]),
    ...(certificateExpires === undefined
      ? []
      : [
          `Its certificate is signed by ${layout.ca}. It is renewed automatically before ${certificateExpires.toISOString().slice(0, 10)}.`,
        ]),
    "",
    ...(tokens.admin ? [] : replaceToken(layout.adminToken, recover)),
    ...(link === undefined
      ? [`Sign in with the token in ${layout.adminToken}:`, `  ${url}/`]
      : [
          `Sign in with this link (single use, 15 minutes), and later with ${layout.adminToken}:`,
          `  ${url}/login?link=${link}`,
        ]),
    "",
    ...(isConnected
      ? [tokens.admin ? "myrctl is connected through its current context." : "myrctl reads that token file too."]
      : [
          "Connect myrctl:",
          `  ${MYRCTL} config set-context standalone --server ${shellWord(url)} --token-file ${shellWord(layout.adminToken)}${caOption(layout.ca)} --use`,
        ]),
    "",
    "Watch a collector that you already run. If validate passes, restart it with the same --config options:",
    `  ${MYRCTL} watch snippet --config config.yaml --collector otelcol-contrib --out watch.yaml`,
    "  otelcol-contrib validate --config config.yaml --config watch.yaml",
    `  ${MYRCTL} watch report`,
    "",
    ...(hasGit
      ? ["To manage hosts, check that the server can read the Git repository:", `  ${MYRCTL} gitops status`]
      : ["To manage hosts, create a Git repository, and restart with --git DIR:", `  ${MYRCTL} init DIR --commit`]),
    ...(tokens.enrollment ? [] : replaceToken(layout.enrollmentToken, `${MYRCTL} tokens create enrollment NAME`)),
    `Then enroll a host: install opampsupervisor and myriarch-updater there, copy the files in ${layout.enroll}, and run as root:`,
    `  myriarch-updater enroll --server ${shellWord(url)} --token-file token${caOption("ca.pem")}`,
  ].join("\n");
}
