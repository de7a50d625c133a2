/** The domains of hosted backends. No fleet is behind them, whatever name a host reports. */
const DOMAINS =
  `axiom.co betterstackdata.com chronosphere.io cloud.es.io coralogix.com coralogix.us dash0.com datadoghq.com
  datadoghq.eu ddog-gov.com dynatrace.com elastic-cloud.com elastic.cloud googleapis.com grafana.net honeycomb.io instana.io
  lightstep.com logicmonitor.com logz.io monitor.azure.com applicationinsights.azure.com newrelic.com nr-data.net
  observeinc.com sentry.io signalfx.com signoz.cloud splunkcloud.com sumologic.com uptrace.dev`.split(/\s+/);

/** Other names in this domain are users' machines and load balancers. */
const AWS = /^(?:xray|logs|monitoring|aps-workspaces)\.[\w-]+\.amazonaws\.com$/;

export const isVendor = (host: string): boolean =>
  AWS.test(host) || DOMAINS.some((it) => `.${host}`.endsWith(`.${it}`));
