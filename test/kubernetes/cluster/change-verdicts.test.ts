// The scripts and the hook of the guide docs/guides/judging-changes.md, with two operators and two proxies.

import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, inject, it } from 'vitest';
import { fencedBlocks } from '#hack/check/readme-run.ts';
import type { ChangeRow } from '#operator/admin/console/api.ts';
import { changeLimits } from '#operator/control/changes/change.ts';
import { cli } from '#test/support/command.ts';
import { hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { under } from '#test/support/kubernetes/cluster-load.ts';
import {
  askAt,
  command,
  kubectl,
  proxyAddress,
  TestSpace,
  untilReplaced,
  upgradeTo,
} from '#test/support/kubernetes/cluster.ts';

const patiently = { timeout: 60_000, interval: 250 };
const blocks = fencedBlocks(readFileSync('docs/guides/judging-changes.md', 'utf8')).map(({ text }) => text);
const folder = mkdtempDisposableSync(path.join(tmpdir(), 'easegress-verdicts-'));
let team: TestSpace;
let other: TestSpace;
let address = '';

/** Runs in the folder with the chart. `easegress` has the token of the team's account. */
function shell(script: string): Promise<{ code: number; output: string; stdout: string }> {
  const { kubeconfig, path: programs } = inject('cluster');
  const env = { ...process.env, KUBECONFIG: kubeconfig, PATH: `${programs}:${process.env['PATH'] ?? ''}` };
  const easegress = `easegress() { KUBECONFIG=team.json '${process.execPath}' '${cli}' "$@"; }`;
  return new Promise((resolve) => {
    execFile('bash', ['-ec', `${easegress}\n${script}`], { env, cwd: folder.path }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), output: stdout + stderr, stdout }),
    );
  });
}

function writeChart(backend: string): void {
  const chart = path.join(folder.path, 'chart');
  mkdirSync(path.join(chart, 'templates'), { recursive: true });
  writeFileSync(path.join(chart, 'Chart.yaml'), JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0' }));
  const site = ingress('shop', { ingressClassName: 'easegress', rules: [hostRule(team.name, { '/': backend })] });
  writeFileSync(path.join(chart, 'templates', 'ingress.yaml'), JSON.stringify(site));
}

/** The team may view its own namespace, and reach the console by a forwarded port. */
async function writeKubeconfig(): Promise<void> {
  const account = `--serviceaccount=${team.name}:gateway-verdict`;
  await team.kubectl('create', 'serviceaccount', 'gateway-verdict');
  await team.kubectl('create', 'rolebinding', 'view', '--clusterrole=view', account);
  await kubectl('create', 'role', team.name, '--verb=get,list,create', '--resource=deployments,pods,pods/portforward');
  await kubectl('create', 'rolebinding', team.name, `--role=${team.name}`, account);
  const config = JSON.parse(await kubectl('config', 'view', '--flatten', '--minify', '-o', 'json')) as {
    users: { user: object }[];
  };
  const token = (await team.kubectl('create', 'token', 'gateway-verdict')).trim();
  for (const entry of config.users) entry.user = { token };
  writeFileSync(path.join(folder.path, 'team.json'), JSON.stringify(config));
}

const serves = () => expect.poll(async () => (await askAt(address, team.name)).status, patiently).toBe(200);
const release = (): string => `--release ${inject('cluster').namespace}/easegress`;

beforeAll(async () => {
  const operators = 'app.kubernetes.io/component=operator';
  await untilReplaced(inject('cluster').namespace, operators, () => upgradeTo({ console: { enabled: true } }));
  [team, other, address] = await Promise.all([TestSpace.create(), TestSpace.create(), proxyAddress()]);
  await Promise.all([team.echo('shop', { replicas: 1 }), writeKubeconfig()]);
  // Its Pod listens on another port.
  await team.kubectl('expose', 'deployment/shop', '--name=wrong', '--port=80', '--target-port=3999');
  await team.kubectl(
    'patch',
    'service/wrong',
    '--type=json',
    '-p',
    '[{"op":"add","path":"/spec/ports/0/name","value":"http"}]',
  );
  writeChart('shop');
  await command('helm', ['install', 'shop', path.join(folder.path, 'chart'), '-n', team.name]);
});

afterAll(async () => {
  folder.remove();
  await Promise.all([team.leave(), other.leave(), kubectl('delete', 'role,rolebinding', team.name)]);
  await upgradeTo();
});

it('rolls back a Helm release with a wrong backend, and shows the team only its own changes', async () => {
  const script = (blocks.find((text) => text.includes('helm upgrade')) ?? '')
    .replaceAll('-n shop', `-n ${team.name}`)
    .replace('--wait', `--wait ${release()}`);
  await serves();
  await under({ address, host: team.name }, async () => {
    await other.ingress('secret-project', other.name, 'none');
    await sleep(changeLimits.groupMs + 1_000);
    writeChart('wrong');
    const { code, output } = await shell(script);
    expect(output).toContain(
      `Ingress ${team.name}/shop changed by helm: spec.rules[0].http.paths[0].backend.service.name`,
    );
    expect(output).toMatch(new RegExp(`Since Ingress ${team.name}/shop changed .* of ${team.name} get status 503`));
    expect([code, output]).toEqual([1, expect.stringContaining('Rollback was a success')]);
    await serves();
    expect(await shell(`easegress changes -n ${team.name} --wait ${release()}`)).toMatchObject({ code: 0 });
  });

  const rows = JSON.parse((await shell(`easegress changes -o json ${release()}`)).stdout) as ChangeRow[];
  expect(new Set(rows.map(({ namespace }) => namespace))).toEqual(new Set([team.name]));
  expect(rows.slice(0, 2)).toMatchObject([{ verdict: 'good' }, { verdict: 'bad', isProblem: false }]);

  // Both replicas have judged the change, but only the leader has written an Event.
  const columns = 'jsonpath={range .items[*]}{.type} {.involvedObject.kind}/{.involvedObject.name}{"\\n"}{end}';
  const events = await team.kubectl('get', 'events', '--field-selector=reason=ErrorsAfterChange', '-o', columns);
  expect(events).toBe('Warning Ingress/shop\n');
  const pods = await kubectl(
    'get',
    'pods',
    '-l',
    'app.kubernetes.io/component=operator',
    '-o',
    'jsonpath={.items[*].status.podIP}',
  );
  const pages = await Promise.all(
    pods.split(' ').map(async (pod) => (await fetch(`http://${pod}:9091/metrics`)).text()),
  );
  expect(pages.map((page) => page.includes('easegress_operator_changes_total{verdict="bad"} 1\n'))).toEqual([
    true,
    true,
  ]);
});

it('gives a deleted Ingress the code for protections, and an Event', async () => {
  await under({ address, host: team.name }, async () => {
    await sleep(2_000);
    await team.kubectl('delete', 'ingress/shop');
    const { code, output } = await shell(`easegress changes -n ${team.name} --wait ${release()}`);
    expect([code, output]).toEqual([4, expect.stringContaining(`Since Ingress ${team.name}/shop was deleted`)]);
  });
  const events = () => team.kubectl('get', 'events', '--field-selector=reason=ErrorsAfterChange');
  await expect.poll(events, patiently).toContain('was deleted');
});

it('runs the hook for Argo CD with the token of its Pod, and does not fail it for a removed route', async () => {
  // The hook only sends its token with TLS or on loopback, so it runs on the node, beside a forwarded port.
  const forward = `kubectl -n ${inject('cluster').namespace} port-forward deployment/easegress-operator 19092:9092`;
  const job = (blocks.find((text) => text.includes('PostSync')) ?? '')
    .replace('image: easegress', `image: ${inject('cluster').image}`)
    .replace('restartPolicy: Never', 'restartPolicy: Never\n      hostNetwork: true')
    .replace('=shop', `=${team.name}`)
    .replace('https://console.example.com', 'http://127.0.0.1:19092');
  writeFileSync(path.join(folder.path, 'job.yaml'), job);
  const { code, output } = await shell(`${forward} >/dev/null & trap "kill $!" EXIT
    kubectl -n ${team.name} apply -f job.yaml
    kubectl -n ${team.name} wait job/gateway-verdict --for=condition=Complete --timeout=120s
    kubectl -n ${team.name} logs job/gateway-verdict`);
  expect([code, output]).toEqual([0, expect.stringContaining('so a person must decide')]);
});
