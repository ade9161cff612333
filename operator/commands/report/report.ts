// `easegress report`: one file for a bug report. The data comes from `easegress status` and the console's API, so it is
// limited to what the user may see, and secrets are already redacted. If a part cannot be read, the report names the part
// and the reason, and still has the other parts.

import { writeFile } from 'node:fs/promises';
import { arch, platform, release } from 'node:os';
import { z } from 'zod';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { build } from '#proxy/common/process/build.ts';
import { flagOf, readSettings } from '#proxy/common/process/flags.ts';
import type { ConsoleSettings } from '../console.ts';
import { statusCommand } from '../status/status.ts';
import type { Terminal } from '../terminal.ts';
import { ConsoleReader, readerSettings } from './console-reader.ts';
import { readGatewayFlags } from './gateway-flags.ts';
import { controlPlaneTrouble, troubleLines } from '../input/control-plane.ts';
import { lines } from '../print.ts';

export const reportSettings = z.strictObject({
  file: z.string().default('easegress-report.json').describe('file to write; - for standard output'),
  ...readerSettings.shape,
});

export async function reportCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const { file, ...settings } = readSettings(reportSettings, argv, terminal.env);
  const sourcesOfTrouble =
    settings.debug === '' ? { debug: [], cluster: settings } : { debug: [settings.debug], cluster: null };
  const controlPlane = await controlPlaneTrouble(sourcesOfTrouble, terminal);
  terminal.err(lines(troubleLines(controlPlane)));
  using reader = new ConsoleReader(settings, terminal);
  const fromConsole = (path: string) => () => reader.read(path);
  const sources = {
    overview: fromConsole('/api/overview'),
    settings: () => readGatewayFlags(settings, terminal),
    status: () => readStatus(settings, terminal),
    proxies: fromConsole('/api/proxies'),
    problems: fromConsole('/api/problems'),
    changes: fromConsole('/api/changes'),
    failures: fromConsole('/api/failures'),
  };
  const parts: Record<string, unknown> = {};
  const skipped: Record<string, string> = {};
  for (const [name, read] of Object.entries(sources)) {
    try {
      parts[name] = await read();
    } catch (error) {
      skipped[name] = messageOf(error);
    }
  }
  const command = { version: build, node: process.versions.node, system: `${platform()} ${release()} ${arch()}` };
  const report = {
    ...(controlPlane.length > 0 && { controlPlane }),
    time: new Date(terminal.now()).toISOString(),
    command,
    skipped,
    ...parts,
  };
  const text = `${JSON.stringify(report, withoutClients, 2)}\n`;
  for (const [reason, names] of Map.groupBy(Object.keys(skipped), (name) => skipped[name]))
    terminal.err(`not in the report: ${names.join(', ')}: ${reason}\n`);
  if (file === '-') terminal.out(text);
  else {
    await writeFile(file, text, { mode: 0o600 });
    terminal.err(`Wrote ${file}. It has names of objects, hosts and paths, so read it before you publish it.\n`);
  }
  return Object.keys(parts).length === 0 ? 1 : 0;
}

/** The console shows the address of a failed request's client, which is personal data that no bug report needs. */
function withoutClients(key: string, value: unknown): unknown {
  return key === 'client' ? undefined : value;
}

/** The JSON of `easegress status`: conditions and findings of objects, and with a debug address also the proxies. */
async function readStatus(settings: ConsoleSettings, terminal: Terminal): Promise<unknown> {
  const names = (['debug', 'kubeconfig', 'context', 'release'] as const).filter((name) => settings[name] !== '');
  const flags = names.map((name) => `${flagOf(name)}=${settings[name]}`);
  let output = '';
  await statusCommand([...flags, '--output=json'], { ...terminal, out: (text) => (output += text) });
  return tryJson(output);
}
