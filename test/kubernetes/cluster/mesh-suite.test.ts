// The mesh profiles of the Gateway API's conformance suite, with nothing but the label on its namespaces. Its Pods run
// hack/cluster/mesh-echo. The report and the output are saved in `.reports/`.

import { execFile } from 'node:child_process';
import { mkdir, mkdtempDisposable, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { load } from 'js-yaml';
import { afterAll, expect, inject, it } from 'vitest';
import { buildGoProgram, importImages, makeImage } from '#hack/cluster/images.ts';
import { meshLabel } from '#operator/features/mesh/resources/pod.ts';
import { build } from '#proxy/common/process/build.ts';
import { command, untilReplaced, upgradeTo } from '#test/support/kubernetes/cluster.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const report = join(root, '.reports', 'gateway-api-mesh');

/** All that some test of the mesh asks for. */
const features = [
  'Mesh',
  'HTTPRoute',
  'GRPCRoute',
  'MeshClusterIPMatching',
  'MeshConsumerRoute',
  ...['ParentRefPort', 'ResponseHeaderModification', ...[303, 307, 308].map((code) => `${code}RedirectStatusCode`)].map(
    (name) => `HTTPRoute${name}`,
  ),
  ...[
    'BackendRequestHeaderModification',
    'NamedRouteRule',
    'QueryParamMatching',
    'RedirectPath',
    'RedirectPort',
    'RewritePath',
    'SchemeRedirect',
  ].map((name) => `MeshHTTPRoute${name}`),
];

afterAll(() => upgradeTo());

it('passes all cases of MESH-HTTP and MESH-GRPC', async () => {
  const suite = (await run(join(root, 'hack/cluster/gateway-suite.sh'))).stdout.trim();
  const echo = await buildGoProgram(join(root, 'hack/cluster/mesh-echo'));
  await using folder = await mkdtempDisposable(join(tmpdir(), 'easegress-mesh-echo-'));
  const archive = join(folder.path, 'image.tar');
  const image = { files: { '/bin/server': echo, '/bin/client': echo }, entry: ['/bin/server'], env: ['PATH=/bin'] };
  await makeImage(archive, 'registry.k8s.io/gateway-api/conformance/echo-advanced:v0.1.0', image);
  await importImages([archive]);
  await command('kubectl', ['apply', '--server-side', '-k', join(suite, 'crds', 'experimental')]);
  await untilReplaced(inject('cluster').namespace, 'app.kubernetes.io/component=operator', () =>
    upgradeTo({ mesh: { enabled: true }, gatewayAPI: { enabled: true } }),
  );
  await mkdir(join(root, '.reports'), { recursive: true });
  await rm(`${report}.yaml`, { force: true });
  const { stdout } = await run(
    join(suite, 'conformance'),
    [
      '-test.run=^TestConformance$',
      '-test.v',
      '-test.timeout=12m',
      `-kubeconfig=${inject('cluster').kubeconfig}`,
      '-conformance-profiles=MESH-HTTP,MESH-GRPC',
      `-supported-features=${features.join(',')}`,
      `-namespace-labels=${meshLabel}=enabled`,
      `-report-output=${report}.yaml`,
      '-organization=megaease',
      '-project=easegress',
      '-url=https://github.com/easegress-io/easegress',
      '-contact=https://github.com/easegress-io/easegress/issues',
      `-version=${build}`,
    ],
    { maxBuffer: 2 ** 28 },
  ).catch((failure: unknown) => failure as { stdout: string });
  await writeFile(`${report}.log`, stdout);
  expect(stdout.match(/--- (?:FAIL: \S+|SKIP: TestConformance\/Mesh\S+)/g)).toBeNull();
  const { profiles } = load(await readFile(`${report}.yaml`, 'utf8')) as { profiles: { name: string }[] };
  expect(profiles.toSorted((a, b) => a.name.localeCompare(b.name))).toMatchObject([
    { name: 'MESH-GRPC', core: { result: 'success' } },
    { name: 'MESH-HTTP', core: { result: 'success' }, extended: { result: 'success' } },
  ]);
}, 1_200_000);
