// The Gateway API's own conformance suite (hack/cluster/gateway-suite.sh), against a second release that has
// `gatewayAPI.enabled`. The suite tests every feature that the GatewayClass lists in its status, with its default timeouts
// except for cleaning up. Its report and its output are saved in `.reports/`.

import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it, vi } from 'vitest';
import { load } from 'js-yaml';
import { importImages, makeImage } from '#hack/cluster/images.ts';
import { build } from '#proxy/common/process/build.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { gatewayObject } from '#test/support/fixtures/stream-manifests.ts';
import { chartFolder } from '#test/support/kubernetes/chart.ts';
import { askAt, command } from '#test/support/kubernetes/cluster.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const reportFile = join(root, '.reports', 'gateway-api.yaml');
const outputFile = join(root, '.reports', 'gateway-api.log');
const namespace = 'gateway-api';
const suiteNamespace = 'gateway-conformance-infra';
const minutes = 60_000;

const chartValues = [
  'className=suite',
  'crds.install=false',
  'webhook.enabled=false',
  'gatewayAPI.enabled=true',
  'gatewayAPI.separate.enabled=true',
  'gatewayAPI.service.type=ClusterIP',
  'gatewayAPI.addresses={10.10.1.240/29}',
  `gatewayAPI.aliasNamespaces={${suiteNamespace}}`,
];

const wholeRun = [
  '-conformance-profiles=GATEWAY-HTTP,GATEWAY-GRPC,GATEWAY-TLS,GATEWAY-TCP,GATEWAY-UDP',
  '-usable-address=10.10.1.240',
  '-unusable-address=10.10.1.239',
  `-report-output=${reportFile}`,
  '-organization=megaease',
  '-project=easegress',
  '-url=https://github.com/easegress-io/easegress',
  '-contact=https://github.com/easegress-io/easegress/issues',
  `-version=${build}`,
  '-cleanup-base-resources=false',
];

interface Results {
  readonly result: string;
  readonly statistics: { readonly Passed: number; readonly Failed: number; readonly Skipped: number };
  readonly supportedFeatures?: readonly string[];
}

let output = '';
let profiles: readonly { readonly name: string; readonly core: Results; readonly extended?: Results }[] = [];

beforeAll(async () => {
  const suite = (await run(join(root, 'hack', 'cluster', 'gateway-suite.sh'))).stdout.trim();
  await importTestImages(suite);
  // The class lists features that are only in the experimental channel.
  await command('kubectl', ['apply', '--server-side', '-k', join(suite, 'crds', 'experimental')]);
  await command('kubectl', ['create', 'namespace', suiteNamespace]);
  const values = `--set=${chartValues.join(',')}`;
  await command('helm', ['install', 'suite', chartFolder, '-n', namespace, '--create-namespace', '--wait', values]);
  // The suite reads the features from the status once, at its start.
  await command('kubectl', ['wait', '--for=condition=Accepted', 'gatewayclass/suite-separate', '--timeout=60s']);
  await mkdir(join(root, '.reports'), { recursive: true });
  await rm(reportFile, { force: true });
  output = await runSuite(join(suite, 'conformance'), wholeRun);
  await writeFile(outputFile, output);
  const report = await readFile(reportFile, 'utf8').catch((cause: unknown) => {
    throw new Error(`the suite wrote no report; see ${outputFile}`, { cause });
  });
  console.log(report);
  ({ profiles } = load(report) as { profiles: typeof profiles });
}, 35 * minutes);

afterAll(async () => {
  await command('helm', ['uninstall', 'suite', '-n', namespace, '--ignore-not-found']);
  await command('kubectl', ['delete', 'namespace', namespace, '--ignore-not-found', '--wait=false']);
});

/** Imports the images under the names that the suite's manifests use. */
async function importTestImages(suite: string): Promise<void> {
  const dir = await mkdtemp(join(tmpdir(), 'easegress-gateway-api-'));
  try {
    for (const version of ['v0.1.0', 'v0.2.0']) {
      const archive = join(dir, 'image.tar');
      const name = `registry.k8s.io/gateway-api/conformance/echo-basic:${version}`;
      await makeImage(archive, name, { files: { '/app': join(suite, 'echo-basic') }, entry: ['/app'] });
      await importImages([archive]);
    }
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** The exit code is 1 if any case fails. The tests below show which. */
function runSuite(program: string, further: readonly string[]): Promise<string> {
  const flags = [
    '-test.run=^TestConformance$',
    '-test.v',
    // The ReferenceGrant of ListenerSetReferenceGrant permits references that two other cases expect to be refused.
    '-disable-parallel-tests',
    // A case waits for the deletion of its namespaces, which only Kubernetes takes part in.
    '-timeout-config-overrides=DeleteTimeout:120',
    '-test.timeout=30m',
    `-kubeconfig=${inject('cluster').kubeconfig}`,
    '-gateway-class=suite-separate',
    ...further,
  ];
  return new Promise((resolve) => {
    execFile(program, flags, { maxBuffer: 2 ** 28 }, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

describe("the Gateway API's conformance suite", () => {
  it.each([
    ['GATEWAY-HTTP', 40],
    ['GATEWAY-GRPC', 17],
    ['GATEWAY-TLS', 21],
    ['GATEWAY-TCP', 20],
    ['GATEWAY-UDP', 21],
  ])('passes the core of %s, %i cases, and its extended cases', (profile, count) => {
    const { core, extended } = profiles.find(({ name }) => name === profile) ?? {};
    expect(extended).toMatchObject({ result: 'success', statistics: { Failed: 0, Skipped: 0 } });
    expect(core).toEqual({ result: 'success', statistics: { Passed: count, Failed: 0, Skipped: 0 } });
  });

  it('passes the cases of at least 30 extended features', () => {
    const { extended } = profiles.find(({ name }) => name === 'GATEWAY-HTTP') ?? {};
    expect(extended).toMatchObject({ result: 'success', statistics: { Failed: 0, Skipped: 0 } });
    expect(extended?.supportedFeatures?.length).toBeGreaterThanOrEqual(30);
  });

  it('has no case that fails', () => {
    expect([output.match(/--- FAIL: \S+/g), /^PASS$/m.test(output)]).toEqual([null, true]);
  });
});

// The suite has no cases for these two features.
it(
  'serves a listener with filters on a cluster IP, and reports the routability',
  async () => {
    // The suite's backend responds to /status/401 with 401, so the path of a request decides whether it is admitted.
    const http = { path: '/status', allowedResponseHeaders: ['X-User'] };
    const externalAuth = { protocol: 'HTTP', backendRef: { name: 'infra-backend-v2', port: 8080 }, http };
    const filters = { requests: [{ type: 'ExternalAuth', externalAuth }] };
    const metadata = { name: 'guarded', namespace: suiteNamespace };
    const gateway = gatewayObject('Gateway', metadata, {
      gatewayClassName: 'suite-separate',
      addresses: [{ type: 'IPAddress', routability: 'Cluster' }],
      listeners: [{ name: 'http', protocol: 'HTTP', port: 80, filters }],
    });
    const rules = [{ backendRefs: [{ name: 'infra-backend-v1', port: 8080 }] }];
    const route = gatewayObject('HTTPRoute', metadata, { parentRefs: [{ name: 'guarded' }], rules });
    await command('kubectl', ['apply', '-f', '-'], `---\n${manifest(gateway, route)}`);
    const named = ['-n', suiteNamespace, 'gateway/guarded'];
    for (const type of ['AddressesAssigned', 'Programmed']) {
      await command('kubectl', ['wait', `--for=condition=${type}`, '--timeout=60s', ...named]);
    }
    const reported = await command('kubectl', ['get', ...named, '-o=jsonpath={.status.addresses[*]}']);
    const { value: address, ...others } = JSON.parse(reported) as { value: string };
    expect(others).toEqual({ type: 'IPAddress', routability: 'Cluster' });
    const admitted = async () =>
      expect((await askAt(address, 'guarded.test', '/200')).body).toContain('infra-backend-v1');
    await vi.waitFor(admitted, { timeout: minutes, interval: 500 });
    expect((await askAt(address, 'guarded.test', '/401')).status).toBe(401);
  },
  3 * minutes,
);
