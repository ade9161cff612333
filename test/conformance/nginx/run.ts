// Sends the same requests to nginx and to the gateway. Every difference must be listed, and every listed one must occur.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { service, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, temporaryFolder } from '../tool.ts';
import { nginxConfig, type Setup } from './config.ts';
import { differences } from './differences.ts';
import { outcomeOf, startBackend } from './exchange.ts';
import { type Site, sitesWith, type Texts, users } from './sites.ts';

type Ports = Pick<Setup, 'http' | 'https'>;

export const nginx: Suite = {
  name: 'nginx',
  async run({ only }) {
    const [command = '', ...modules] = await install('nginx');
    await using stack = new AsyncDisposableStack();
    const folder = stack.use(temporaryFolder()).path;
    const services: Record<string, number> = {};
    for (const name of ['app', 'other', 'errors', 'auth']) services[name] = stack.use(await startBackend(name)).port;
    const sites = sitesWith(`http://127.0.0.1:${services['auth']}/check`).filter(({ host }) => host === (only ?? host));
    const theirs = { http: await reservePort(), https: await reservePort() };
    const ours = { http: await reservePort(), https: await reservePort() };
    const pair = testAuthority('sites').server('secure', 'optional');
    const config = nginxConfig(sites, { folder, modules, services, ...theirs });
    const files = { 'nginx.conf': config, 'tls.crt': pair.certificate, 'tls.key': pair.key, users };
    for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
    stack.use(await startNginx(command, folder));
    const operatorFlags = {
      'ingress-ports': `${ours.http},${ours.https}`,
      'ingress-public-port': '443',
      'nginx-class': 'nginx',
      'nginx-snippets': 'true',
    };
    stack.use(await startWorld({ operatorFlags, manifests: { 'sites.yaml': objectsOf(sites, services, pair) } }));
    return await compare(sites, { theirs, ours }, only === undefined);
  },
};

function objectsOf(sites: readonly Site[], services: Setup['services'], pair: KeyedCertificate): string {
  return manifest(
    tlsSecret('tls', pair),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'users' }, stringData: { auth: users } },
    ...Object.entries(services).flatMap(([name, port]) => service(name, port)),
    ...sites.flatMap(({ host, tls, ingresses }) => {
      const spec = tls === true ? { tls: [{ hosts: [host], secretName: 'tls' }] } : {};
      return ingresses.map(({ keys, paths }, n) => nginxIngress(`${host}-${n}`, keys, { host, paths, spec }));
    }),
  );
}

async function startNginx(command: string, folder: string): Promise<AsyncDisposable> {
  const child = spawn(command, ['-p', folder, '-c', 'nginx.conf'], { timeout: 600_000 });
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (log += text));
  const closed = once(child, 'close');
  // nginx writes this file after it has opened its ports.
  while (!existsSync(path.join(folder, 'nginx.pid'))) {
    if ((await Promise.race([closed, sleep(20)])) !== undefined) throw new Error(`nginx did not start: ${log}`);
  }
  return {
    async [Symbol.asyncDispose]() {
      child.kill();
      await closed;
    },
  };
}

async function compare(
  sites: readonly Site[],
  { theirs, ours }: Record<'theirs' | 'ours', Ports>,
  isWhole: boolean,
): Promise<SuiteResult> {
  const all = sites.flatMap(({ host, requests }) => requests.map((request) => ({ host, request })));
  const found: string[][] = [];
  for (const { host, request } of all) {
    const [expected, actual] = await Promise.all([outcomeOf(theirs, host, request), outcomeOf(ours, host, request)]);
    found.push(differing(expected, actual).map((line) => `${host} ${request} # ${line}`));
  }
  const isListed = (line: string): boolean => differences.some(({ lines }) => lines.test(line));
  const failures = found.flat().filter((line) => !isListed(line));
  const notes: string[] = [];
  for (const { lines, requests, reason } of differences) {
    const count = found.filter((one) => one.some((line) => lines.test(line))).length;
    if (count > 0) notes.push(`${count} differ: ${reason}`);
    if (isWhole && (requests === 'many' ? count === 0 : count !== requests))
      failures.push(`listed for ${requests} requests, but found in ${count}: ${reason}`);
  }
  return {
    passed: found.filter((one) => one.every(isListed)).length,
    of: all.length,
    bar: all.length,
    failures,
    notes,
  };
}

function differing(expected: Texts, actual: Texts): string[] {
  const names = Object.keys({ ...expected, ...actual }).filter((name) => expected[name] !== actual[name]);
  // If the status differs, all other differences follow from that.
  return (names.includes('status') ? ['status'] : names).map(
    (name) => `${name}: ${expected[name] ?? 'none'} => ${actual[name] ?? 'none'}`,
  );
}
