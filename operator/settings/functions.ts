// Where functions may run in a cluster, and in which ways.

import { z } from 'zod';

const runtimes = ['inline', 'container', 'knative'] as const;
type Runtime = (typeof runtimes)[number];

const list = z.string().transform((text) => [...new Set(text.split(',').filter((name) => name !== ''))]);
const names = (pattern: RegExp, expected: string) =>
  list.refine((all) => all.every((name) => pattern.test(name)), expected);

export const functionFields = {
  functionNamespaces: names(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/, 'names of namespaces, separated by commas')
    .prefault('')
    .describe('namespaces of the cluster in which functions may run, comma-separated; default: none'),
  functionRuntimes: names(/^(inline|container|knative)$/, 'inline, container or knative, separated by commas')
    .transform((stated) => runtimes.filter((runtime) => stated.includes(runtime)))
    .prefault('inline')
    .describe('runtimes that functions may use there, comma-separated: inline, container, knative'),
  functionServiceAccounts: names(/^[a-z0-9][-.a-z0-9]{0,252}$/, 'names of ServiceAccounts, separated by commas')
    .prefault('')
    .describe('ServiceAccounts that the Pods of functions may use, comma-separated; default: none'),
  functionGateway: z
    .string()
    .regex(/^[-a-zA-Z0-9.]*$|^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:]*$/, 'a host name or an IP address, without a port')
    .default('')
    .describe('name or address of the proxies, at which cron triggers call functions; default: cron calls fail'),
};

interface FunctionSettings {
  readonly kubernetes: boolean;
  readonly functionNamespaces: readonly string[];
  readonly functionRuntimes: readonly Runtime[];
  readonly functionServiceAccounts: readonly string[];
}

export interface AllowedFunctions {
  readonly namespaces: readonly string[] | 'all';
  readonly runtimes: readonly Runtime[];
  readonly serviceAccounts: readonly string[];
}

/** A folder can have inline functions in any namespace. */
const folderFunctions: AllowedFunctions = { namespaces: 'all', runtimes: ['inline'], serviceAccounts: [] };

export function functionOptionsOf(settings: FunctionSettings): AllowedFunctions {
  if (!settings.kubernetes) return folderFunctions;
  return {
    namespaces: settings.functionNamespaces,
    runtimes: settings.functionRuntimes,
    serviceAccounts: settings.functionServiceAccounts,
  };
}

export function functionsFault(
  settings: FunctionSettings & { readonly namespace: readonly string[] },
): { path: string[]; message: string } | null {
  const { kubernetes, namespace: watched, functionNamespaces } = settings;
  const path = ['functionNamespaces'];
  if (!kubernetes && functionNamespaces.length > 0) return { path, message: 'together with --kubernetes only' };
  const unwatched = functionNamespaces.find((name) => watched.length > 0 && !watched.includes(name));
  return unwatched === undefined ? null : { path, message: `namespaces of --namespace, which lacks ${unwatched}` };
}
