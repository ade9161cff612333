// The suite `promtool`: promtool must find no problems in the metrics of a proxy that has served mixed traffic.

import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { ask, get } from '#test/support/clients/answers.ts';
import { askTls } from '#test/support/fixtures/tls.ts';
import { host, startJudged } from '../gateway.ts';
import { startOrigin } from '../origin.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install } from '../tool.ts';

export const promtool: Suite = {
  name: 'promtool',
  async run(): Promise<SuiteResult> {
    const [command = ''] = await install('promtool');
    await using origin = await startOrigin('twenty bytes of body');
    await using gateway = await startJudged({ originPort: origin.port });
    const { port, tlsPort, world } = gateway;
    for (const request of requests) await ask(port, request);
    for (const ALPNProtocols of [['http/1.1'], ['h2', 'http/1.1']])
      await askTls({ port: tlsPort, servername: host, ALPNProtocols });
    const page = (await world.metrics()).join('\n');
    const served = page.split('\n').filter((line) => line !== '' && !line.startsWith('#')).length;
    if (served === 0) throw new Error('the metrics page is empty');
    const said = await check(command, page);
    const failures = said.split('\n').filter((line) => line !== '');
    return { passed: served - Math.min(served, failures.length), of: served, bar: served, failures };
  },
};

const requests = [
  get('/'),
  get('/long', 'other.test'),
  'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello',
  'GET / HTTP/1.1\r\nConnection: close\r\n\r\n',
  'NOT HTTP\r\n\r\n',
  'TRACE / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n',
];

/** promtool reports problems on standard error. */
async function check(command: string, page: string): Promise<string> {
  const child = spawn(command, ['check', 'metrics'], { stdio: 'pipe' });
  const [said] = await Promise.all([
    Promise.all([text(child.stdout), text(child.stderr)]),
    new Promise<void>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', () => resolve());
      child.stdin.once('error', reject).end(page);
    }),
  ]);
  const failed = child.exitCode === 0 ? '' : `promtool ended with ${child.exitCode}`;
  return [...said, failed].filter((line) => line !== '').join('\n');
}
