// The suites `grpc-interop` and `grpc-interop-tls`: grpc-go's client calls its server through the gateway, in cleartext
// with prior knowledge and over TLS with ALPN. The pool uses cleartext HTTP/2.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { host, startJudged } from '../gateway.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool, temporaryFolder } from '../tool.ts';

const cases = [
  'empty_unary',
  'large_unary',
  'client_streaming',
  'server_streaming',
  'ping_pong',
  'empty_stream',
  'timeout_on_sleeping_server',
  'cancel_after_begin',
  'cancel_after_first_response',
  'status_code_and_message',
  'special_status_message',
  'custom_metadata',
  'unimplemented_method',
];
const limitMs = 30_000;

export const grpcInterop: Suite = { name: 'grpc-interop', run: ({ only }) => judge(false, only) };
export const grpcInteropTls: Suite = { name: 'grpc-interop-tls', run: ({ only }) => judge(true, only) };

async function judge(tls: boolean, only: string | undefined): Promise<SuiteResult> {
  const [client = '', server = ''] = await install('grpc-interop');
  using folder = temporaryFolder();
  const authority = testAuthority('conformance');
  const caFile = path.join(folder.path, 'ca.pem');
  writeFileSync(caFile, authority.ca);
  await using origin = await startServer(server);
  await using gateway = await startJudged({
    originPort: origin.port,
    pool: { servers: [{ url: `h2c://127.0.0.1:${origin.port}` }] },
    certificate: authority.server(host),
  });
  const port = tls ? gateway.tlsPort : gateway.port;
  const secure = tls ? ['-use_tls', '-use_test_ca', '-ca_file', caFile, '-server_host_override', host] : [];
  const target = ['-server_host', '127.0.0.1', '-server_port', String(port), ...secure];
  const chosen = cases.filter((name) => only === undefined || only === name);
  const failures: string[] = [];
  for (const name of chosen) {
    const { code, stdout, stderr } = await runTool(client, [...target, '-test_case', name], { limitMs });
    if (code !== 0) failures.push(`${name}: ${`${stdout}${stderr}`.trim().split('\n').at(-1)}`);
  }
  return { passed: chosen.length - failures.length, of: chosen.length, bar: chosen.length, failures };
}

async function startServer(command: string): Promise<AsyncDisposable & { readonly port: number }> {
  const port = await reservePort();
  const child = spawn(command, ['-port', String(port)], { stdio: 'ignore' });
  const over = once(child, 'exit');
  const failed = over.then(() => Promise.reject(new Error('the interop server ended')));
  failed.catch(() => {});
  await Promise.race([listening(port), failed]);
  return {
    port,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await over;
    },
  };
}

async function listening(port: number): Promise<void> {
  for (const end = performance.now() + limitMs; performance.now() < end;) {
    const open = await new Promise<boolean>((resolve) => {
      const socket = connect({ host: '127.0.0.1', port });
      socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
      socket.once('connect', () => socket.destroy());
    });
    if (open) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error('the interop server does not listen');
}
