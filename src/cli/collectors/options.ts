/** Where `test` and `validate` download collectors, and who must have signed them. The repository cannot set either. */
import { Option, type Command } from "commander";

/** `version` is empty if neither the fleet nor the sample has one. */
export type Release = { fleet: string; distribution: string; version: string };

export type FetchOptions = {
  sourceUrl?: string;
  publicKey?: string;
  identityRegexp?: string;
  issuer?: string;
  trustedRoot?: string;
  cacheDir?: string;
};

export function addFetchOptions(command: Command): Command {
  const keyless = ["identityRegexp", "issuer", "trustedRoot"];
  const options = [
    new Option("--source-url <url>", "Download from this mirror (default: upstream's releases)"),
    new Option("--public-key <file>", "Require a signature by this key").conflicts(keyless),
    new Option("--identity-regexp <pattern>", "Require this keyless signer (default: upstream's)"),
    new Option("--issuer <url>", "Require this OIDC issuer (default: GitHub Actions)"),
    new Option("--trusted-root <file>", "Use this Sigstore trusted root (default: the public one)"),
    new Option("--cache-dir <folder>", "Keep collectors here (default: ~/.cache/myrctl)"),
  ];
  for (const option of options) command.addOption(option.helpGroup("Collector downloads:"));
  return command;
}
