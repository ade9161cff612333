// The image of operator and proxy, as stored on the node.

import { execFile } from 'node:child_process';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
let dir = '';
let archive = '';

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'easegress-image-'));
  archive = join(dir, 'image.tar');
  await run('ctr', ['--namespace', 'k8s.io', 'images', 'export', archive, inject('cluster').image]);
});

afterAll(() => rm(dir, { recursive: true, force: true }));

interface Manifest {
  readonly Config: string;
  readonly Layers: readonly string[];
}

interface Config {
  readonly os: string;
  readonly config: { readonly User: string; readonly Entrypoint: readonly string[] };
}

async function member(name: string): Promise<string> {
  return (await run('tar', ['-xOf', archive, name], { maxBuffer: 1024 * 1024 })).stdout;
}

/** The lines of `tar -tv` for all layers. */
async function files(): Promise<string[]> {
  const manifests: Manifest[] = JSON.parse(await member('manifest.json'));
  const lists = (manifests[0]?.Layers ?? []).map(
    async (layer) => (await run('bash', ['-c', `tar -xOf "$1" "$2" | tar -tvf -`, 'bash', archive, layer])).stdout,
  );
  return (await Promise.all(lists)).join('').trim().split('\n');
}

describe('the image', () => {
  it('runs the command as a non-root user', async () => {
    const manifests: Manifest[] = JSON.parse(await member('manifest.json'));
    const config: Config = JSON.parse(await member(manifests[0]?.Config ?? ''));
    expect(config).toMatchObject({ os: 'linux', config: { User: '65532:65532', Entrypoint: ['/usr/bin/easegress'] } });
  });

  it('is at most 205 MB without the system libraries, and is writable only by root', async () => {
    const lines = await files();
    // The libraries come from the machine that builds the image. Debian's take 5 MB, and one with debug symbols takes 24 MB.
    const libraries = lines.filter((line) => /^-.* \.\/lib(64)?\//.test(line));
    const libraryBytes = libraries.reduce((sum, line) => sum + Number(line.split(/ +/)[2]), 0);
    expect((await stat(archive)).size - libraryBytes).toBeLessThan(205_000_000);
    const loose = lines.filter((line) => /^-.{7}w|^-.*[sS]/.test(line.slice(0, 10)));
    expect(loose).toEqual([]);
  });

  it('contains Node, its libraries and the bundle, but no shell and no other program', async () => {
    const paths = (await files()).filter((line) => line.startsWith('-')).map((line) => line.replace(/^.* \.\//, '/'));
    const expected = [
      /^\/usr\/bin\/(node|easegress)$/,
      /^\/lib(64)?\/.*\.so\.\d+$/,
      /^\/usr\/lib\/easegress\/(easegress|cli|filter|function|chunks\/[\w-]+)\.js(\.map)?$/,
      /^\/usr\/lib\/easegress\/chunks\/(quic|esbuild-wasm\/esbuild)\.wasm$/,
      /^\/usr\/lib\/easegress\/chunks\/esbuild-wasm\/(bin\/esbuild|lib\/main\.js|package\.json|wasm_exec\w*\.js)$/,
      /^\/usr\/lib\/easegress\/(package\.json|docs\/.*\.md)$/,
      /^\/usr\/share\/easegress\/(sbom\.spdx\.json|LICENSE|LICENSES\.txt|node_modules\/.*\/package\.json)$/,
      /^\/etc\/(passwd|group|nsswitch\.conf|os-release|debian_version)$/,
      /^\/(usr\/share\/(doc|common-licenses)|var\/lib\/dpkg\/status\.d)\//,
      /^\/usr\/lib\/easegress\/chunks\/coraza\.wasm\.br$/,
      /^\/usr\/lib\/easegress\/chunks\/lazy\/(re2js|@babel\/parser|@pydantic\/genai-prices)\.cjs$/,
    ];
    expect(paths.filter((path) => !expected.some((pattern) => pattern.test(path)))).toEqual([]);
    const described = ['/usr/share/doc/node/LICENSE', '/usr/share/doc/libc6/copyright', '/var/lib/dpkg/status.d/libc6'];
    expect(paths).toEqual(expect.arrayContaining(['/usr/bin/node', ...described]));
  });

  it('is reproducible with any umask', async () => {
    const twice = ['one.tar', 'two.tar'].map((name) => join(dir, name));
    const [one = '', two = ''] = twice;
    const dist = join(dir, 'dist');
    await run(process.execPath, [join(root, 'hack/build/bundle.ts'), dist]);
    for (const path of twice)
      await run(
        'sh',
        [
          '-c',
          'umask $0 && hack/image/image.sh "$@"',
          path === one ? '022' : '077',
          path,
          'easegress.test/twice:1',
          dist,
        ],
        { cwd: root },
      );
    await run('cmp', [one, two]);
  });

  it('contains a software bill of materials', async () => {
    const file = './usr/share/easegress/sbom.spdx.json';
    expect((await files()).filter((line) => line.endsWith(file))).toEqual([expect.stringMatching(/^-rw-r--r--/)]);
    const manifests: Manifest[] = JSON.parse(await member('manifest.json'));
    const extract = 'tar -xOf "$1" "$2" | tar -xOf - "$3"';
    const layer = manifests[0]?.Layers.at(-1) ?? '';
    const { stdout: bill } = await run('bash', ['-c', extract, 'bash', archive, layer, file]);
    const { packages }: { packages: { name: string }[] } = JSON.parse(bill);
    expect(packages.map(({ name }) => name)).toEqual(expect.arrayContaining(['easegress', 'node', 'zod', 'libc6']));
  });
});
