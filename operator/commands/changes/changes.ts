// `easegress changes`: recent changes with their verdicts. The command reads the console's API, so the user only sees the
// changes of objects that they may read.

import { z } from 'zod';
import type { ChangeListing, ChangeRow } from '#operator/admin/console/api.ts';
import { titleOf } from '#operator/resources/object.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { type Clock, systemClock } from '#proxy/common/process/clock.ts';
import { offFlag, oneOf, readSettings, SettingsError } from '#proxy/common/process/flags.ts';
import { lines, printed } from '../print.ts';
import { ConsoleReader, readerSettings } from '../report/console-reader.ts';
import type { Terminal } from '../terminal.ts';
import { labelled, timeOf } from '../top/report.ts';
import { exitCodes, lacksChanges, waitForVerdict } from './wait.ts';

export const changesSettings = z.strictObject({
  namespace: z.string().default('').describe('only the changes of this namespace (-n); default: all that you may see'),
  since: z
    .string()
    .default('')
    .describe('only changes since a time such as 2026-03-02T10:00:00Z, or of the last 10m; default with --wait: 30s'),
  wait: offFlag.describe('wait for the verdicts, and report them in the exit code'),
  failOn: oneOf('any', 'bad').prefault('any').describe('with bad, --wait exits with 0 instead of 3 or 4'),
  output: oneOf('text', 'json', 'yaml').prefault('text').describe('text, json or yaml (-o)'),
  ...readerSettings.shape,
});

export async function changesCommand(
  argv: readonly string[],
  terminal: Terminal,
  clock: Clock = systemClock,
): Promise<number> {
  const settings = readSettings(changesSettings, argv, terminal.env);
  const code = await showChanges(settings, terminal, clock).catch((error: unknown) => {
    if (error instanceof SettingsError) throw error;
    terminal.err(`easegress changes: ${messageOf(error)}\n`);
    return exitCodes.unknown;
  });
  return settings.wait && settings.failOn === 'bad' && code !== exitCodes.bad ? 0 : code;
}

async function showChanges(
  settings: z.infer<typeof changesSettings>,
  terminal: Terminal,
  clock: Clock,
): Promise<number> {
  const { namespace, wait, output } = settings;
  // Without a namespace, a script could roll its own release back because of another team's change.
  if (wait && namespace === '' && settings.debug === '')
    throw new SettingsError('in a cluster, --wait needs the namespace of your objects, as in: -n shop');
  const sinceMs = settings.since === '' ? null : ageOf(settings.since, terminal.now());
  const startedAt = clock.now();
  using reader = new ConsoleReader(settings, terminal, wait ? namespace : '');
  const read = async (): Promise<ChangeListing> => {
    const page = await reader.read('/api/changes', { namespace, limit: '500' });
    if (!Array.isArray(memberOf(page, 'rows')))
      throw new SettingsError('the console sent no list of changes; check --url');
    // The cast is safe, because every console that has this endpoint responds with a ChangeListing.
    return page as ChangeListing;
  };
  const print = (rows: readonly ChangeRow[]): void =>
    terminal.out(printed(output, rows, () => lines(rows.flatMap(linesOf))));
  if (wait) {
    const isLocal = settings.debug !== '';
    const { code, rows, message } = await waitForVerdict({ read, clock, startedAt, sinceMs, isLocal });
    print(rows);
    terminal.err(`${message}\n`);
    return code;
  }
  const listing = await read();
  const { rows, now, historySince } = listing;
  const first = sinceMs === null ? 0 : now - sinceMs - (clock.now() - startedAt);
  const shown = rows.filter(({ lastEdit }) => lastEdit >= first);
  print(shown);
  if (lacksChanges(listing, first)) terminal.err('Earlier changes are missing, because the history is full.\n');
  if (shown.length === 0) terminal.err(`No changes were found. The history begins at ${dateOf(historySince)}.\n`);
  return 0;
}

/** Converts `--since` to an age in milliseconds. Unlike a timestamp, an age is valid even if the operator's clock differs. */
function ageOf(since: string, now: number): number {
  const age = parseDuration(since) ?? (/^\d{4}-\d\d-\d\dT/.test(since) ? now - Date.parse(since) : Number.NaN);
  if (age >= 0) return age;
  throw new SettingsError(
    `--since ${since} is invalid; use a duration such as 10m, or a past time such as 2026-03-02T10:00:00Z`,
  );
}

function linesOf({ time, verdict, text, objects, moreObjects, hosts, moreHosts, isProtective }: ChangeRow): string[] {
  const edits = objects.map(({ action, fields, manager, ...object }) => {
    const by = manager === '' ? '' : ` by ${manager}`;
    return `${titleOf(object)} ${action}${by}${fields.length === 0 ? '' : `: ${someOf(fields, 3).join(', ')}`}`;
  });
  const details = [
    ...edits,
    ...(moreObjects === 0 ? [] : [`objects that are not listed: ${moreObjects}`]),
    ...(hosts.length === 0 ? [] : [`hosts: ${hosts.join(', ')}${moreHosts === 0 ? '' : ` and ${moreHosts} more`}`]),
    ...(isProtective ? ['It touches a protection or removes a route, so refusals may be intended.'] : []),
    text,
  ];
  return [labelled(verdict.toUpperCase(), dateOf(time)), ...details.map((detail) => labelled('', detail))].map(
    (line) => line.text,
  );
}

/** In local time, such as `Mar 02 10:00:00`. */
function dateOf(time: number): string {
  return `${new Date(time).toDateString().slice(4, 10)} ${timeOf(time, 0)}`;
}
