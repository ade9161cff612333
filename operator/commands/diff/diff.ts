// `easegress diff`: shows what a change does to requests. Exit codes are those of `kubectl diff`.
//
//   old objects ─▶ compile ─▶ real router ─┐                               ┌─▶ differences, lost protections first
//                                          ├─ one request of each class ───┤
//   new objects ─▶ compile ─▶ real router ─┘  (requests/)     (behaviour/) └─▶ what examples cannot decide

import { existsSync, mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { z } from 'zod';
import { assumingChart } from '#operator/dialects/gateway-api/compile/options.ts';
import { fileKind } from '#operator/resources/named-file.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { counted, someOf } from '#proxy/common/primitives/text/wording.ts';
import { oneOf, SettingsError } from '#proxy/common/process/flags.ts';
import type { LoggedRequest } from '../compare/request-lines.ts';
import { readRequests } from '../compare/request-list.ts';
import { type CommandArguments, commandFields, unitNamesField, readArguments } from '../input/arguments.ts';
import { placeholdersFor } from '../input/placeholders.ts';
import { type Input, readInput } from '../input/read-input.ts';
import { asNotes, lines, printed, reportUnread } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import { changeKinds } from './behaviour/settings.ts';
import { State } from './behaviour/state.ts';
import type { Change } from './change.ts';
import { comparePorts, countRequests, skippedObjects, unseenEdits } from './compare-states.ts';
import { meshEdits } from './mesh-edits.ts';
import { asMarkdown, asText } from './report.ts';
import { checkOut } from './revision.ts';
import { skippedEdits, variableEdits } from './unrendered.ts';
import { assumedNotes } from '../input/repository/assumed.ts';
import { droppedRequirements } from './dropped-requirements.ts';

const failures: readonly string[] = [...changeKinds, 'undecided', 'skipped'];

export const diffFields = {
  from: z.string().default('').describe('the old state: a folder, a file or a git revision; default: the cluster'),
  requests: z.string().default('').describe('access log or list of URLs, to show what share each change touches'),
  host: z.string().default('').describe('host of logged requests that have none'),
  failOn: z
    .string()
    .transform((text) => text.toLowerCase().split(/[, ]+/).filter(Boolean))
    .refine((names) => names.every((name) => failures.includes(name)), `some of ${failures.join(', ')}`)
    .prefault('')
    .describe(
      'exit with 1 only for these kinds of changes, such as less-protected,undecided; default: all but skipped',
    ),
  unitNames: unitNamesField,
  ...commandFields,
  output: oneOf('text', 'json', 'yaml', 'markdown')
    .prefault('text')
    .describe('output format: text, json, yaml or markdown'),
};

type Settings = z.infer<z.ZodObject<typeof diffFields>>;

export async function diffCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  try {
    const read = (...more: string[]) => readArguments(diffFields, [...more, ...argv], terminal);
    const asked = read();
    return await diff(asked.settings.from === '' ? read('--kubernetes') : asked, terminal);
  } catch (error) {
    // Other commands exit with 1, which here means that there are changes.
    throw error instanceof SettingsError ? error : new SettingsError(messageOf(error), { cause: error });
  }
}

async function diff(asked: CommandArguments<Settings>, terminal: Terminal): Promise<number> {
  const { from, output, failOn } = asked.settings;
  if (asked.files.length === 0)
    throw new SettingsError('name the new manifests, as in: easegress diff --from HEAD -f .');
  if (asked.settings.requests === '-' && asked.files.includes('-'))
    throw new SettingsError('only one of -f and --requests can read standard input');
  const logged = await loggedRequests(asked.settings, terminal);
  const input = assumingChart(await readInput(asked, terminal));
  if (reportUnread(input, terminal) > 0) return 2;
  const old = from === '' ? storedIn(input) : await readOld(asked, terminal);
  const assumed =
    from === '' || asked.cluster ? [] : placeholdersFor([...old.objects, ...input.objects], input.compiler);
  terminal.err(lines(asNotes(assumedNotes(assumed))));
  const wording = { usesLabels: (output === 'text' || output === 'markdown') && !asked.settings.unitNames };
  const before = new State([...withoutFolders(old), ...assumed], input.compiler, wording);
  const after = new State([...withoutFolders(input), ...assumed], input.compiler, wording);
  const ports = comparePorts(before, after);
  const counts = logged === null ? {} : { requests: { total: logged.length, touched: countRequests(ports, logged) } };
  const rankOf = ({ kinds }: Change): number => changeKinds.findIndex((kind) => kinds.includes(kind));
  const meshes = meshEdits(before, after);
  const changes = [
    ...meshes.changes,
    ...droppedRequirements(old, input, from === '' ? input.compiler : undefined),
    ...ports.flatMap((port) => port.changes),
  ].toSorted((a, b) => rankOf(a) - rankOf(b) || b.requests - a.requests);
  const undecided = [
    ...ports.flatMap((port) => [...port.undecided]),
    ...meshes.undecided,
    ...unseenEdits(before, after),
    ...variableEdits(before, after),
    ...skippedEdits(old.skipped, input.skipped ?? []),
  ];
  if (reportUnread({ places: old.places }, terminal) > 0) undecided.push('some of the old manifests cannot be read');
  // A route with a missing file was closed in the old state. It would show as newly served even if it has lost a login.
  const stillUnread = unreadFiles(input);
  const unread = [...unreadFiles(old)].filter((name) => !stillUnread.has(name));
  undecided.push(...unread.map((name) => `in the old state, a file is missing or cannot be bundled: ${name}`));
  const { edited: skipped, unchanged } = skippedObjects(before, after);
  const otherKinds = [...old.places, ...input.places].flatMap(({ code, object }) =>
    code === 'ForeignKind' ? `objects of kind ${object.kind}` : [],
  );
  const others = [...new Set([...otherKinds, ...unchanged])];
  if (others.length > 0)
    terminal.err(lines([`note: not served here, so not compared: ${someOf(others, 20).join(', ')}`]));
  const report = { changes, undecided, skipped, ...counts };
  terminal.out(output === 'markdown' ? asMarkdown(report) : printed(output, report, () => asText(report)));
  const found = [...changes.flatMap(({ kinds }) => kinds), ...undecided.map(() => 'undecided')];
  if (skipped.length > 0 && failOn.includes('skipped')) return 1;
  return found.some((kind) => failOn.length === 0 || failOn.includes(kind)) ? 1 : 0;
}

/** Drops the absolute paths of served folders, which differ between two copies of the same manifests. */
function withoutFolders({ objects }: Pick<Input, 'objects'>): Input['objects'] {
  return objects.filter(({ kind, spec }) => kind !== fileKind || !('folder' in spec));
}

function unreadFiles({ objects }: Pick<Input, 'objects'>): Set<string> {
  const unread = objects.filter(({ kind, spec }) => kind === fileKind && ('fault' in spec || 'error' in spec));
  return new Set(unread.map(({ name }) => name));
}

/** The cluster's objects as the old state. File objects are kept, because they hold the compiled Rego policies. */
function storedIn({ stored = [], objects }: Input): Pick<Input, 'objects' | 'places' | 'skipped'> {
  return { objects: [...stored, ...objects.filter(({ kind }) => kind === fileKind)], places: [] };
}

async function readOld(asked: CommandArguments<Settings>, terminal: Terminal): Promise<Input> {
  const { from } = asked.settings;
  if (existsSync(from)) {
    const kustomized = asked.kustomized.length > 0 && statSync(from).isDirectory() ? [from] : [];
    return readInput({ ...asked, files: [from], kustomized }, terminal);
  }
  using copies = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-diff-'));
  const old = asked.files.flatMap((place, index) => {
    const isRendered = asked.kustomized.includes(place);
    const options = { into: path.join(copies.path, String(index)), env: terminal.env, isWhole: isRendered };
    return checkOut(from, place, options).map((copy) => ({ copy, isRendered }));
  });
  const kustomized = old.filter(({ isRendered }) => isRendered).map(({ copy }) => copy);
  return await readInput({ ...asked, files: old.map(({ copy }) => copy), kustomized }, terminal);
}

async function loggedRequests({ requests: file, host }: Settings, terminal: Terminal): Promise<LoggedRequest[] | null> {
  if (file === '') return null;
  const notes: string[] = [];
  const all = await readRequests(file, terminal, notes);
  const requests = all.flatMap((one) =>
    one === null || (one.host || host) === '' ? [] : [{ ...one, host: one.host || host }],
  );
  if (requests.length === 0)
    throw new SettingsError(`--requests: ${file} has no request with a host; name an access log, or set --host`);
  if (requests.length < all.length)
    notes.push(`--requests has ${counted(all.length - requests.length, 'line')} without a request or a host`);
  terminal.err(lines(notes.map((note) => `note: ${note}`)));
  return requests;
}
