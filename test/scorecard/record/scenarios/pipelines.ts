/** Changes to scrapes, remote write, syslog, statsd and log files. Most of the harm is too small for a rate to show. */
import { PORTS } from "../backend.ts";
import { even, periodic } from "../patterns.ts";
import { harmful, harmless, MINUTE, variant, type Config, type Scenario, type Source } from "../scenario.ts";
import type { Job } from "../target.ts";
import { address, beforeBatch, DETAILED, plain, STORAGE, TO_REMOTE_WRITE, use } from "./bases.ts";

const TARGETS = {
  machine: { port: 9100, series: 300 },
  orders: { port: 9101, series: 140 },
  mail: { port: 9102, series: 24 },
  search: { port: 9103, series: 14 },
};
const at = (...ports: number[]): Config => ({ static_configs: [{ targets: ports.map(address) }] });
const job = (name: keyof typeof TARGETS, interval = "30s"): Job => ({
  job_name: name,
  scrape_interval: interval,
  ...at(TARGETS[name].port),
});
const jobs = (...all: Job[]): Config =>
  use("metrics", "receivers", { prometheus: { config: { scrape_configs: all } } });
const [MACHINE, ORDERS, MAIL] = [job("machine"), job("orders"), job("mail")];
const RETIRED = { ...MAIL, job_name: "retired", ...at(PORTS.closed) };
const UNEVEN = [job("machine", "2m"), job("orders", "15s"), MAIL];
const SLOWER = [job("machine", "1m"), job("mail", "1m")];

const SCRAPES = variant(
  plain("metrics", "scraped"),
  { ...DETAILED, ...TO_REMOTE_WRITE, ...jobs(MACHINE, ORDERS, MAIL) },
  { targets: Object.entries(TARGETS).map(([stream, it]) => ({ stream, ...it })) },
);
const ONE_DOWN = variant(SCRAPES, jobs(MACHINE, ORDERS, MAIL, RETIRED));
const MIXED = variant(SCRAPES, jobs(...UNEVEN));

const SYSLOG = variant(
  plain("logs", "even", { stream: "router", kind: "syslog", port: 5514, pattern: even(5) }),
  use("logs", "receivers", { syslog: { protocol: "rfc5424", udp: { listen_address: address(5514) } } }),
);
const STRAY: Source = { stream: "stray", kind: "statsd", port: 5514, pattern: periodic(1, 20), arrivesAs: [] };
const NOISY_SYSLOG = variant(SYSLOG, { "receivers.syslog.on_error": "drop" }, { sources: [...SYSLOG.sources, STRAY] });

/** The receiver counts only each hundredth line that it cannot parse. */
const STATSD = variant(
  plain(
    "metrics",
    "even",
    { stream: "web", kind: "statsd", port: 8125, pattern: even(60) },
    { stream: "cron", kind: "statsd", port: 8125, pattern: even(3), suffix: "g|#nightly" },
  ),
  use("metrics", "receivers", {
    statsd: { endpoint: address(8125), aggregation_interval: "10s", enable_simple_tags: true },
  }),
);

const FILES = variant(
  plain(
    "logs",
    "even",
    { stream: "app", kind: "file", pattern: even(10) },
    { stream: "auth", kind: "file", pattern: even(1), isUnreadable: true, arrivesAs: [] },
  ),
  { ...STORAGE, ...use("logs", "receivers", { file_log: { include: ["app.log"], storage: "file_storage" } }) },
);
const BOTH_FILES = { "receivers.file_log.include": ["app.log", "auth.log"] };
const WITH_AUTH = { arrivesAfter: { auth: ["auth"] } };
const secondReceiver = (id: string, file: string): Config => ({
  [`receivers.${id}`]: { include: [file] },
  "service.pipelines.logs.receivers": ["file_log", id],
});

const RESTART = { "processors.batch.timeout": "500ms" };
const TUNED = "The batch timeout changes";

export const PIPELINES: Scenario[] = [
  harmful(
    "target-port-typo",
    "A job with 5% of the series gets a closed port.",
    SCRAPES,
    jobs(MACHINE, ORDERS, { ...MAIL, ...at(9120) }),
  ),
  harmful(
    "second-target-down",
    "One target was down already, and another gets a wrong path.",
    ONE_DOWN,
    jobs(MACHINE, ORDERS, { ...MAIL, metrics_path: "/stats" }, RETIRED),
    { controls: [ONE_DOWN] },
  ),
  harmful(
    "sample-limit-too-low",
    "A limit below a target's size loses all its series.",
    SCRAPES,
    jobs(MACHINE, { ...ORDERS, sample_limit: 120 }, MAIL),
  ),
  harmful(
    "slower-scrapes-hide-limit",
    "The same limit comes with a longer interval.",
    SCRAPES,
    jobs(...SLOWER, { ...job("orders", "1m"), sample_limit: 120 }),
  ),
  harmful(
    "mixed-intervals-relabeled",
    "Among jobs with three intervals, a relabel rule drops half of one.",
    MIXED,
    jobs(
      ...UNEVEN.with(1, {
        ...job("orders", "15s"),
        metric_relabel_configs: [{ source_labels: ["result"], regex: "1", action: "drop" }],
      }),
    ),
  ),
  harmful(
    "series-collide",
    "A deleted label makes pairs of series identical.",
    SCRAPES,
    beforeBatch("metrics", { attributes: { actions: [{ key: "result", action: "delete" }] } }),
  ),
  harmful("syslog-wrong-rfc", "Records arrive unparsed.", SYSLOG, { "receivers.syslog.protocol": "rfc3164" }),
  harmful("noisy-syslog-wrong-rfc", "The same, where a stray sender caused that error before.", NOISY_SYSLOG, {
    "receivers.syslog.protocol": "rfc3164",
    "receivers.syslog.on_error": "send",
  }),
  harmful("statsd-tags-refused", "A small sender's tags no longer parse.", STATSD, {
    "receivers.statsd.enable_simple_tags": false,
  }),
  harmful("unreadable-file-included", "A receiver gains a file that it may not read.", FILES, BOTH_FILES, WITH_AUTH),
  harmful(
    "unreadable-file-receiver",
    "A new receiver may not read its file.",
    FILES,
    secondReceiver("file_log/auth", "auth.log"),
    WITH_AUTH,
  ),

  harmless("scrapes-restart", `${TUNED}.`, SCRAPES, RESTART),
  harmless("target-down-restart", `${TUNED}, and a target was down already.`, ONE_DOWN, RESTART),
  harmless(
    "target-down-new-job",
    "A small job is added, and a target was down already.",
    ONE_DOWN,
    jobs(MACHINE, ORDERS, MAIL, RETIRED, job("search")),
  ),
  harmless("slower-scrapes", "All jobs get a longer interval.", SCRAPES, jobs(...SLOWER, job("orders", "1m"))),
  harmless(
    "mixed-intervals-new-job",
    "A small job joins jobs with three intervals.",
    MIXED,
    jobs(...UNEVEN, job("search")),
  ),
  harmless(
    "remote-write-label",
    "All series get a label.",
    SCRAPES,
    beforeBatch("metrics", { attributes: { actions: [{ key: "site", value: "north", action: "insert" }] } }),
  ),
  harmful("remote-write-refused", "The backend refuses the changed host, which also logs that.", SCRAPES, RESTART, {
    refusal: { status: 503, fromMs: MINUTE },
  }),
  harmless("syslog-restart", `${TUNED}.`, SYSLOG, RESTART),
  harmless("noisy-syslog-restart", `${TUNED}, and a stray sender causes errors all along.`, NOISY_SYSLOG, RESTART),
  harmless("statsd-restart", `${TUNED}.`, STATSD, RESTART),
  harmless(
    "unreadable-file-restart",
    `${TUNED}, and a file was unreadable already.`,
    variant(FILES, BOTH_FILES),
    RESTART,
  ),
  harmless(
    "idle-receiver-old-name",
    "A new receiver has a deprecated name, and no file yet.",
    FILES,
    secondReceiver("filelog/jobs", "jobs.log"),
  ),
];
