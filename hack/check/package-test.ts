// `npm run test:package`: tests what a user installs. It installs the packed tarball into an empty folder
// and as a global command, and the committed state of this clone from a git URL with scripts disabled. `-- --all` adds
// the other installations from git, each of which builds the project again. Each installed `easegress` serves a
// manifest and must answer a request.

import { execFile, spawn } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { reservePort } from '#test/support/ports.ts';
import { checkFetching, checkProcess, useOldNode } from '#hack/launcher/checks.ts';

const root = path.join(import.meta.dirname, '../..');
const work = mkdtempSync(path.join(tmpdir(), 'package-'));
const run = promisify(execFile);

try {
  await run('npm', ['pack', '--silent', '--pack-destination', work], { cwd: root });
  const tarball = path.join(work, readdirSync(work).find((name) => name.endsWith('.tgz')) ?? '');
  // The committed state of the project. npm 12 needs explicit permission to install a package from git.
  const git = [`git+file://${root}`, '--allow-git=all'];
  const first = await installLocally('tarball', [tarball]);
  {
    using _oldNode = await useOldNode(work);
    await checkFetching(first, work);
    await checkProcess(first, work);
  }
  // npm links a global installation from git to a temporary folder, and only our script would correct that.
  const noScripts = ['--ignore-scripts', '--install-links'];
  const others = await Promise.all([
    installGlobally('tarball-global', [tarball, '--ignore-scripts']),
    installGlobally('git-global-no-scripts', [...git, ...noScripts]),
    ...(process.argv.includes('--all')
      ? [
          installLocally('git', git),
          installLocally('git-no-scripts', [...git, '--ignore-scripts']),
          installGlobally('git-global', git),
        ]
      : []),
  ]);
  const bins = [first, ...others];
  await inlineFunction(first);
  for (const bin of bins) await serve(bin, bin === first ? '0' : '2');
  for (const bin of bins) await manual(bin);
  await ownFunction(path.join(work, 'tarball'));
  await ownFilter(path.join(work, 'tarball'));
  console.log(`package: ${bins.length + 2} passed, 0 failed`);
} finally {
  rmSync(work, { recursive: true, force: true });
}

async function installLocally(name: string, what: readonly string[]): Promise<string> {
  const folder = path.join(work, name);
  mkdirSync(folder);
  writeFileSync(path.join(folder, 'package.json'), '{ "private": true }');
  await run('npm', ['install', '--no-audit', '--no-fund', ...what], { cwd: folder });
  const packages = readdirSync(path.join(folder, 'node_modules')).filter((entry) => !entry.startsWith('.'));
  if (packages.join() !== 'easegress') throw new Error(`${name}: installs ${packages.join(', ')}`);
  return path.join(folder, 'node_modules', '.bin', 'easegress');
}

async function installGlobally(name: string, what: readonly string[]): Promise<string> {
  const prefix = path.join(work, name);
  mkdirSync(prefix);
  await run('npm', ['install', '--global', '--prefix', prefix, '--no-audit', '--no-fund', ...what], { cwd: work });
  return path.join(prefix, 'bin', 'easegress');
}

async function newProject(folder: string, what: string, name: string): Promise<string> {
  await run('npx', ['--no', 'easegress', 'new', what, name], { cwd: folder });
  const cwd = path.join(folder, name);
  await run('npm', ['install', '--no-audit', '--no-fund'], { cwd });
  return cwd;
}

async function checkProject(cwd: string): Promise<void> {
  await run(path.join(root, 'node_modules', '.bin', 'tsc'), ['-p', '.'], { cwd });
  const { stdout } = await run('npm', ['test'], { cwd });
  if (!/ pass 1$/m.test(stdout)) throw new Error(`${cwd} has not run its test: ${stdout}`);
}

/** Checks that a function's project can add a dependency, and still works in a clone that cannot reach our package. */
async function ownFunction(folder: string): Promise<void> {
  const first = await newProject(folder, 'function', 'orders');
  await run('npm', ['install', '--no-audit', '--no-fund', 'hono@5'], { cwd: first });
  const cwd = path.join(work, 'clone');
  cpSync(first, cwd, { recursive: true, filter: (file) => path.basename(file) !== 'node_modules' });
  await run('npm', ['ci', '--no-audit', '--no-fund'], { cwd });
  await checkProject(cwd);
  await run(path.join(folder, 'node_modules', '.bin', 'easegress'), ['validate', '.'], { cwd });
  copyFileSync(path.join(root, 'proxy/testing/testdata/cases.mjs'), path.join(cwd, 'cases.mjs'));
  await run('node', ['--test', 'cases.mjs'], { cwd });
  // Without its own copy, the project finds the exports of the installed package.
  rmSync(path.join(first, 'node_modules', 'easegress'));
  await checkProject(first);
  console.log('easegress/testing: a new function has types and passes its test, also in a clone');
}

/**
 * Tries a custom filter in a folder that only has the package: the types check, the test passes, and an edit is picked
 * up.
 */
async function ownFilter(folder: string): Promise<void> {
  const cwd = await newProject(folder, 'filter', 'hello');
  await checkProject(cwd);
  const port = await reservePort();
  const manifest = path.join(cwd, 'hello.yaml');
  writeFileSync(manifest, readFileSync(manifest, 'utf8').replace('port: 8080', `port: ${port}\n  address: 127.0.0.1`));
  const flags = [
    '--threads',
    '2',
    '--admin',
    '127.0.0.1:0',
    '--debug-port',
    '0',
    '--access-log',
    'off',
    '--grace',
    '0s',
  ];
  const bin = path.join(folder, 'node_modules', '.bin', 'easegress');
  const child = spawn(bin, ['run', '.', ...flags], { cwd, stdio: 'inherit' });
  const closed = new Promise((resolve) => child.once('close', resolve));
  try {
    const module = path.join(cwd, 'hello.ts');
    let body = await firstAnswer(port);
    if (body !== 'Good morning world') throw new Error(`a new filter answered ${body}`);
    writeFileSync(module, readFileSync(module, 'utf8').replace("'world'", "'moon'"));
    for (const end = Date.now() + 60_000; body !== 'Good morning moon';) {
      const response = await fetch(`http://127.0.0.1:${port}/`);
      body = await response.text();
      if (response.status !== 200 || Date.now() > end) throw new Error(`an edited filter answered ${body}`);
    }
  } finally {
    child.kill('SIGINT');
  }
  await closed;
  console.log('easegress/filter: a new filter has types, passes its test, and was edited while it served');
}

/** Checks that the manual is installed, and that the command also works as a kubectl plug-in. */
async function manual(bin: string): Promise<void> {
  const { stdout } = await run(path.join(bin, '../kubectl-easegress'), ['docs', 'pipelines']);
  if (!stdout.startsWith('# Pipelines')) throw new Error(`${bin} has no manual`);
}

async function serve(bin: string, threads: string): Promise<void> {
  // The first start may have to build.
  console.log(`${path.relative(work, bin)}: ${(await run(bin, ['version'])).stdout.trim()}`);
  const port = await reservePort();
  const adminPort = await reservePort();
  const folder = mkdtempSync(path.join(work, 'manifests-'));
  copyFileSync(path.join(root, 'proxy/filters/opa-filter/testdata/bundle.tar.gz'), path.join(folder, 'policy'));
  // The first three are not used, but load libraries that nothing else does.
  writeFileSync(
    path.join(folder, 'hello.yaml'),
    `kind: HTTPServer
name: hello
port: ${port}
address: 127.0.0.1
rules: [{ paths: [{ backend: hello }] }]
---
kind: Pipeline
name: hello
flow: [{ filter: mock }]
filters:
- { name: kafka, kind: Kafka, backend: ['127.0.0.1:9'], topic: { default: a } }
- { name: policy, kind: OPAFilter, policy: { valueFrom: { file: policy } } }
- name: login
  kind: OIDCAdaptor
  clientId: a
  clientSecret: b
  authorizationEndpoint: http://127.0.0.1:9/a
  tokenEndpoint: http://127.0.0.1:9/b
  userinfoEndpoint: http://127.0.0.1:9/c
  redirectURI: http://127.0.0.1:${port}/d
- { name: mock, kind: Mock, rules: [{ match: {}, code: 200, body: hello }] }
`,
  );
  const args = [
    'run',
    '-f',
    folder,
    '--threads',
    threads,
    '--admin',
    `127.0.0.1:${adminPort}`,
    '--access-log',
    'off',
    '--grace',
    '0s',
  ];
  const child = spawn(bin, args, { cwd: work, stdio: 'inherit' });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  try {
    const body = await firstAnswer(port);
    if (body !== 'hello') throw new Error(`the answer was ${body}`);
    // Checks the metrics of both halves and of the process, which come from bundled packages.
    const metricsText = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
    for (const name of ['easegress_', 'process_cpu_seconds_total ', 'nodejs_eventloop_lag_seconds '])
      if (!metricsText.includes(`\n${name}`)) throw new Error(`/metrics has no ${name}: ${metricsText.slice(0, 200)}`);
  } finally {
    child.kill('SIGINT');
  }
  const code = await Promise.race([closed, sleep(60_000, 'late' as const, { ref: false })]);
  if (code !== 0) throw new Error(`it ended with ${code}`);
  console.log(`${path.relative(work, bin)}: served with ${threads} threads and ended with 0`);
}

/** The command starts itself again as the runner, whose workers get their code from the bundle. */
async function inlineFunction(bin: string): Promise<void> {
  const [port, tlsPort] = [await reservePort(), await reservePort()];
  const file = path.join(work, 'function.yaml');
  const source = { inline: 'export default (request: Request) => new Response(request.method)' };
  const spec = { runtime: 'inline', source, route: { hosts: ['localhost'], path: '/' } };
  const object = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'FunctionSpec', metadata: { name: 'a' }, spec };
  writeFileSync(file, JSON.stringify(object));
  const flags = [
    `--ingress-ports=${port},${tlsPort}`,
    '--threads=0',
    '--admin=127.0.0.1:0',
    '--debug-port=0',
    '--grace=0s',
  ];
  const child = spawn(bin, ['run', '-f', file, ...flags], { cwd: work, stdio: 'inherit' });
  const closed = new Promise<number | null>((resolve) => child.once('close', resolve));
  try {
    const body = await firstAnswer(port, 'localhost');
    if (body !== 'GET') throw new Error(`the function answered ${body}`);
  } finally {
    child.kill('SIGINT');
  }
  const code = await Promise.race([closed, sleep(60_000, 'late' as const, { ref: false })]);
  if (code !== 0) throw new Error(`it ended with ${code}`);
}

async function firstAnswer(port: number, host = '127.0.0.1'): Promise<string> {
  for (let tries = 0; tries < 1200; tries++) {
    try {
      const response = await fetch(`http://${host}:${port}/`);
      if (response.status === 200) return await response.text();
    } catch {
      // not listening yet
    }
    await sleep(50);
  }
  throw new Error('no answer within a minute');
}
