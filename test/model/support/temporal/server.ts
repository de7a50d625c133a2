/**
 * A deterministic Temporal in one process, on the virtual clock. One activity runs at a time, and one that sleeps continues in
 * the next turn. Nothing is retried: an activity or workflow that throws fails the test, except for a failed wave.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as afterMicrotasks } from "node:timers/promises";
import { asyncLocalStorage as activityContext, type Context } from "@temporalio/activity";
import { WorkflowExecutionAlreadyStartedError, WorkflowNotFoundError, type Client } from "@temporalio/client";
import { ApplicationFailure } from "@temporalio/common";
import { WAVE_FAILED } from "../../../../src/workflows/inputs.ts";
import type { Clock } from "../clock.ts";

export type Callable = (...args: never[]) => Promise<unknown>;
type Wait = { isOver: () => boolean; end: () => void };
type Signal = { name: string; args: unknown[] };
/** Runs an activity until it returns or sleeps. */
type Slice = () => Promise<void>;

/** One run of a workflow. */
export type Run = {
  server: Server;
  id: string;
  parent: Run | undefined;
  historyLength: number;
  handlers: Map<string, (...args: unknown[]) => unknown>;
  /** Signals without a handler yet. */
  signals: Signal[];
  waits: Set<Wait>;
  ready: Slice[];
  sleeping: Slice[];
};

export class ContinuedAsNew extends Error {
  readonly args: unknown[];

  constructor(args: unknown[]) {
    super("the workflow continues as new");
    this.args = args;
  }
}

export const isFailedWave = (error: unknown): error is ApplicationFailure =>
  error instanceof ApplicationFailure && error.type === WAVE_FAILED;

export const currentRun = new AsyncLocalStorage<Run>();

const MAX_SLICES_PER_TURN = 1_000;
const EVENTS_PER_ACTIVITY = 6;
const NEVER_CANCELLED = new AbortController().signal;

/** Copies a value through JSON, as Temporal does with payloads. */
const sent = <T>(value: T): T => (value === undefined ? value : (JSON.parse(JSON.stringify(value)) as T));

export const activityContextOf = (workflowId: string, sleep: () => Promise<void>): Context =>
  ({
    info: { attempt: 1, workflowExecution: { workflowId } },
    heartbeat: () => undefined,
    cancellationSignal: NEVER_CANCELLED,
    sleep,
  }) as unknown as Context;

export class Server {
  readonly clock: Clock;
  readonly activities: Record<string, Callable> = {};
  #namespaces = 0;
  readonly #workflows: Record<string, Callable>;
  /** The running workflows by ID, oldest first. */
  readonly #runs = new Map<string, Run>();
  readonly #errors: unknown[] = [];
  #haveWorkflowsMoved = false;

  constructor(workflows: Record<string, Callable>, clock: Clock) {
    this.#workflows = workflows;
    this.clock = clock;
  }

  /** Some workflow has been started or signaled, and has not reacted yet. */
  get hasWork(): boolean {
    return [...this.#runs.values()].some(
      (run) =>
        run.ready.length + run.signals.length > 0 || [...run.waits].some(({ isOver }) => currentRun.run(run, isOver)),
    );
  }

  isRunning(id: string): boolean {
    return this.#runs.has(id);
  }

  start(type: string, id: string, args: unknown[], parent?: Run): Promise<unknown> {
    const workflow = this.#workflows[type];
    if (workflow === undefined) throw new Error(`unexpected start of workflow ${id}`);
    if (this.#runs.has(id)) throw new WorkflowExecutionAlreadyStartedError("it is running", id, type);
    const result = this.#execute(workflow, id, args, parent);
    result.catch((error: unknown) => isFailedWave(error) || this.#errors.push(error));
    return result;
  }

  signal(id: string, name: string, args: unknown[]): void {
    const run = this.#runs.get(id);
    if (run === undefined) throw new WorkflowNotFoundError("it is not running", id, undefined);
    run.signals.push({ name, args: sent(args) });
  }

  schedule(run: Run, name: string, args: unknown[]): Promise<unknown> {
    const activity = this.activities[name];
    if (activity === undefined) throw new Error(`workflow ${run.id} calls the unknown activity ${name}`);
    run.historyLength += EVENTS_PER_ACTIVITY;
    const { promise, resolve } = Promise.withResolvers<unknown>();
    let slice = Promise.withResolvers<void>();
    const sliceOf = (proceed: () => void) => (): Promise<void> => {
      slice = Promise.withResolvers();
      proceed();
      return slice.promise;
    };
    const sleep = (): Promise<void> =>
      new Promise((wake) => {
        run.sleeping.push(sliceOf(wake));
        slice.resolve();
      });
    const finish = (result: unknown): void => {
      this.#haveWorkflowsMoved = true;
      resolve(sent(result));
      slice.resolve();
    };
    const begin = (): void =>
      void activityContext
        .run(activityContextOf(run.id, sleep), () => activity(...(sent(args) as never[])))
        .then(finish, (error: unknown) => {
          if (name !== "failure") return slice.reject(error);
          // The `failure` activity throws by design.
          finish(undefined);
        });
    run.ready.push(sliceOf(begin));
    return promise;
  }

  /** Runs until every workflow waits and every activity sleeps. An older workflow and its children go first. */
  async turn(wakesActivities = true): Promise<void> {
    if (wakesActivities) for (const run of this.#runs.values()) run.ready.push(...run.sleeping.splice(0));
    for (let slices = 0; slices < MAX_SLICES_PER_TURN; slices += 1) {
      await this.#runWorkflows();
      const runs = [...this.#runs.values()];
      const next = runs
        .flatMap((run) => (run.parent ? [] : [run, ...runs.filter(({ parent }) => parent === run)]))
        .find(({ ready }) => ready.length > 0);
      if (next === undefined) return;
      await next.ready.shift()?.();
    }
    throw new Error(`one of these workflows is in a busy loop: ${[...this.#runs.keys()].join(", ")}`);
  }

  /** The calls of the SDK's client that activities make. `onUnknown` gets the signals for workflows of other types. */
  client(onUnknown: (id: string) => void): Client {
    type Options = { workflowId: string; args: unknown[]; signal: { name: string }; signalArgs: unknown[] };
    const workflow = {
      start: async (type: string, { workflowId, args }: Options) => void this.start(type, workflowId, args),
      signalWithStart: async (type: string, { workflowId, args, signal, signalArgs }: Options) => {
        if (!(type in this.#workflows)) return onUnknown(workflowId);
        if (!this.isRunning(workflowId)) void this.start(type, workflowId, args);
        this.signal(workflowId, signal.name, signalArgs);
      },
      getHandle: (id: string) => ({
        signal: async ({ name }: { name: string }, ...args: unknown[]) => this.signal(id, name, args),
        // Workflow code runs at once here, so no task is ever pending. `rollout-signals.test.ts` has real ones.
        describe: async () => {
          if (!this.isRunning(id)) throw new WorkflowNotFoundError("not found", id, undefined);
          return { runId: id, status: { name: "RUNNING" }, raw: { workflowExecutionInfo: { firstRunId: id } } };
        },
      }),
    };
    // A lost workflow stands for the loss of Temporal's database, which changes the ID. Deletions need a real server.
    const workflowService = { describeNamespace: async () => ({ namespaceInfo: { id: String(this.#namespaces++) } }) };
    const withDeadline = (_ms: number, call: () => unknown) => call();
    return { workflow, workflowService, withDeadline, options: {} } as unknown as Client;
  }

  async #execute(workflow: Callable, id: string, input: unknown[], parent: Run | undefined): Promise<unknown> {
    for (let args = input; ;) {
      const signals = this.#runs.get(id)?.signals ?? [];
      const idle = { handlers: new Map(), waits: new Set<Wait>(), ready: [], sleeping: [] };
      const run: Run = { server: this, id, parent, historyLength: 0, signals, ...idle };
      this.#runs.set(id, run);
      await new Promise<void>((end) => run.waits.add({ isOver: () => true, end }));
      try {
        const result = await currentRun.run(run, () => workflow(...(sent(args) as never[])));
        this.#runs.delete(id);
        return sent(result);
      } catch (error) {
        if (isFailedWave(error)) this.#runs.delete(id);
        if (!(error instanceof ContinuedAsNew)) throw error;
        ({ args } = error);
      }
    }
  }

  /** Delivers signals and ends waits, until no workflow code can continue. */
  async #runWorkflows(): Promise<void> {
    do {
      if (this.#haveWorkflowsMoved) await afterMicrotasks();
      if (this.#errors.length > 0) throw this.#errors[0];
      this.#haveWorkflowsMoved = false;
      for (const run of this.#runs.values()) currentRun.run(run, () => this.#activate(run));
    } while (this.#haveWorkflowsMoved);
  }

  #activate(run: Run): void {
    for (const signal of run.signals.splice(0)) {
      const handler = run.handlers.get(signal.name);
      if (handler === undefined) run.signals.push(signal);
      else if (handler(...signal.args) instanceof Promise) throw new Error(`the handler of ${signal.name} waits`);
    }
    for (const wait of run.waits) {
      if (!wait.isOver()) continue;
      run.waits.delete(wait);
      wait.end();
      this.#haveWorkflowsMoved = true;
    }
  }
}
