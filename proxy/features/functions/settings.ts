// Every flag and environment variable of `easegress runner`. Flags shared with the proxy have the same meaning.

import { isIP } from 'node:net';
import { z } from 'zod';
import { inGroup, readSettings } from '#proxy/common/process/flags.ts';
import { memoryLimit } from '#proxy/common/process/container-memory.ts';
import { listField } from '#proxy/common/process/list-flags.ts';
import { addressField, numberField, proxySettingsSchema, switchField } from '#proxy/settings.ts';
import { httpProxyFlags } from '#proxy/common/process/egress/flags.ts';

const mebibyte = 1024 * 1024;
/** The rest of a container's limit is headroom for growth between two measurements. */
const ofLimit = 0.8;
const withoutLimit = 2048 * mebibyte;

const { shape } = proxySettingsSchema;

export const runnerSettingsSchema = z.strictObject({
  name: z.string().min(1).max(253).prefault('runner').describe('name of the runner in logs'),
  ...inGroup('push', {
    listen: addressField.prefault('127.0.0.1:8070').describe('address at which proxies call functions'),
  }),
  ...inGroup('admin', {
    admin: addressField.prefault('127.0.0.1:9092').describe('address of /healthz, /readyz and /metrics'),
  }),
  operator: shape.operator,
  ...inGroup('push', {
    tokenFile: z.string().default('').describe('file with the token that authenticates the runner to the operator'),
  }),
  caFile: shape.caFile,
  ca: shape.ca,
  memory: numberField(0, 1_048_576)
    .prefault('0')
    .describe('MiB of memory above which the runner restarts; 0: 80 % of its memory limit, or 2048 without one'),
  functionMemory: numberField(16, 65_536)
    .prefault('128')
    .describe('MiB for each worker of a function without `resources.limits.memory`'),
  maxWorkers: numberField(0, 10_000)
    .prefault('0')
    .describe('workers of all functions; 0: as many as fit into --memory'),
  allowRead: listField().default([]).describe('files and folders that all functions may read, comma-separated'),
  allowProcesses: switchField
    .prefault('false')
    .describe('let all functions start processes, which can do whatever the runner can'),
  ...inGroup('reach', {
    restrictUpstreams: switchField
      .prefault('false')
      .describe('refuse connections of functions to loopback and link-local addresses'),
  }),
  allowUpstreams: shape.allowUpstreams,
  refuseUpstreams: shape.refuseUpstreams,
  clusterNetworks: shape.clusterNetworks,
  ...httpProxyFlags,
  grace: shape.grace,
  ...inGroup('shutdown', {
    deadline: z
      .string()
      .pipe(shape.deadline.unwrap())
      .prefault('30s')
      .describe('time after --grace for calls to finish'),
  }),
  logLevel: shape.logLevel,
  logFormat: shape.logFormat,
});

/** Sizes are in bytes. */
export type RunnerSettings = z.infer<typeof runnerSettingsSchema>;

export function readRunnerSettings(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): RunnerSettings {
  const configured = readSettings(runnerSettingsSchema, argv, env);
  const limit = memoryLimit();
  const memory =
    configured.memory > 0 ? configured.memory * mebibyte : limit === Infinity ? withoutLimit : limit * ofLimit;
  const apiServer = env['KUBERNETES_SERVICE_HOST'] ?? '';
  return {
    ...configured,
    memory,
    functionMemory: configured.functionMemory * mebibyte,
    refuseUpstreams: [...configured.refuseUpstreams, ...(isIP(apiServer) === 0 ? [] : [apiServer])],
  };
}
