// The versions of the gateways in a run.

import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { caddyBinary } from '../peers/caddy.ts';
import { envoyBinary } from '../peers/envoy.ts';

const commands: Readonly<Record<string, readonly [command: string, flag: string, version: RegExp]>> = {
  nginx: ['nginx', '-v', /nginx\/(\S+)/],
  haproxy: ['haproxy', '-v', /version (\d+\.\d+\.\d+)/],
  caddy: [caddyBinary(), 'build-info', /caddy\/v2\s+v(\S+)/],
  envoy: [envoyBinary(), '--version', /\/(\d+\.\d+\.\d+)\//],
};

/** Name and version of each, such as `nginx 1.22.1`. */
export function versionsOf(peers: readonly string[]): string[] {
  return peers.flatMap((name) => {
    if (name === 'http-proxy') {
      const { version } = createRequire(import.meta.url)('http-proxy/package.json') as { version: string };
      return [`${name} ${version}`];
    }
    const known = commands[name];
    if (known === undefined) return [];
    const [command, flag, version] = known;
    const { stdout, stderr } = spawnSync(command, [flag], { encoding: 'utf8' });
    return [`${name} ${version.exec(stdout + stderr)?.[1] ?? 'of unknown version'}`];
  });
}
