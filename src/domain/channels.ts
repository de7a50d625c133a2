/** PostgreSQL NOTIFY channels. A lost notification only delays work until the next periodic sweep. */
export const CHANNELS = {
  /** payload: uid of the recipient whose open offer changed */
  offers: "myr_offers",
  /** payload: the hosts whose rows changed (`readAgentChange`), or empty for any */
  agents: "myr_agents",
  /**
   * payload: `<fleet>/<n>` if its state or a wave, target or hold changed; `<fleet>/<n> attempts` if attempts began or
   * ended
   */
  rollouts: "myr_rollouts",
  /** payload: empty; a database trigger flagged urgent work for the planner */
  plan: "myr_plan",
  /** payload: artifact id; state or copies changed */
  artifacts: "myr_artifacts",
  /** payload: `moved <replica> <uid>…` (these agents are now connected to that replica) or `deleted <uid>…` */
  connections: "myr_connections",
  /** payload: empty; an agent credential was created, ended, denied or allowed */
  credentials: "myr_credentials",
  /** payload: uid of the agent that a command waits for, or the id of a command that was answered */
  commands: "myr_commands",
  /** payload: empty; a user notification is queued */
  notifications: "myr_notifications",
  /** payload: empty; jobs for executors were opened */
  executors: "myr_executors",
  /** payload: empty; some hosts should now report their data flow more often */
  flowWatches: "myr_flow_watches",
  /** payload: uid of the updater that a request waits for, or the id of a request that was answered */
  hostRequests: "myr_host_requests",
  /** payload: event id */
  events: "myr_events",
} as const;
