// Every flag and environment variable of `easegress operator`. Read once, by the composition root.

import { join } from 'node:path';
import { z } from 'zod';
import { splitHostPort } from '#proxy/common/primitives/net/address.ts';
import { inGroup, oneOf, readSettings, offFlag } from '#proxy/common/process/flags.ts';
import { connectFields } from '#operator/control/connect-policy.ts';
import type { FlagFault, Settings, Extension } from '#operator/extension.ts';
import { flagFieldsOf } from '#operator/startup/combine.ts';
import { extensions } from '#operator/startup/extensions.ts';
import { homeFolder } from '#proxy/common/process/machine.ts';
import { adminApiFault, adminApiFields } from './admin-api.ts';
import { clusterFields } from './cluster.ts';
import { consoleFault, consoleFields } from './console.ts';
import { certificateFault, fleetFields, tlsFields } from './fleet.ts';
import { publishFault, publishFields } from './publish.ts';
import { customFiltersFault, referenceFields } from './references.ts';
import { defaultClusterDomain } from '#operator/compile/upstreams/cluster-names.ts';
import { tenancyFields } from './tenancy.ts';

const addressField = z
  .string()
  .regex(/^(.*):(\d{1,5})$/, 'an address and port such as 127.0.0.1:9443 or :9443')
  .transform(splitHostPort)
  .refine(({ port }) => port <= 65535, 'a port up to 65535');

const portField = z
  .string()
  .regex(/^\d{1,5}$/, 'a port up to 65535')
  .transform(Number)
  .refine((port) => port <= 65535, 'a port up to 65535');

const listField = z.string().transform((text) => text.split(',').filter((name) => name !== ''));

const coreFields = {
  files: z.string().default('').describe('folder or file with manifests to serve'),
  ...inGroup('cluster', {
    kubernetes: offFlag.describe(
      'serve the objects of a cluster: of the kubeconfig, or the one in which the operator runs',
    ),
    kubeconfig: z
      .string()
      .default('')
      .describe(
        'path of the kubeconfig; default: $KUBECONFIG, ~/.kube/config, or the cluster in which the operator runs',
      ),
    context: z.string().default('').describe('context of the kubeconfig; default: its current context'),
    namespace: listField
      .prefault('')
      .describe(
        'namespaces to serve, comma-separated; default: all, and IngressClasses are read too. With a folder: the namespace for objects that state none',
      ),
    clusterDomain: z
      .string()
      .toLowerCase()
      .regex(/^[-a-z0-9.]{1,253}$/, 'a domain such as cluster.local')
      .prefault(defaultClusterDomain)
      .describe('DNS domain of the cluster; certificates of servers with other names are verified by default'),
  }),
  ...inGroup('push', {
    listen: addressField.prefault('127.0.0.1:9443').describe('address on which proxies connect'),
    names: z
      .string()
      .default('')
      .transform((text) => text.split(',').filter((name) => name !== ''))
      .describe('additional names and addresses for the server certificate, comma-separated'),
  }),
  ...connectFields,
  stateDir: z
    .string()
    .prefault(join(homeFolder(), '.local', 'state', 'easegress', 'operator'))
    .describe('folder for the certificate authority, the token, and certificates by ACME'),
  ...inGroup('push', {
    tokenFile: z
      .string()
      .default('')
      .describe('file with the tokens that proxies may use; default: `token` in the state folder'),
  }),
  ...inGroup('admin', {
    webhookListen: addressField
      .nullable()
      .default(null)
      .describe('address of the admission webhook, for the API server; default: off'),
    admin: addressField.prefault('127.0.0.1:9091').describe('address of /healthz, /readyz and /metrics'),
    debugPort: portField.nullable().default(null).describe('port of /debug on loopback; default: off'),
  }),
  ...consoleFields,
  ...adminApiFields,
  ...referenceFields,
  ...tenancyFields,
  ...tlsFields,
  ...fleetFields,
  ...clusterFields,
  ...publishFields,
};

const logFields = inGroup('log', {
  logLevel: oneOf('error', 'warn', 'info', 'debug')
    .prefault('info')
    .describe('minimum level to log: error, warn, info or debug'),
  logFormat: oneOf('json', 'text').prefault('json').describe('format of the log: json or text'),
});

export type OperatorSettings = z.infer<z.ZodObject<typeof coreFields & typeof logFields>> & Settings;

const coreChecks = [sourceFault, consoleFault, adminApiFault, certificateFault, publishFault, customFiltersFault];

function fieldsOf(list: readonly Extension[]) {
  return z.strictObject({ ...coreFields, ...flagFieldsOf(list, 'run', 'commands', 'operator'), ...logFields });
}

export function operatorSettingsSchema(list = extensions) {
  const checks = [...coreChecks, ...list.flatMap(({ checkFlags }) => checkFlags ?? [])];
  return fieldsOf(list).superRefine((settings, context) => {
    // Type-safe because the schema has the fields that the extensions declare.
    const [fault] = checks.flatMap((check) => check(settings as OperatorSettings) ?? []);
    if (fault !== undefined) context.addIssue({ code: 'custom', ...fault });
  });
}

/** For commands that take only some of the operator's flags. */
export function withDefaults<S extends object>(given: S): Omit<OperatorSettings, keyof S> & S {
  return { ...(fieldsOf(extensions).parse({}) as OperatorSettings), ...given };
}

/** Only one source of objects may be configured. */
function sourceFault(settings: {
  readonly files: string;
  readonly kubernetes: boolean;
  readonly kubeconfig: string;
  readonly context: string;
  readonly namespace: readonly string[];
}): FlagFault | null {
  const { files, kubernetes, kubeconfig, context, namespace } = settings;
  if (kubernetes) {
    return files === '' ? null : { path: ['files'], message: 'either --files or --kubernetes' };
  }
  if (kubeconfig !== '') return { path: ['kubeconfig'], message: 'together with --kubernetes only' };
  if (context !== '') return { path: ['context'], message: 'together with --kubernetes only' };
  if (namespace.length > 0) return { path: ['namespace'], message: 'together with --kubernetes only' };
  if (files !== '') return null;
  return {
    path: ['files'],
    message: 'set the folder or file with manifests, as in --files config/samples, or read a cluster with --kubernetes',
  };
}

export function readOperatorSettings(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  list = extensions,
): OperatorSettings {
  return readSettings(operatorSettingsSchema(list), argv, env) as OperatorSettings;
}
