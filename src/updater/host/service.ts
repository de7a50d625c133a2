/** The interface to the supervisor's service, with one implementation per service manager. */
export type ServiceAccount = {
  /** Undefined where the system has no such ids, or they are not known. */
  uid: number | undefined;
  gid: number | undefined;
  /** Undefined when it cannot be determined. */
  environment: Record<string, string> | undefined;
  /** Supplementary groups. This and the following fields are absent if the service manager does not set them. */
  groups?: readonly number[];
  /** Ambient capabilities, without `cap_`. */
  capabilities?: readonly string[];
  workingDirectory?: string;
  /** The supervisor's program and arguments. */
  command?: readonly string[] | undefined;
};

export type ServiceManager = {
  /** Throws (class `install`) when there is no such service to stop and start. */
  checkExists: () => Promise<void>;
  isRunning: () => Promise<boolean>;
  /** Whether the supervisor exited without being stopped. It may be about to restart. */
  hasFailed: () => Promise<boolean>;
  /** Resets the restart limit and starts the service. Does not wait for health. */
  start: () => Promise<void>;
  /** Stops the supervisor and the collector, and kills leftover processes. Throws (class `install`) if one survives. */
  stop: () => Promise<void>;
  /** A restart that the system completes even if the updater is killed. */
  restartAtomically?: () => Promise<void>;
  /** Exists only for a child supervisor. A supervisor that an update has stopped stays stopped. */
  restartIfRunning?: () => Promise<void>;
  account: () => Promise<ServiceAccount>;
  /**
   * The tail of the supervisor's output since the last `start`, or of its last run if `start` was never called.
   * Undefined where the output is not available.
   */
  saidSinceStart: () => Promise<string | undefined>;
  /** Undefined if no supervisor is running, or the system does not report its PID. */
  supervisorPid: () => Promise<number | undefined>;
  /** Called when the updater exits. A child supervisor is stopped; a system service keeps running. */
  close: () => Promise<void>;
};

export type Log = {
  info: (fields: object, message: string) => void;
  warn: (fields: object, message: string) => void;
  error: (fields: object, message: string) => void;
};
