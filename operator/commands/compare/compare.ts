// `easegress compare`: sends the same requests to two gateways and shows, per Ingress, how the responses differ.

import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { ClusterError } from '#operator/kubernetes/client/cluster.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { type CommandArguments, commandFields, readArguments } from '../input/arguments.ts';
import { readHeader } from '../explain/explain.ts';
import { readNginxInput } from '../migrate/nginx-input.ts';
import { lines, printed, reportUnread } from '../print.ts';
import type { Input } from '../input/read-input.ts';
import type { Terminal } from '../terminal.ts';
import { type Difference, differences, lastingDifferences, statusOf } from './differences.ts';
import { IngressPaths } from './ingress-paths.ts';
import { type GroupedProbe, selectProbes } from './probes.ts';
import { send } from './send.ts';
import { ingressFields } from '#operator/dialects/ingress/settings.ts';

const address = 'the address of a gateway without a path, such as https://203.0.113.7';
const gateway = z
  .string(`is required: ${address}`)
  .refine((text) => /^https?:\/\/[^/?#@]+\/?$/i.test(text) && URL.canParse(text), address)
  .transform((text) => new URL(text));
const names = z.string().transform((text) =>
  text
    .toLowerCase()
    .split(/[\s,]+/)
    .filter((name) => name !== ''),
);
const upTo = (max: number) =>
  z
    .string()
    .transform(Number)
    .refine((count) => Number.isInteger(count) && count >= 1 && count <= max, `a whole number from 1 to ${max}`);

export const compareFields = {
  old: gateway.describe('URL of the current gateway'),
  new: gateway.describe('URL of the new gateway'),
  requests: z
    .string()
    .default('')
    .describe('access log or list of URLs, or - for standard input; default: the paths of the Ingresses'),
  host: z
    .string()
    .toLowerCase()
    .regex(/^[\w.:-]*$/, 'a host name')
    .default('')
    .describe('only compare this host; also used for lines without a host'),
  methods: names
    .transform((all) => all.map((name) => name.toUpperCase()))
    .refine((all) => all.length > 0 && all.every((name) => /^[A-Z]+$/.test(name)), 'methods such as GET,HEAD')
    .prefault('GET,HEAD')
    .describe('methods to send, always without a body'),
  ignoreHeaders: names.prefault('').describe('further response headers to ignore, comma-separated'),
  rate: upTo(1000).prefault('10').describe('requests per second to each gateway, at most'),
  limit: upTo(100_000).prefault('1000').describe('maximum number of different requests'),
  timeout: upTo(600).prefault('10').describe('seconds to wait for an answer'),
  ...commandFields,
  nginxClass: ingressFields.nginxClass.describe('class of the Ingresses to compare; default: nginx'),
};

type Settings = z.infer<z.ZodObject<typeof compareFields>>;

interface Compared extends GroupedProbe {
  /** The status from the old gateway. */
  readonly status: string;
  readonly differences: readonly Difference[];
}

const concurrency = 8;
const shownPerGroup = 5;

export async function compareCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readArguments(compareFields, argv, terminal, { several: ['--header'] });
  const { settings } = asked;
  if (settings.old.origin === settings.new.origin) throw new SettingsError('--old and --new are the same gateway');
  if (settings.requests === '-' && asked.files.includes('-'))
    throw new SettingsError('only one of -f and --requests can read standard input');
  const headers = Object.fromEntries((asked.several.get('--header') ?? []).map(readHeader));
  if (Object.values(headers).some((value) => /[^\t -~]/.test(value)))
    throw new SettingsError('--header: values must be printable ASCII');
  const input = await readIngresses(asked, terminal);
  const unread = input === null ? 0 : reportUnread(input, terminal);
  const { probes, notes } = await selectProbes(settings, new IngressPaths(input), terminal);
  terminal.err(lines(notes.map((note) => `note: ${note}`)));
  if (probes.length === 0) throw new Error('there are no requests to send; check --requests, --host and --nginx-class');
  terminal.err(`note: comparing ${probes.length} requests, at most ${settings.rate} per second\n`);
  const requests = await compareAll(probes, settings, headers);
  const equal = requests.filter((one) => one.differences.length === 0).length;
  if (settings.old.protocol === 'http:' && requests.some(({ status }) => status === '308')) {
    terminal.err('note: hosts with TLS only redirect here; compare them with https:// addresses too\n');
  }
  const text = (): string =>
    lines([...groupLines(requests), `${equal} of ${requests.length} requests got the same answer`]);
  terminal.out(printed(settings.output, { total: requests.length, equal, requests, notes }, text));
  return equal === requests.length && unread === 0 ? 0 : 1;
}

/** With --requests, Ingresses are optional. */
async function readIngresses(asked: CommandArguments<Settings>, terminal: Terminal): Promise<Input | null> {
  try {
    return await readNginxInput(asked, terminal);
  } catch (error) {
    if (asked.settings.requests !== '' && error instanceof SettingsError && error.cause instanceof ClusterError)
      return null;
    throw error;
  }
}

async function compareAll(
  probes: readonly GroupedProbe[],
  settings: Settings,
  headers: Readonly<Record<string, string>>,
): Promise<Compared[]> {
  const sending = { headers, timeoutMs: settings.timeout * 1000 };
  let turn = Promise.resolve();
  const nextTurn = (): Promise<void> => (turn = turn.then(() => delay(Math.ceil(1000 / settings.rate))));
  const compareOne = async (probe: GroupedProbe): Promise<Compared> => {
    await nextTurn();
    const old = await send(settings.old, probe, sending);
    const now = await send(settings.new, probe, sending);
    const status = statusOf(old);
    // Two unreachable gateways must not count as a match.
    if ('failure' in old)
      return { ...probe, status, differences: [{ what: 'status', old: status, new: statusOf(now) }] };
    const found = differences(old, now, settings.ignoreHeaders);
    const repeats = found.length > 0 && 'status' in now && ['GET', 'HEAD'].includes(probe.method);
    if (!repeats) return { ...probe, status, differences: found };
    await nextTurn();
    const again = await send(settings.old, probe, sending);
    return { ...probe, status, differences: lastingDifferences([old, again], now, settings.ignoreHeaders) };
  };
  const results: Compared[] = [];
  const queue = probes.entries();
  const work = async (): Promise<void> => {
    for (const [index, probe] of queue) results[index] = await compareOne(probe);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return results;
}

/** Groups with differences come last. The statuses show whether matching responses were merely rejections. */
function groupLines(requests: readonly Compared[]): string[] {
  const groups = [...Map.groupBy(requests, ({ group }) => group)].map(([group, all]) => {
    const different = all.filter((one) => one.differences.length > 0);
    const statuses = [...new Set(all.map(({ status }) => status))].toSorted().join(', ');
    if (different.length === 0) return [`${group}: ${all.length} equal (status ${statuses})`];
    const kinds = [...Map.groupBy(different, (one) => JSON.stringify(one.differences)).values()];
    return [
      `${group}: ${different.length} of ${all.length} differ`,
      ...kinds.slice(0, shownPerGroup).flatMap(requestLines),
      ...(kinds.length > shownPerGroup ? ['  and more; -o json lists all'] : []),
    ];
  });
  return groups.toSorted((a, b) => Number(a.length > 1) - Number(b.length > 1)).flat();
}

function requestLines([first, ...alike]: readonly Compared[]): string[] {
  if (first === undefined) return [];
  return [
    `  ${first.method} ${first.host}${first.target}${alike.length === 0 ? '' : ` and ${alike.length} more`}`,
    ...first.differences.map((one) => `    ${one.what}: ${one.old ?? '(none)'} → ${one.new ?? '(none)'}`),
  ];
}
