// Where functions may run in a cluster, and in which ways.

import { z } from 'zod';
import { type FunctionOptions, functionsOfFiles } from './compile/options.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { inGroup } from '#proxy/common/process/flags.ts';

const runtimes = ['inline', 'container', 'knative'] as const;

const list = z.string().transform((text) => [...new Set(text.split(',').filter((name) => name !== ''))]);
const names = (pattern: RegExp, expected: string) =>
  list.refine((all) => all.every((name) => pattern.test(name)), expected);

export const functionFields = inGroup('features', {
  functionNamespaces: names(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/, 'names of namespaces, separated by commas')
    .prefault('')
    .describe('namespaces of the cluster in which functions may run, comma-separated; default: none'),
  functionRuntimes: names(/^(inline|container|knative)$/, 'inline, container or knative, separated by commas')
    .transform((configured) => runtimes.filter((runtime) => configured.includes(runtime)))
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
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof functionFields>> {}
}

export function functionOptionsOf(settings: Settings): FunctionOptions {
  const home = { release: settings.release, homeNamespace: settings.podNamespace || 'default' };
  if (!settings.kubernetes) return { ...functionsOfFiles, ...home };
  return {
    namespaces: settings.functionNamespaces,
    runtimes: settings.functionRuntimes,
    serviceAccounts: settings.functionServiceAccounts,
    ...home,
  };
}

export function functionsFault(settings: Settings): FlagFault | null {
  const { kubernetes, namespace: watched, functionNamespaces } = settings;
  const path = ['functionNamespaces'];
  if (!kubernetes && functionNamespaces.length > 0) return { path, message: 'together with --kubernetes only' };
  const unwatched = functionNamespaces.find((name) => watched.length > 0 && !watched.includes(name));
  return unwatched === undefined ? null : { path, message: `namespaces of --namespace, which lacks ${unwatched}` };
}
