// Starts and administers a real Keycloak.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Program } from '#test/support/program.ts';
import { until } from '#test/support/until.ts';

export const installed = (name: string): string =>
  execFileSync(join(import.meta.dirname, `../../../hack/install/test-servers/${name}.sh`), { encoding: 'utf8' }).trim();

export async function startUntil(program: Program, url: string): Promise<void> {
  const answers = () =>
    program.check().then(() =>
      fetch(url).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
  await until(`${program.name} has started`, answers, 300);
}

export async function token(keycloak: string, realm: string, fields: Record<string, string>): Promise<string> {
  const body = new URLSearchParams({ grant_type: 'password', ...fields });
  const response = await fetch(`${keycloak}/realms/${realm}/protocol/openid-connect/token`, { method: 'POST', body });
  return JSON.parse(await response.text()).access_token;
}

/** Calls the admin API, and returns the body of its response. */
export async function administer(keycloak: string, path: string, request: object | 'GET' | 'DELETE'): Promise<string> {
  const bearer = await token(keycloak, 'master', { client_id: 'admin-cli', username: 'admin', password: 'admin' });
  const headers = { authorization: `Bearer ${bearer}`, 'content-type': 'application/json' };
  const call = typeof request === 'string' ? { method: request } : { method: 'POST', body: JSON.stringify(request) };
  const response = await fetch(`${keycloak}/admin/realms${path}`, { ...call, headers });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

export async function startKeycloak(
  run: AsyncDisposableStack,
  port: number,
  dir: string,
  { host = '127.0.0.1', more = [] }: { host?: string; more?: readonly string[] } = {},
): Promise<void> {
  const flags = [
    'start',
    '--optimized',
    '--cache=local',
    '--http-enabled=true',
    `--http-host=${host}`,
    ...more,
    `--http-port=${port}`,
  ];
  const admin = ['--hostname-strict=false', '--bootstrap-admin-username=admin', '--bootstrap-admin-password=admin'];
  const command = [
    'JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1',
    join(installed('keycloak'), 'bin/kc.sh'),
    ...flags,
    ...admin,
  ];
  // The script starts Java as a child, which must end with it.
  const contained = ['--map-root-user', '--pid', '--fork', '--kill-child', 'env', ...command];
  await startUntil(run.use(new Program('keycloak', 'unshare', contained, dir)), `http://${host}:${port}/realms/master`);
}
