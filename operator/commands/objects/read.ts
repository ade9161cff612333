// `easegress get` and `easegress describe`: the objects of a gateway that runs from a folder.

import { z } from 'zod';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { aligned, lines, printed } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import {
  callApi,
  findingLine,
  type ObjectArguments,
  objectRow,
  type ObjectRow,
  readObjectArguments,
  selection,
} from './client.ts';
import { dataResourceOf, readData } from './custom-data.ts';

export async function getCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readSelection(argv, terminal);
  const { server, output, words } = asked;
  const resource = dataResourceOf(words[0]);
  if (resource !== null) {
    terminal.out(await readData(resource, asked, false));
    return 0;
  }
  const rows = await rowsOf(asked);
  if (output !== 'text') {
    const [kind = 'all', ...names] = words;
    const objects =
      names.length === 0
        ? await callApi(server, ['objects'], { query: selection(asked, kind) })
        : await Promise.all(rows.map((row) => ask(server, ['objects'], row)));
    terminal.out(printed(output, names.length === 1 && Array.isArray(objects) ? objects[0] : objects, () => ''));
  } else if (rows.length === 0) {
    terminal.err(
      `there are no objects${asked.allNamespaces ? '' : ` in the namespace ${asked.namespace || 'default'}`}\n`,
    );
  } else {
    const cells = rows.map((row) => [row.name, row.kind, row.namespace, stateOf(row), row.location]);
    terminal.out(aligned([['NAME', 'KIND', 'NAMESPACE', 'STATUS', 'FILE'], ...cells]));
  }
  return 0;
}

export async function describeCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readSelection(argv, terminal);
  const resource = dataResourceOf(asked.words[0]);
  if (resource !== null) {
    terminal.out(await readData(resource, asked, true));
    return 0;
  }
  const described = [];
  for (const row of await rowsOf(asked)) {
    const [object, status] = await Promise.all([
      ask(asked.server, ['objects'], row),
      ask(asked.server, ['status', 'objects'], row),
    ]);
    described.push({ ...row, object, status });
  }
  const text = described.map(description).join('\n');
  terminal.out(printed(asked.output, described, () => text));
  return 0;
}

function readSelection(argv: readonly string[], terminal: Terminal): ObjectArguments {
  const asked = readObjectArguments(argv, terminal);
  if (asked.files.length > 0) throw new SettingsError('-f has no meaning here; name a kind, as in `pipeline NAME`');
  return asked;
}

async function rowsOf(asked: ObjectArguments): Promise<ObjectRow[]> {
  const [kind = 'all', ...names] = asked.words;
  const query = selection(asked, kind);
  const rows =
    names.length === 0
      ? await callApi(asked.server, ['conditions'], { query })
      : await Promise.all(names.map((name) => callApi(asked.server, ['conditions', name], { query })));
  return z.array(objectRow).parse(rows);
}

function ask(server: string, path: readonly string[], { kind, namespace, name }: ObjectRow): Promise<unknown> {
  return callApi(server, [...path, name], { query: { kind, namespace } });
}

/** The reason of the first condition that does not hold. */
function stateOf({ conditions }: ObjectRow): string {
  if (conditions.length === 0) return '-';
  return conditions.find(({ status }) => status !== 'True')?.reason ?? 'Served';
}

function description(described: ObjectRow & { readonly object: unknown; readonly status: unknown }): string {
  const { kind, namespace, name, location, conditions, findings, object, status } = described;
  return lines([
    `${kind} ${namespace === '' ? '' : `${namespace}/`}${name} (${location})`,
    ...section(
      'Conditions',
      conditions.map(
        (one) => `${one.type}=${one.status} (${one.reason})${one.message === '' ? '' : `: ${one.message}`}`,
      ),
    ),
    ...section('Findings', findings.map(findingLine)),
    ...section('Object', yamlLines(object)),
    ...section('Figures', yamlLines(status)),
  ]);
}

function section(title: string, body: readonly string[]): string[] {
  return body.length === 0 ? [] : [`${title}:`, ...body.map((line) => `  ${line}`)];
}

function yamlLines(value: unknown): string[] {
  const text = writeYaml(value).trimEnd();
  return text === '{}' ? [] : text.split('\n');
}
