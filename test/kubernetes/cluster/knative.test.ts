// Knative's own conformance suite for ingresses (hack/cluster/knative-suite.sh), with its beta and alpha cases, against a
// second release that has `knative.enabled`. The suite creates its backends as Pods in the namespace serving-tests.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { importProgram } from '#hack/cluster/images.ts';
import { chartFolder } from '#test/support/kubernetes/chart.ts';
import { command } from '#test/support/kubernetes/cluster.ts';

const run = promisify(execFile);
const namespace = 'knative-gateway';
const repository = 'knative.test';
const minutes = 60_000;

const stable = [
  'basics',
  'basics/http2',
  'dispatch/path',
  'dispatch/path_and_percentage',
  'dispatch/percentage',
  'dispatch/rule',
  'grpc',
  'grpc/split',
  'headers/post-split',
  'headers/pre-split',
  'headers/probe',
  'hosts/multiple',
  'ingressclass',
  'retry',
  'timeout',
  'tls',
  'update',
  'visibility',
  'visibility/path',
  'visibility/split',
  'websocket',
  'websocket/split',
];
const others = ['headers/tags', 'host-rewrite', 'httpoption'];

/**
 * The proxy Pod of the cases `visibility` has no readiness probe, so on a busy node it becomes an endpoint before it
 * listens. The gateway relies on endpoints, and every Pod of Knative Serving has a probe, so this policy adds one.
 */
const readinessProbes = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: readiness-probes}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: serving-tests}}
    resourceRules: [{apiGroups: [''], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
  matchConditions: [{name: no-probe, expression: '!has(object.spec.containers[0].readinessProbe)'}]
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >
          [JSONPatch{op: 'add', path: '/spec/containers/0/readinessProbe', value: {
            'periodSeconds': dyn(1), 'tcpSocket': dyn({'port': object.spec.containers[0].ports[0].containerPort})}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: readiness-probes}
spec: {policyName: readiness-probes}
`;

let output = '';

beforeAll(async () => {
  const suite = (await run(join(import.meta.dirname, '../../../hack/cluster/knative-suite.sh'))).stdout.trim();
  await importTestImages(suite);
  await command('kubectl', ['apply', '-f', join(suite, 'ingress.yaml')]);
  await command('kubectl', ['create', 'namespace', 'serving-tests']);
  await command('kubectl', ['apply', '-f', '-'], readinessProbes);
  const values = '--set=className=knative,knative.enabled=true,crds.install=false,webhook.enabled=false';
  await command('helm', ['install', 'knative', chartFolder, '-n', namespace, '--create-namespace', '--wait', values]);
  const flags = [
    // Prints the result of each case when it ends, so that a timeout does not lose them.
    '-test.v=test2json',
    '-test.parallel=6',
    '-test.timeout=20m',
    '-enable-beta',
    '-enable-alpha',
    '-ingressClass=knative.ingress.networking.knative.dev',
    `-kubeconfig=${inject('cluster').kubeconfig}`,
    `-dockerrepo=${repository}`,
    '-tag=1',
  ];
  // The exit code is 1 if any case fails. The tests below show which.
  const printed = await new Promise<string>((resolve) => {
    execFile(join(suite, 'conformance'), flags, { maxBuffer: 2 ** 28 }, (_, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
  // Removes the markers of test2json, the stacks after a panic, and a warning that the API server repeats at every
  // poll.
  const [whole = ''] = printed.replaceAll('\u0016', '').split(/^goroutine /m, 1);
  output = whole.replaceAll(/^.*v1 Endpoints is deprecated.*\n/gm, '');
  if (!/^PASS$/m.test(output)) console.error(output, await failedRequests());
}, 25 * minutes);

afterAll(async () => {
  await command('kubectl', ['delete', '--ignore-not-found', '-f', '-'], readinessProbes);
  await command('helm', ['uninstall', 'knative', '-n', namespace, '--ignore-not-found']);
  await command('kubectl', ['delete', 'namespace', namespace, 'serving-tests', '--ignore-not-found', '--wait=false']);
});

/** The lines of the access log with a status of 5xx. Unlike the responses, they have the cause. */
async function failedRequests(): Promise<string> {
  const logs = await command('kubectl', ['logs', '-n', namespace, '-l=app.kubernetes.io/component=proxy', '--tail=-1']);
  return logs.match(/^.*"status":5\d\d.*$/gm)?.join('\n') ?? '';
}

async function importTestImages(suite: string): Promise<void> {
  for (const name of ['runtime', 'httpproxy', 'timeout', 'wsserver', 'retry', 'grpc-ping']) {
    await importProgram(`${repository}/${name}:1`, join(suite, name));
  }
}

describe("Knative's conformance suite", () => {
  it.each([...stable, ...others])('passes %s', (name) => {
    expect(new RegExp(`--- (\\w+): TestIngressConformance/${name} \\(`).exec(output)?.[1]).toBe('PASS');
  });

  it('has no other case that fails or is skipped', () => {
    expect([output.match(/--- (FAIL|SKIP): \S+/g), /^PASS$/m.test(output)]).toEqual([null, true]);
  });
});
