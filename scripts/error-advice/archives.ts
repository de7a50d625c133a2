/** Cause and advice for the errors of releases and depots. */

export const RELEASES = {
  artifact_incomplete: {
    cause:
      "The source lacks the archive, its checksum or its bundle. Some distributions are built for only a few platforms.",
    advice:
      "Complete the mirror, or choose a newer release. For your own distribution, check its entry in `artifacts.distributions`.",
  },
  artifact_unreachable: {
    cause: "The worker cannot read the release source.",
    advice: "It is retried. Check `artifacts.sourceBaseUrl` and the network.",
  },
  release_index_missing: {
    cause: "The source has no listing, or it is private. Only discovery is affected.",
    advice: "Set `releasesFeedUrl` or `releasesTokenFile`, or turn discovery off.",
  },
  release_index_refused: {
    cause: "The token is wrong, has expired or may not read releases. Only discovery is affected.",
    advice: "Replace the token in `releasesTokenFile`. No restart is needed.",
  },
  release_index_rate_limited: {
    cause: "Without a token, GitHub allows 60 requests an hour per IP address. Only discovery is affected.",
    advice: "Discovery resumes automatically. If this repeats, set `releasesTokenFile`.",
  },
  release_index_malformed: {
    cause: "The URL returns something else, such as a login page.",
    advice: "Point `artifacts.releasesFeedUrl` at a feed or listing.",
  },
  artifact_too_large: {
    cause: "The file exceeds the size limit for archives.",
    advice: "Check that the source serves the right file.",
  },
  digest_mismatch: {
    cause: "The archive is damaged or was replaced.",
    advice: "Copy it again from its publisher; investigate if it recurs.",
  },
  checksum_malformed: {
    cause: "The `.sha256` file is damaged, or is an error page.",
    advice: "Copy it again from the publisher.",
  },
  not_replicated: {
    cause: "Too few depots have the archive yet.",
    advice: "Wait. If it persists, run `myrctl depots status`.",
  },
  download_refused: {
    cause: "The token is invalid, expired, or its offer is closed.",
    advice: "If it recurs, check that all replicas have the same `secrets.keyFile`.",
  },
  downloads_busy: {
    cause: "This replica has reached its limit of concurrent downloads.",
    advice: "Hosts retry. If it persists, raise `artifacts.maxConcurrentDownloads`.",
  },
  artifact_revoked: {
    cause: "An admin revoked the release.",
    advice: "Roll back or commit another version; `myrctl releases unrevoke` undoes it.",
  },
  artifact_redirect_refused: {
    cause: "The source redirects to an unsafe address, or too often.",
    advice: "Correct the mirror, or configure its final address.",
  },
  artifact_changed: {
    cause: "This release was seen before with different bytes.",
    advice: "Find out who changed it and why. If it was intended, run `myrctl releases accept`.",
  },
  artifact_offered: {
    cause: "Open offers name the archive's earlier checksum.",
    advice: "Pause the rollouts of this release, and wait for their hosts in flight.",
  },
  artifact_unavailable: {
    cause: "Every depot that has the archive is unreachable.",
    advice: "Restore one of them: `myrctl artifacts status` shows which depots have it.",
  },
  no_source: {
    cause: "A copy was due before any depot had the archive.",
    advice: "No action needed. The next replication run retries.",
  },
  no_staging_here: {
    cause: "No worker shares this API process's staging directory.",
    advice: "Upload to a replica whose worker shares `artifacts.stagingDir`.",
  },
  upload_no_room: {
    cause: "Staging or the depots lack space.",
    advice: "Free the space that the message names, and upload again.",
  },
  upload_offset: {
    cause: "The client resumed at the wrong position.",
    advice: "Repeat `myrctl artifacts upload DIR`; it resumes.",
  },
  upload_cut: {
    cause: "The connection broke during the upload.",
    advice: "Repeat the upload; check the proxy's size and time limits.",
  },
  upload_refused: { cause: "A file failed verification.", advice: "Look up the code in parentheses on this page." },
  upload_busy: { cause: "Two clients are uploading the same file.", advice: "Wait for the other upload to finish." },
  upload_unfinished: {
    cause: "The upload was completed before all files had arrived.",
    advice: "Repeat the upload; only what is missing is sent.",
  },
  release_needed: {
    cause: "Something still uses the release.",
    advice: "Remove the listed uses or unpin the release, then delete it.",
  },
  staging_unwritable: {
    cause: "The staging disk is full or read-only, or belongs to another user.",
    advice: "Free space or correct the permissions of `artifacts.stagingDir`; the fetch is retried.",
  },
  staging_gone: {
    cause: "The staged file was removed before it was sent to a depot.",
    advice: "Keep staging on a durable disk. If an uploaded release shows as lost, upload it again.",
  },
};

export const DEPOTS = {
  depot_generation: {
    cause: "The desired artifact set changed during the run, or the database was restored.",
    advice: "If it persists, run [after-restore](../operate/backup.md#restore-the-database).",
  },
  depot_set: {
    cause: "The depot has a different artifact set than the server expected.",
    advice: "If it persists, run [after-restore](../operate/backup.md#restore-the-database).",
  },
  depot_epoch: {
    cause: "The depot's disks belong to another installation.",
    advice: "Check its address and the database; to reuse it, give it empty disks.",
  },
  depot_no_config: {
    cause: "The depot is new or has empty disks.",
    advice: "Register it; the next replication configures it.",
  },
  depot_config_unreadable: {
    cause: "The depot has files but no readable artifact configuration.",
    advice: "Check the disks. If the files are yours: `myrctl depots adopt NODE`.",
  },
  depot_unwanted: {
    cause: "An archive was sent that is not in the depot's artifact set.",
    advice: "No action needed. The next replication run uses the current set.",
  },
  depot_held: {
    cause: "The database has no record of archives that are in use, for example after a restore.",
    advice: "Run [after-restore](../operate/backup.md#restore-the-database).",
  },
  depot_cancelled: {
    cause: "The server canceled a transfer.",
    advice: "No action needed. The transfer resumes if it is still required.",
  },
  depot_full: {
    cause: "Every disk of the depot is full.",
    advice: "Add space, or delete releases: `myrctl artifacts explain`.",
  },
  depot_no_disk: {
    cause: "Every disk has failed or is not responding.",
    advice: "Check mounts and permissions: `myrctl depots show NODE`.",
  },
  depot_busy: {
    cause: "The depot is at its limit of transfers or readers.",
    advice: "It is retried. Raise `slots` or `readSlots` if it persists.",
  },
  depot_removal_unsafe: {
    cause: "Removing the depot could leave too few copies.",
    advice: "Use `myrctl depots drain NODE`. Force the removal only if the depot is permanently gone.",
  },
  depot_source_refused: {
    cause: "The depot was told to copy from an unregistered address.",
    advice: "Check the depots' registered read URLs, and who has the control token.",
  },
  depot_source_failed: {
    cause: "One depot could not read from another.",
    advice: "It is retried. Check the network between them and the read token.",
  },
  depot_digest_mismatch: {
    cause: "The source copy or the transfer was damaged.",
    advice: "It is retried. If it recurs, run `myrctl depots scrub NODE` on the source.",
  },
  depot_short_body: { cause: "A transfer was interrupted.", advice: "No action needed. The transfer resumes." },
  depot_offset: {
    cause: "A transfer resumed at the wrong offset.",
    advice: "No action needed. The transfer is retried.",
  },
  depot_config_needed: {
    cause: "The depot has not received this artifact set yet.",
    advice: "No action needed. The server sends the full set.",
  },
  depot_io: {
    cause: "The operation failed on every disk.",
    advice: "Check the depot's log and the kernel log; replace failed disks.",
  },
  depot_stopping: {
    cause: "The depot received a signal to stop.",
    advice: "No action needed. Replication resumes when the depot is back.",
  },
  depot_unreachable: {
    cause: "The depot is down, or its address or certificate is wrong.",
    advice: "Start it, or register it again with the right addresses.",
  },
};
