/** Values of the column `reads`. */
import type { Receiver } from "./columns.ts";

type Sources = Receiver["reads"];

const perSignal = (...keys: string[]): string[] =>
  ["", "logs.", "metrics.", "traces."].flatMap((signal) => keys.map((key) => signal + key));

/** Receivers agree on the names of these settings, so they also serve for an unknown type. */
export const USUAL_SOURCES: Sources = {
  "file pattern": { at: ["include"], except: ["exclude"], form: "glob" },
  target: { at: ["endpoint", "endpoints", "hosts.endpoint", "targets.endpoint", "targets.endpoints"], form: "address" },
  topic: {
    at: perSignal("topic", "topics"),
    except: perSignal("exclude_topic", "exclude_topics"),
    otherwise: "default",
  },
  subscription: { at: ["subscription"] },
  channel: { at: ["channel"] },
  scraper: { at: ["scrapers"] },
  "metric group": { at: ["metric_groups"], otherwise: "default" },
  object: { at: ["objects.name", "perfcounters.object"] },
  namespace: { at: ["namespaces"], otherwise: "all" },
  database: { at: ["databases"], except: ["exclude_databases"], otherwise: "all" },
};

export const JOURNAL_SOURCES: Sources = {
  unit: { at: ["units", "matches._SYSTEMD_UNIT"], form: "unit", otherwise: "all" },
  identifier: { at: ["identifiers"], otherwise: "all" },
  journal: { at: ["directory", "files", "namespace"], otherwise: "default" },
};

const ofJobs = (...paths: string[]): string[] => paths.map((it) => `config.scrape_configs.${it}`);

export const SCRAPE_SOURCES: Sources = {
  job: { at: ofJobs("job_name") },
  target: { at: ofJobs("static_configs.targets", "dns_sd_configs.names", "http_sd_configs.url"), form: "address" },
  "target file": { at: [...ofJobs("file_sd_configs.files"), "config.scrape_config_files"], form: "glob" },
  role: { at: ofJobs("kubernetes_sd_configs.role") },
  namespace: { at: ofJobs("kubernetes_sd_configs.namespaces.names"), otherwise: "all" },
};
