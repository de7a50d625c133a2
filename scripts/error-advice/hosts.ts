/** Cause and advice for the errors of agents, rollouts and executors. */

export const AGENTS = {
  malformed_message: {
    cause: "The client sent something that is not valid OpAMP.",
    advice: "Check the agent's endpoint and any proxy in between.",
  },
  too_many_messages: {
    cause: "An agent floods the server, or the database is slow.",
    advice: "It reconnects. If it recurs, read its log and check database load.",
  },
  reader_too_slow: {
    cause: "The agent hangs, or its link is stalled.",
    advice: "It reconnects. If it recurs, check the host and its network.",
  },
  message_too_slow: {
    cause: "The link stalled in the middle of a message.",
    advice: "It reconnects. If it recurs, check the network and the proxy.",
  },
  server_busy: {
    cause: "Many agents connect at once, or the replica is stopping.",
    advice: "Agents retry. If it persists, add replicas or raise `agents.acceptRate`.",
  },
  host_is_watched: {
    cause: "The collector has only the `opamp` extension, or its token is limited to watching.",
    advice: "Act on the host itself, or manage it: `myrctl explain agent HOST` gives the steps.",
  },
  not_supported: {
    cause: "The agent has not enabled this command.",
    advice: "Enable the capability in the supervisor's configuration.",
  },
  agent_not_connected: {
    cause: "Commands need a live connection.",
    advice: "Bring the host back, then repeat the command.",
  },
  attempt_in_flight: {
    cause: "An update of the host is in progress.",
    advice: "Wait for it to finish: `myrctl explain agent HOST`.",
  },
  host_request_failed: {
    cause:
      "The updater refused a request for logs or a reload, is too old for it, or did not respond. Or a restart or resync met a full disk.",
    advice: "Fix the cause that the message names, then repeat the request.",
  },
  command_unanswered: {
    cause: "The replica that the agent is connected to did not respond.",
    advice: "Repeat the command.",
  },
};

export const ROLLOUTS = {
  control_conflict: {
    cause: "The rollout's state does not allow this control.",
    advice: "`myrctl rollouts show FLEET/N` lists what is possible.",
  },
  service_loss_not_accepted: {
    cause: "The change loses a service that the request does not name.",
    advice: "Fix the change, or [accept the loss](../guides/services.md#accept-a-loss).",
  },
  control_unanswered: {
    cause: "No worker is running, or Temporal is down.",
    advice: "Check both and repeat. `pause` and `abort` work without them.",
  },
  no_version_choice: {
    cause: "The fleet's definition in Git does not allow a version choice.",
    advice: "Commit the version, or add `version.choice` to the fleet.",
  },
  version_not_allowed: {
    cause: "The version is outside the range or list in Git.",
    advice: "Pick one from `myrctl fleets versions FLEET`, or widen the range.",
  },
  version_revoked: { cause: "An admin revoked this release.", advice: "Choose another version." },
  updater_missing: {
    cause: "No updater has reported for this collector.",
    advice:
      "[Install the updater](../operate/collector-status.md#how-an-update-runs) with the collector's enrollment token.",
  },
  updater_mismatch: {
    cause: "Updater and collector differ in credential or host name.",
    advice: "Use the same credential and host name for both. The catch-up then updates the host.",
  },
  wrong_distribution: {
    cause: "The fleet selects a host with another collector distribution.",
    advice: "Correct the fleet's selector or distribution.",
  },
  unsupported_platform: {
    cause: "No archive name is known for the reported OS and architecture.",
    advice: "Check what the host reports, or exclude it from the fleet.",
  },
  capability_off: {
    cause: "The agent does not accept configurations or packages.",
    advice: "Enable the capability on the host and restart the agent.",
  },
  downgrade_not_allowed: {
    cause: "The host runs a newer version than the desired one.",
    advice: "Raise the version, or set `allowDowngrade` if it is intended.",
  },
  version_not_semver: {
    cause: "The collector's `service.version` is text such as `dev`, which cannot be compared with a release.",
    advice: "Install a release on the host, or set `allowDowngrade` to replace any version.",
  },
  no_way_back: {
    cause: "The host's previous release is missing or revoked.",
    advice: "Upload that release and roll back again, or roll forward.",
  },
  destination_not_allowed: {
    cause: "The configuration sends to a destination that the team's list lacks.",
    advice: "Commit one with [allowed destinations](../operate/teams.md#destinations). An admin can retry a rollback.",
  },
  render_failed: {
    cause: "The blueprint fails with this host's attributes or parameters.",
    advice: "Correct it in Git; reproduce it with [render](../guides/validate.md).",
  },
  incompatible: {
    cause: "The configuration uses components that this collector lacks.",
    advice: "Remove them, or use a build that has them.",
  },
};

export const EXECUTORS = {
  executor_unusable: {
    cause: "The executor's definition or secret cannot be used on this server.",
    advice: "Check the Executor in Git and `executors.secrets`.",
  },
  executor_refused: {
    cause: "AWX or the webhook rejected the request.",
    advice: "Check credential and [job template](../guides/executors.md), then retry the rollout.",
  },
  executor_unreachable: {
    cause: "The executor is down or unreachable from the worker.",
    advice: "It is retried. Check its URL, certificate and network path.",
  },
  executor_host_unknown: {
    cause: "The executor cannot address the host by its name.",
    advice: "Make its inventory match the reported host name, then retry.",
  },
  executor_job_failed: {
    cause: "The external job did not succeed.",
    advice: "Read the job's output in the executor, then retry.",
  },
};
