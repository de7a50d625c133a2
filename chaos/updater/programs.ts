/**
 * Shell scripts that stand in for the supervisor and collector, cheap enough for thousands of starts. The collector
 * writes its PID and version to the file `running`. The supervisor stops its collector only on SIGINT; any other signal
 * leaves the collector orphaned.
 */
export const BINARY = "otelcol-contrib";

/** Preinstalled versions. `old` is active at first, and `oldest` is due to be pruned. */
export const BY_HAND = { oldest: "0.159.0", old: "0.160.0" } as const;
export const HEALTHY = "0.161.0";
/** A version that starts, but never passes its health check. */
export const UNHEALTHY = "0.161.1";
/** Offered last, to show that a recovered host can still update. */
export const FOLLOWING = "0.162.0";

export const collectorScript = (version: string): string => `#!/bin/sh
case "$1" in
  --version) echo "${BINARY} version ${version}"; exit 0 ;;
  validate) exit 0 ;;
esac
folder=\${2%/*}
exec 3<>"$folder/never"
echo "$$ ${version}" >"$folder/running.$$"
mv "$folder/running.$$" "$folder/running"
read -r _ <&3
`;

export const SUPERVISOR_SCRIPT = `#!/bin/sh
"$1" --config "$2" &
collector=$!
trap 'kill -TERM "$collector"; wait "$collector"; exit 0' INT
wait "$collector"
`;
