/** Cause and advice for the errors of releases and depots. */

export const RELEASES = {
  artifact_incomplete: {
    cause: "The source lacks the archive, its checksum or its bundle.",
    advice: "Complete the mirror, or choose a newer release.",
  },
  artifact_unreachable: {
    cause: "The worker cannot read the release source.",
    advice: "It is retried. Check `artifacts.sourceBaseUrl` and the network.",
  },
  release_index_missing: {
    cause: "The source has no listing. Only discovery is affected.",
    advice: "Set `artifacts.releasesFeedUrl`, or turn discovery off.",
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
    advice: "Wait; if it lasts, see `myrctl depots status`.",
  },
  download_refused: {
    cause: "The token is invalid, expired, or its offer is closed.",
    advice: "If it recurs, check that all replicas have the same `secrets.keyFile`.",
  },
  downloads_busy: {
    cause: "This replica serves its maximum of downloads.",
    advice: "Hosts retry. Raise `artifacts.maxConcurrentDownloads` if it lasts.",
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
    advice: "Find out who changed it. Publish new bytes as a new version.",
  },
  artifact_unavailable: {
    cause: "No depot that has the archive answers.",
    advice: "Bring one back: `myrctl artifacts status` shows who has it.",
  },
  no_source: {
    cause: "A copy was due before any depot had the archive.",
    advice: "Nothing; the next replication repeats it.",
  },
  no_staging_here: {
    cause: "This API process has no worker beside it.",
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
  upload_busy: { cause: "Two clients send the same file.", advice: "Let the other one finish." },
  upload_unfinished: {
    cause: "The upload was completed before all files had arrived.",
    advice: "Repeat the upload; only what is missing is sent.",
  },
  release_needed: {
    cause: "Something still uses the release.",
    advice: "Move the named users off it, or unpin it, then delete it.",
  },
  staging_unwritable: {
    cause: "The staging disk is full or read-only, or belongs to another user.",
    advice: "Free space or correct the permissions of `artifacts.stagingDir`; the fetch is retried.",
  },
  staging_gone: {
    cause: "The staged file was removed before it was sent to a depot.",
    advice: "Keep staging on a durable disk. Repeat an upload that shows as lost.",
  },
};

export const DEPOTS = {
  depot_generation: {
    cause: "The list of archives changed meanwhile, or the database was restored.",
    advice: "If it lasts, run [after-restore](../operate/backup.md#restore-the-database).",
  },
  depot_set: {
    cause: "The depot keeps another list than the server asked about.",
    advice: "If it lasts, run [after-restore](../operate/backup.md#restore-the-database).",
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
    cause: "The depot has files but no list that it can trust.",
    advice: "Check the disks. If the files are yours: `myrctl depots adopt NODE`.",
  },
  depot_unwanted: {
    cause: "An archive was sent that is not on the depot's list.",
    advice: "Nothing; the next replication uses the current list.",
  },
  depot_held: {
    cause: "The database does not know archives in use, as after a restore.",
    advice: "Run [after-restore](../operate/backup.md#restore-the-database).",
  },
  depot_cancelled: {
    cause: "The server cancelled a transfer.",
    advice: "Nothing; it is resumed if it is still needed.",
  },
  depot_full: {
    cause: "Every disk of the depot is full.",
    advice: "Add space, or delete releases: `myrctl artifacts explain`.",
  },
  depot_no_disk: {
    cause: "Every disk failed or hangs.",
    advice: "Check mounts and permissions: `myrctl depots show NODE`.",
  },
  depot_busy: {
    cause: "The depot is at its limit of transfers or readers.",
    advice: "It is retried. Raise `slots` or `readSlots` if it lasts.",
  },
  depot_removal_unsafe: {
    cause: "Removing the depot could leave too few copies.",
    advice: "Use `myrctl depots drain NODE`; force it only if it is gone for good.",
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
  depot_short_body: { cause: "A transfer was cut.", advice: "Nothing; it is resumed." },
  depot_offset: {
    cause: "A transfer resumed at another position than the depot has.",
    advice: "Nothing; it is retried.",
  },
  depot_config_needed: {
    cause: "The depot has not seen this list yet.",
    advice: "Nothing; the server sends it in full.",
  },
  depot_io: {
    cause: "The operation failed on every disk.",
    advice: "Check the depot's log and the kernel log; replace failed disks.",
  },
  depot_stopping: {
    cause: "The depot received a signal to stop.",
    advice: "Nothing; replication continues when it is back.",
  },
  depot_unreachable: {
    cause: "The depot is down, or its address or certificate is wrong.",
    advice: "Start it, or register it again with the right addresses.",
  },
};
