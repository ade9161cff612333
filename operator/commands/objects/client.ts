// The client of the admin API, and the arguments that `get`, `describe`, `apply` and `delete` share.

import { z } from 'zod';
import { oneOf, readCommandLine, SettingsError } from '#proxy/common/process/flags.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { callPort } from '../call-port.ts';
import { conditionRow } from '../input/read-debug.ts';
import type { Terminal } from '../terminal.ts';

export const objectSettings = z.strictObject({
  server: z.string().prefault('127.0.0.1:2381').describe('address of the admin API, as in its --api-addr'),
  namespace: z.string().default('').describe("namespace of the objects (-n); default: the object's own, or `default`"),
  output: oneOf('text', 'default', 'json', 'yaml')
    .transform((form) => (form === 'default' ? 'text' : form))
    .prefault('text')
    .describe('output format (-o): text, json or yaml'),
});

export interface ObjectArguments extends z.infer<typeof objectSettings> {
  readonly words: readonly string[];
  /** The arguments as typed. In `words`, one such as `pipeline/web` is split into kind and name. */
  readonly typed: readonly string[];
  readonly files: readonly string[];
  readonly all: boolean;
  readonly allNamespaces: boolean;
}

export const objectRow = z.object({
  kind: z.string(),
  namespace: z.string(),
  name: z.string(),
  location: z.string(),
  conditions: z.array(conditionRow),
  findings: z.array(
    z.object({
      severity: z.string(),
      code: z.string(),
      path: z.string(),
      message: z.string(),
      location: z.string().optional(),
    }),
  ),
});

export type ObjectRow = z.infer<typeof objectRow>;

/** One write of `apply` or `delete`. */
export interface Change {
  readonly action: 'apply' | 'delete';
  readonly kind: string;
  readonly name: string;
  /** Resolves with the action taken, such as `create`. */
  readonly run: () => Promise<string>;
}

interface Request {
  readonly method?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: string;
}

const grammar = { repeatable: ['--files'], switches: ['--all', '--all-namespaces'] };
const timeoutMs = 60_000;
const failure = z.object({ message: z.string() });

export function readObjectArguments(argv: readonly string[], { env }: Terminal): ObjectArguments {
  const { several, words, switches, settings } = readCommandLine(objectSettings, argv, env, grammar);
  const allNamespaces = switches.has('--all-namespaces');
  if (allNamespaces && settings.namespace !== '') {
    throw new SettingsError('--namespace and --all-namespaces exclude each other; keep one of them');
  }
  // `pipeline/web` stands for `pipeline web`.
  const split = words.length === 1 ? (words[0] ?? '').split('/') : words;
  return {
    ...settings,
    words: split,
    typed: words,
    files: several.get('--files') ?? [],
    all: switches.has('--all'),
    allNamespaces,
  };
}

export function selection({ namespace, allNamespaces }: ObjectArguments, kind: string): Record<string, string> {
  return { kind, ...(allNamespaces ? { 'all-namespaces': 'true' } : { namespace }) };
}

/** Returns the parsed JSON response, or null if it has no body. */
export async function callApi(server: string, path: readonly string[], request: Request = {}): Promise<unknown> {
  const { method = 'GET', query = {}, body = null } = request;
  const remedy = 'start the gateway with --api-addr, or set --server; in a cluster, use kubectl';
  const call = { flag: ['--server', '127.0.0.1:2381'], method, query, body, timeoutMs, remedy } as const;
  const { host, response } = await callPort(server, `/apis/v2/${path.map(encodeURIComponent).join('/')}`, call);
  if (!response.headers.has('x-config-version')) {
    throw new Error(`${host} is not the admin API; set --server to the gateway's --api-addr`);
  }
  const text = await response.text();
  const value: unknown = text === '' ? null : JSON.parse(text);
  if (!response.ok) throw new Refusal(response.status, failure.parse(value).message);
  return value;
}

export function findingLine({ severity, code, path, message, location = '' }: ObjectRow['findings'][number]): string {
  return `${severity}: ${location === '' ? '' : `${location}: `}${path === '' ? '' : `${path}: `}${message} [${code}]`;
}
