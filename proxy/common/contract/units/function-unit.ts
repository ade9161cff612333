// One revision of an inline function, as a runner gets it, and how proxies address it there. Proxies never get these units:
// a runner's session has an audience of its own, whose view holds the function units of one namespace and nothing else.

import { z } from 'zod';
import { unitName } from './names.ts';

const ms = z.number().int().min(0);
const count = z.number().int().min(0);

/** Selects the CloudEvents that a function receives. */
const eventTrigger = z.strictObject({
  /** The path as the function sees it; `` = any. */
  path: z.string(),
  /** Attribute → value; a trailing `*` matches any suffix. One filter must match fully. Empty = every event. */
  filters: z.array(z.record(z.string(), z.string())),
});
export type EventTrigger = z.infer<typeof eventTrigger>;

/** Name: `functionUnitName()`. */
export const functionContent = z.strictObject({
  namespace: z.string(),
  name: z.string(),
  /** `hello-00001`. */
  revision: z.string(),
  /** An ES module in JavaScript or TypeScript, as the user wrote it. */
  code: z.string(),
  /** `code` is a bundle in base64 instead (../bundled-code.ts). */
  bundled: z.literal(true).optional(),
  env: z.record(z.string(), z.string().meta({ secret: true })),
  /** The variables whose values come from Secrets. The runner hides them in its log and in errors. */
  secretEnv: z.array(z.string()).optional(),
  invoke: z.enum(['http', 'cloudevent']),
  /** An event must pass one of them. Empty = every event. */
  triggers: z.array(eventTrigger),
  /** Per call, until the response has ended. */
  timeout: ms.min(1),
  /** If set, `timeout` is suspended while the response body streams. */
  streamIdleTimeout: ms.min(1).optional(),
  /** Bytes for each worker; 0 = the runner's default. */
  memory: count,
  /** Concurrent calls per worker; 0 = no limit. */
  concurrency: count,
  /** Workers in each runner. */
  scale: z.strictObject({
    min: count,
    /** 0 = the runner's default. */
    max: count,
    metric: z.enum(['concurrency', 'rps']),
    /** The load per worker above which another worker starts. `utilization` is already applied. */
    target: z.number().positive(),
    idleTimeout: ms,
  }),
  /** With `tenancy: strict`: inside the cluster, the function only reaches the Services of its namespace. */
  confined: z.boolean(),
  /** Where `net` and `tls` may connect (primitives/net/destinations.ts). */
  destinations: z.array(z.string()).optional(),
});
export type FunctionContent = z.infer<typeof functionContent>;

/** Workers of a revision in one runner, if `scale.max` is 0. */
export const usualMaxWorkers = 8;

export function functionUnitName(namespace: string, revision: string): string {
  return unitName('function', namespace, revision);
}

/** Open `net` and `tls` connections of one worker. */
export const maxConnections = 64;

const audiencePrefix = 'functions/';

export function runnerAudience(namespace: string): string {
  return `${audiencePrefix}${namespace}`;
}

/** Outside a cluster, one runner serves all namespaces. */
export const allFunctions = runnerAudience('*');

export function isRunner(audiences: readonly string[]): boolean {
  return audiences.some((audience) => audience.startsWith(audiencePrefix));
}

/** The Service of a namespace's runner, and the name of its port. Its ServiceAccount has the same name. */
export function runnerService(release = 'easegress'): { readonly name: string; readonly port: string } {
  return { name: `${release}-runner`, port: 'http' };
}

/** Request header with `<namespace>/<revision>`. A proxy always overwrites it, and the function does not see it. */
export const revisionHeader = 'Easegress-Revision';
/** The header on a response that the runner generated instead of the function. Its value is a `RunnerFailure`. */
export const failureHeader = 'Easegress-Function-Error';
/** Response header of a call that waited for a worker to start. A proxy counts and removes it. */
export const coldStartHeader = 'Easegress-Cold-Start';

/** Why a runner responded instead of the function, and with which status. */
export const runnerFailures = {
  InvalidEvent: 400,
  EventTooLarge: 413,
  NotAnEvent: 415,
  NoResponse: 500,
  Threw: 500,
  OutOfMemory: 500,
  /** The worker ended during the call, through no fault of that call. */
  WorkerEnded: 502,
  /** The next three occur before the function is called. */
  LoadFailed: 503,
  UnknownRevision: 503,
  Overloaded: 503,
  Timeout: 504,
} as const;
export type RunnerFailure = keyof typeof runnerFailures;
