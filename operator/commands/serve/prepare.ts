// Makes the manifests of a site, and prints them for `serve --print` and `convert openapi`.

import { existsSync } from 'node:fs';
import path from 'node:path';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { readCommandLine, SettingsError } from '#proxy/common/process/flags.ts';
import { homeFolder } from '#proxy/common/process/machine.ts';
import { checkManifests } from '../openapi/check-manifests.ts';
import { servedApi } from '../openapi/serve-api.ts';
import { lines } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import { caFileIn, issueLocal, trustCommands } from './local-ca.ts';
import { siteManifests } from './manifests.ts';
import { serveSettings, type Site, siteFlags, siteOf } from './site.ts';

export async function convertOpenApi(argv: readonly string[], terminal: Terminal): Promise<number> {
  const { words, settings, several } = readCommandLine(serveSettings, argv, terminal.env, { repeatable: siteFlags });
  if (words.length !== 1 || !several.get('--to')?.length)
    throw new SettingsError(
      'name one document and its server, as in `easegress convert openapi pets.yaml --to localhost:3000`',
    );
  return printSite(siteOf({ ...settings, openapi: words[0], print: true }, several), terminal);
}

export async function printSite(site: Site, terminal: Terminal): Promise<number> {
  const { text, stateDir } = await prepareSite(site, terminal);
  const command = `easegress run FILE${site.tls === 'acme' ? ` --state-dir ${stateDir}` : ''}`;
  terminal.out(lines([`# Serve this file with: ${command}`]) + text);
  terminal.err(lines(certificateLines(site, stateDir)));
  return 0;
}

export async function prepareSite(site: Site, terminal: Terminal): Promise<{ text: string; stateDir: string }> {
  const api = site.openapi === undefined ? undefined : await servedApi(site.openapi, site, terminal);
  const stateHome = terminal.env['XDG_STATE_HOME'] || path.join(homeFolder(), '.local', 'state');
  const stateDir = path.resolve(site.stateDir || path.join(stateHome, 'easegress', 'serve'));
  // A FileServer hides names that begin with a dot, and a path that leaves its folder begins with two.
  const isExposed = site.mounts.some(
    (mount) => 'folder' in mount && !/(?:^|\/)\./.test(path.relative(mount.folder, stateDir)),
  );
  if (isExposed && site.tls !== 'none')
    throw new SettingsError(
      `--dir would serve the private keys in ${stateDir}; choose another folder with --state-dir`,
    );
  const pemFiles = new Map<string, string>();
  if (site.tls === 'local') for (const host of site.hosts) pemFiles.set(host, await issueLocal(stateDir, host));
  const notes = lines((api?.notes ?? []).map((note) => `# ${note}`));
  const text = notes + siteManifests(site, pemFiles, api).map(writeYaml).join('---\n');
  if (api !== undefined) await checkManifests(text, terminal);
  return { text, stateDir };
}

export function certificateLines({ tls, acmeDirectory = "Let's Encrypt" }: Site, stateDir: string): string[] {
  if (tls === 'none') return [];
  if (tls === 'acme')
    return [
      `Certificates come from ${acmeDirectory}, under its terms of service. It must reach this gateway on port 443 or 80.`,
    ];
  const commands = trustCommands(caFileIn(stateDir), process.platform, !existsSync('/usr/local/share/ca-certificates'));
  return [
    'The certificate is from a CA that only signs local names. To trust it, run once:',
    ...commands.map((line) => `  ${line}`),
  ];
}
