import { once } from 'node:events';
import { readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { expect, it } from 'vitest';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { listen } from '#test/support/ports.ts';
import { validate } from '../validate.ts';
import { caFileIn, issueLocal, trustCommands } from './local-ca.ts';
import { serveCommand } from './serve.ts';

const print = (line: string) =>
  runCommand(
    (argv, terminal) => serveCommand(argv, terminal, loadRouter),
    [...line.split(' '), '--print', '--state-dir', folderWith({})],
  );

it.each([
  ['--to 3000', /address: 127.0.0.1\n +port: 8080[^]*url: http:\/\/localhost:3000\n/],
  ['--to :3000 --to [::1]:3001 --port 81', /port: 81[^]*:3000[^]*:3001/],
  [
    '--dir docs --to /api/*=api.example:443 --strip-prefix',
    /pathPrefix: \/api\n +stripPrefix: true[^]*https:\/\/api.example\n/,
  ],
  ['--to /a-b=1 --to /a/b=2 --dir /docs=docs', /name: app-a-b\.2/],
  ['--to 3000 --host App.Localhost,*.app.test', /address: 127.0.0.1\n +port: 8443[^]*app.localhost.pem/],
  ['--to 3000 --host example.com', /spec:\n +port: 443[^]*autoCert: true[^]*AutoCertManager[^]*port: 80/],
])('prints valid manifests for %s', async (line, expected) => {
  const { out } = await print(line);
  expect(out).toMatch(expected);
  expect((await runCommand(validate, [folderWith({ 'site.yaml': out })])).out).toContain(' 0 errors');
});

it.each([
  ['--port 1', 'name a server or a folder'],
  ['docs', 'put --dir before a folder'],
  ['--dir nowhere', 'there is no folder nowhere'],
  ['--dir docs --to 3000', 'the path / is served twice'],
  [`--dir ${realpathSync(tmpdir())} --host a.test`, 'would serve the private keys'],
  ['--to 8080', 'choose another one with --port'],
  ['--to api=localhost:1', 'is invalid; expected a port'],
  ['--to ftp://a.test', 'is invalid; expected a port'],
  ['--to 1 --host 0.0.0.0', 'use --address'],
  ['--to 1 --host a.test:8443', 'without scheme and port'],
  ['--to 1 --host laptop', 'ends in .localhost'],
  ['--to 1 --host a.test --host example.com', 'both local and public'],
])('refuses %s', async (line, message) => {
  await expect(print(line)).rejects.toThrow(message);
});

it.each([
  ['app.localhost', true],
  ['127.0.0.1', true],
  ['example.com', false],
  ['notlocalhost', false],
  ['192.0.2.1', false],
])('reuses its local CA; clients trust its certificate for %s: %s', async (host, isTrusted) => {
  const state = folderWith({});
  await issueLocal(state, 'first.test');
  const ca = readFileSync(caFileIn(state));
  const file = await issueLocal(state, host);
  expect([file, join(state, 'local-ca.key')].map((each) => statSync(each).mode & 0o777)).toEqual([0o600, 0o600]);
  await using server = createServer({ key: readFileSync(file), cert: readFileSync(file) });
  const port = await listen(server);
  const socket = connect({
    host: '127.0.0.1',
    port,
    ca,
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  await once(socket, 'secureConnect');
  socket.destroy();
  expect(socket.authorized).toBe(isTrusted);
});

it('does not replace a damaged CA', async () => {
  const state = folderWith({});
  writeFileSync(join(state, 'local-ca.key'), 'x', { mode: 0o600 });
  await expect(issueLocal(state, 'a.test')).rejects.toThrow('is damaged');
});

it('quotes the path in the command that trusts the CA', () => {
  expect(trustCommands("/Users/o'b x/ca.crt", 'darwin', false)[0]).toContain(`'/Users/o'\\''b x/ca.crt'`);
});
