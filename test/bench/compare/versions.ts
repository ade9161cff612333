// The versions of the gateways in a run.

import { spawnSync } from 'node:child_process';
import { caddyBinary } from '../peers/caddy.ts';
import { envoyBinary } from '../peers/envoy.ts';
import { traefikBinary } from '../peers/traefik.ts';

const commands: Readonly<Record<string, readonly [command: string, flag: string, version: RegExp]>> = {
  nginx: ['nginx', '-v', /nginx\/(\S+)/],
  haproxy: ['haproxy', '-v', /version (\d+\.\d+\.\d+)/],
  caddy: [caddyBinary(), 'version', /v?(\d\S+)/],
  envoy: [envoyBinary(), '--version', /\/(\d+\.\d+\.\d+)\//],
  traefik: [traefikBinary, 'version', /Version: +v?(\S+)/],
};

/** Those of the peers that are installed, such as `nginx 1.22.1`. */
export function versions(): string[] {
  return Object.entries(commands).flatMap(([name, [command, flag, version]]) => {
    const { stdout, stderr, error } = spawnSync(command, [flag], { encoding: 'utf8' });
    if (error !== undefined) return [];
    return `${name} ${version.exec(stdout + stderr)?.[1] ?? 'of unknown version'}`;
  });
}
