import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { build } from '#proxy/common/process/build.ts';
import { helmProgram } from '#test/support/kubernetes/chart.ts';
import { env, run } from './tools.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'easegress-release-'));
afterAll(() => rmSync(folder, { recursive: true }));
const release = [`v${build}`, 'Owner/Gateway', folder];
const member = (archive: string, name: string) => run('tar', ['-xOf', path.join(folder, archive), name]);

it('has workflows and scripts without findings', async () => {
  expect(await run('actionlint', [])).toBe('');
  expect(await run('bash', ['-c', 'shellcheck hack/release/*.sh'])).toBe('');
});

it("packages the chart and the command under the repository's owner", { timeout: 900_000 }, async () => {
  await run('hack/cluster/build.sh', ['helm']);
  await run('hack/release/package.sh', release, { PATH: `${path.dirname(helmProgram())}:${env.PATH}` });
  expect(JSON.parse(await member('package.tgz', 'package/package.json'))).toMatchObject({
    version: build,
    private: true,
    homepage: 'https://github.com/Owner/Gateway',
  });
  expect(await member('package.tgz', 'package/dist/manifests.schema.json')).toContain('RateLimiter');
  expect(readFileSync(path.join(folder, 'package.spdx.json'), 'utf8')).toContain('pkg:npm/zod@');
  expect(await member('chart.tgz', 'easegress/Chart.yaml')).toContain('home: https://github.com/Owner/Gateway');
  const rendered = await run(helmProgram(), ['template', path.join(folder, 'chart.tgz'), '--kube-version=1.34.0']);
  expect(rendered).toContain(`/owner/gateway:${build}`);
});

it('refuses a tag of another version', async () => {
  await expect(run('hack/release/package.sh', release.with(0, 'v0.0.1'))).rejects.toThrow('the tag is v0.0.1');
});

it('publishes to npm only if a variable names the package', async () => {
  const commands = (NPM_PACKAGE: string) => run('hack/release/publish.sh', release, { DRY_RUN: '1', NPM_PACKAGE });
  expect(await commands('')).toMatch(/^docker buildx .*linux\/arm64 .*\nhelm push .*\/owner\/charts\ngh release /);
  expect(await commands('')).not.toContain('npm publish');
  expect(await commands('@owner/gateway')).toContain('npm publish');
});

it('builds the same image from the Dockerfile and with image.sh', { timeout: 900_000 }, async () => {
  async function contents(archive: string) {
    const [{ Config, Layers }] = JSON.parse(await member(archive, 'manifest.json'));
    const into = path.join(folder, `${archive}-root`);
    mkdirSync(into);
    for (const layer of Layers) await run('bash', ['-c', `tar -xOf ${folder}/${archive} ${layer} | tar -x -C ${into}`]);
    const list = `cd ${into}; find . -mindepth 1 -printf '%p %m %U\\n' | sort; find . -type f | sort | xargs sha256sum`;
    const { User, WorkingDir, Env, Entrypoint, Labels } = JSON.parse(await member(archive, Config)).config;
    delete Labels['io.buildah.version'];
    return {
      into,
      files: (await run('bash', ['-c', list])).split('\n'),
      config: { User, WorkingDir, Env, Entrypoint, Labels },
    };
  }
  await run('hack/image/build-offline.sh', [path.join(folder, 'built.tar')]);
  await run(process.execPath, ['hack/build/bundle.ts', path.join(folder, 'dist')]);
  await run('hack/image/image.sh', [path.join(folder, 'plain.tar'), 'easegress:plain', path.join(folder, 'dist')]);
  const [built, plain] = [await contents('built.tar'), await contents('plain.tar')];
  expect(built.files).toEqual(plain.files);
  expect(built.config).toEqual(plain.config);
  // The image lacks the file that the tests' NODE_OPTIONS preload.
  const inImage = ['--userspec=65532', built.into, '/usr/bin/easegress', 'version'];
  expect(await run('chroot', inImage, { NODE_OPTIONS: '' })).toContain(build);
});
