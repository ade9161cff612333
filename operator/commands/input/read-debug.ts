// Reads operators' debug pages, which listen on loopback only: on this machine, in the command's Pod (`kubectl exec`),
// or forwarded (`kubectl port-forward`). Their content is validated as untrusted input.

import { z } from 'zod';
import { statesPage, type StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { readAtMost } from '#proxy/common/process/outbound.ts';
import { debugUrl, fetchFrom } from '../call-port.ts';

export const debugAddresses = z
  .string()
  .transform((text) => text.split(',').filter((address) => address !== ''))
  .prefault('');

const sessionRow = z.object({
  session: z.string(),
  proxy: z.string(),
  identity: z.string(),
  build: z.string(),
  phase: z.string(),
  version: z.string(),
  wanted: z.string(),
  quarantined: z.boolean(),
  rejected: z.record(z.string(), z.array(z.string())),
});

/** A proxy's response. */
const statsRow = z.object({
  session: z.string(),
  value: z
    .object({ requests: z.record(z.string(), z.number()) })
    .nullable()
    .catch(null),
});

export const conditionRow = z.object({
  type: z.string(),
  status: z.string(),
  reason: z.string().default(''),
  message: z.string().default(''),
  observedGeneration: z.number().default(0),
});
export type ConditionRow = z.infer<typeof conditionRow>;

const statusRow = z.object({
  object: z.object({ kind: z.string(), namespace: z.string(), name: z.string() }),
  conditions: z.array(conditionRow),
  fields: z.record(z.string(), z.unknown()).nullish(),
  diagnostics: z.array(z.object({ severity: z.string(), code: z.string(), path: z.string(), message: z.string() })),
});

/** What the other replicas report to the leader. */
const replicaRow = z.object({
  identity: z.string(),
  sessions: z.array(
    z.object({
      session: z.string(),
      proxy: z.string(),
      quarantined: z.boolean(),
      behind: z.union([z.number(), z.literal('everything')]),
      rejected: z.record(z.string(), z.array(z.string())).default({}),
    }),
  ),
});

/** A finding about a manifest file itself. */
const fileRow = z.object({ severity: z.string(), code: z.string(), message: z.string() });

const leaderRow = z.object({ leading: z.boolean(), leader: z.string() });

export interface OperatorPages {
  /** The address as the user gave it. */
  readonly address: string;
  readonly sessions: readonly z.infer<typeof sessionRow>[];
  readonly figures: readonly z.infer<typeof statsRow>[];
  readonly statuses: readonly z.infer<typeof statusRow>[];
  readonly files: readonly z.infer<typeof fileRow>[];
  /** Null if the operator runs alone and is therefore the leader. */
  readonly others: readonly z.infer<typeof replicaRow>[] | null;
  /** Identity of the replica that knows all proxies; `` if that is this replica or there is none. */
  readonly leader: string;
}

const pagesShape = z.object({
  sessions: z.array(sessionRow),
  figures: z.array(statsRow),
  statuses: z.array(statusRow),
  files: z.array(fileRow).nullable(),
  others: z.array(replicaRow).nullable(),
  led: leaderRow.nullable(),
});

const timeoutMs = 5_000;
const maxPageBytes = 256 * 1024 * 1024;

export async function readOperator(address: string): Promise<OperatorPages> {
  const base = debugUrl(address);
  const [sessions, statuses, figures] = await Promise.all(
    ['sessions', 'status', 'figures'].map((name) => readPage(base, name)),
  );
  const [others, led, files] = await Promise.all(
    ['replicas', 'leader', 'files'].map((name) => readPage(base, name, { absent: null })),
  );
  const read = pagesShape.safeParse({ sessions, figures, statuses, files, others, led });
  if (!read.success) throw new Error(`${base}/debug did not answer like an operator; does it have the same version?`);
  const { led: known, ...pages } = read.data;
  return { address, ...pages, files: pages.files ?? [], leader: known === null || known.leading ? '' : known.leader };
}

/** The live states from the operator that knows the most proxies. Null if no operator provides them. */
export async function readStates(
  addresses: readonly string[],
  names: 'titles' | 'labels' = 'titles',
): Promise<StatesPage | null> {
  const page = names === 'labels' ? 'states?names=labels' : 'states';
  const pages = await Promise.all(addresses.map((address) => readPage(debugUrl(address), page, { absent: null })));
  const known = pages.flatMap((one) => statesPage.safeParse(one).data ?? []);
  return known.toSorted((a, b) => b.proxies - a.proxies)[0] ?? null;
}

/** The reason for each unit that a proxy of these operators has rejected. */
export async function readRejections(addresses: readonly string[]): Promise<Map<string, string>> {
  const pages = await Promise.all(
    addresses.map((address) => readPage(debugUrl(address), 'sessions', { absent: null })),
  );
  const rejected = pages.flat().flatMap((row) => Object.entries(sessionRow.safeParse(row).data?.rejected ?? {}));
  return new Map(rejected.map(([unit, [reason = '']]) => [unit, reason]));
}

interface PageOptions {
  /** Returned instead of a page that the operator does not have. */
  readonly absent?: null;
  /** Replaces the usual timeout. */
  readonly signal?: AbortSignal;
}

/** `name` may have a query. */
export async function readPage(base: string, name: string, { absent, signal }: PageOptions = {}): Promise<unknown> {
  const url = `${base}/debug/${name.replace(/\?.*/, '')}`;
  let response: Response;
  try {
    response = await fetchFrom(base, `/debug/${name}`, { signal: signal ?? AbortSignal.timeout(timeoutMs) });
  } catch (error) {
    const hint =
      'use the --debug-port of an operator; it is on loopback only, so forward it with kubectl port-forward or run this command on the same machine';
    throw new Error(`${url} cannot be reached (${messageOf(rootCause(error))}); ${hint}`, { cause: error });
  }
  if (response.status === 404 && absent === null) return absent;
  if (!response.ok) throw new Error(`${url} answered ${response.status}; is it the debug port of an operator?`);
  const body = response.body === null ? '' : await readAtMost(response.body, maxPageBytes);
  if (body === null) throw new Error(`${url} is too long`);
  const value = tryJson(body.toString());
  if (value === undefined) throw new Error(`${url} did not return JSON; is it the debug port of an operator?`);
  return value;
}
