// The eight failures. Each resolves once it is in effect, and says which requests it may cost and how it must be named.

import { inject } from 'vitest';
import { Crowd } from '#test/bench/overload/open-loop.ts';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { kubectl } from '#test/support/kubernetes/cluster.ts';
import { processesOf } from '#test/support/kubernetes/node-processes.ts';
import { namesServed } from '../chaos/served-certificate.ts';
import { crowdedLevel, occupyLevel } from './busy-api.ts';
import { type Component, type Gateway, type Pod, poll } from './gateway.ts';
import type { FailureName } from './plan.ts';
import { hosts, site, type Sites } from './sites.ts';
import type { Period } from './verdict.ts';

export interface Scene {
  readonly gateway: Gateway;
  readonly sites: Sites;
  /** The number of the pair, which makes names unique. */
  readonly round: number;
  /** Failures add the periods in which they may cost requests. */
  readonly periods: Period[];
}

export interface Failure {
  /** Matches the lines of `top` or `status` that name the failure. Null if there is nothing to report. */
  readonly naming: RegExp | null;
  /** The Pod that was killed on purpose. */
  readonly killed?: string;
  /** Ends the failure, and resolves with a remark for the output. Rejects if the gateway does not get over the failure. */
  end(): Promise<string>;
}

export const failures: Readonly<Record<FailureName, (scene: Scene) => Promise<Failure>>> = {
  rush,
  'hanging-backend': hangingBackend,
  'busy-api': busyApi,
  'killed-operator': (scene) => kill('operator', scene),
  'killed-proxy': (scene) => kill('proxy', scene),
  rollout,
  'bad-object': badObject,
  'renewed-certificate': renewedCertificate,
};

/** Returns a function that ends the period after a delay. */
function beginPeriod({ periods }: Scene, what: Omit<Period, 'from' | 'to'>): (delayMs: number) => void {
  const period = { ...what, from: Date.now(), to: Number.POSITIVE_INFINITY };
  periods.push(period);
  return (delayMs) => (period.to = Date.now() + delayMs);
}

const recoveryMs = 5000;
/** Requests a second. One process cannot send many more, and still time the steady clients. */
const maxRushRate = 9000;

/** Offers three times as many requests as the proxies have served in their best two seconds of this rush. */
async function rush(scene: Scene): Promise<Failure> {
  const endPeriod = beginPeriod(scene, { kind: 'rush', host: hosts.sale });
  const crowd = new Crowd(443, hosts.sale, { address: scene.sites.address });
  let [capacity, sent, good, isOver] = [300, 0, 0, false];
  const offering = (async () => {
    while (!isOver) {
      const tally = await crowd.offer(Math.min(3 * capacity, maxRushRate), 2);
      capacity = Math.max(capacity, tally.good / 2);
      [sent, good] = [sent + tally.sent, good + tally.good];
    }
  })();
  return {
    naming: /^OVERLOAD .*short of CPU.* sale\.test.*/m,
    async end() {
      isOver = true;
      await offering;
      crowd[Symbol.dispose]();
      endPeriod(recoveryMs);
      return `${good} of ${sent} served, at best ${Math.round(capacity)}/s`;
    },
  };
}

/** The backend holds 2,000 requests at a time: 200 a second, until the route's timeout. */
async function hangingBackend(scene: Scene): Promise<Failure> {
  const { address, fragileOrigin } = scene.sites;
  const endPeriod = beginPeriod(scene, { kind: 'hang', host: hosts.fragile });
  fragileOrigin.hangs = true;
  const crowd = new Crowd(443, hosts.fragile, { address, size: 50, timeoutMs: 15_000 });
  const stop = new AbortController();
  const offering = crowd.offer(200, stop.signal);
  return {
    naming: /^FAILING +fragile\.test.*\n.* fail with 50[34].*(\n +cause: .*)?/m,
    async end() {
      stop.abort();
      const { sent } = await offering;
      crowd[Symbol.dispose]();
      fragileOrigin.hangs = false;
      endPeriod(recoveryMs);
      return `${sent} sent`;
    },
  };
}

async function busyApi({ sites }: Scene): Promise<Failure> {
  const { kubeconfig, namespace } = inject('cluster');
  await sites.space.apply(crowdedLevel({ namespace, name: 'easegress-operator' }));
  const occupied = await occupyLevel(kubeconfig);
  return {
    naming: /^OUTDATED.*/m,
    async end() {
      occupied[Symbol.dispose]();
      await kubectl('delete', 'flowschema/busy');
      return '';
    },
  };
}

/** Kills the process of the leader, or of any proxy, unless that Pod is spared. The kubelet restarts the container. */
async function kill(component: Component, scene: Scene): Promise<Failure> {
  const { gateway } = scene;
  const isCandidate = (pod: Pod): boolean =>
    pod.component === component && pod.isReady && !pod.isEnding && !gateway.spared.has(pod.name);
  let candidates: Pod[] = [];
  // Kubernetes may only now report an operator as unready that a busy API server has left behind in the previous step.
  await poll(`a ready ${component} is not spared`, 60, async () => {
    candidates = (await gateway.pods()).filter(isCandidate);
    return candidates.length > 0;
  });
  const leading = await Promise.all(candidates.map((pod) => gateway.leads(pod)));
  const victim = candidates[Math.max(0, leading.indexOf(true))];
  const [pid] = victim === undefined ? [] : await processesOf(component, victim.name);
  if (victim === undefined || pid === undefined) throw new Error(`there is no ${component} to kill`);
  const endPeriod = component === 'proxy' ? beginPeriod(scene, { kind: 'kill', host: '' }) : null;
  process.kill(pid, 'SIGKILL');
  const now = async (): Promise<Pod | undefined> => (await gateway.pods()).find(({ name }) => name === victim.name);
  const isNoticed = (pod?: Pod): boolean => pod?.isReady !== true || pod.restarts > victim.restarts;
  // Nodes send new connections to the dead proxy until they have learned that it is not ready.
  await poll('Kubernetes notices the kill', 30, async () => isNoticed(await now()), 200).finally(() =>
    endPeriod?.(5000),
  );
  return {
    naming: new RegExp(`^(RESTARTED|GONE)\\W+${component} ${victim.name} .*`, 'm'),
    killed: victim.name,
    async end() {
      await poll('the killed container is ready again', 120, async () => (await now())?.isReady !== false);
      // The kubelet doubles its delay with each restart of a container, up to five minutes.
      if (victim.restarts > 0) await kubectl('delete', 'pod', victim.name, '--ignore-not-found');
      return component === 'proxy' ? '' : leading.includes(true) ? 'the leader' : 'a follower';
    },
  };
}

/** Replaces all Pods of the gateway and of the backend `web`. */
async function rollout({ gateway, sites: { space } }: Scene): Promise<Failure> {
  const before = await gateway.pods();
  const proxies = before.flatMap(({ component, name }) => (component === 'proxy' ? name : []));
  await kubectl('rollout', 'restart', 'deployment/easegress-operator', 'deployment/easegress-proxy');
  await space.kubectl('rollout', 'restart', 'deployment/web');
  return {
    naming: new RegExp(`^GONE +proxy (${proxies.join('|')}) .*`, 'm'),
    async end() {
      const isOld = ({ name }: Pod): boolean => before.some((old) => old.name === name);
      await poll('the old Pods are gone', 180, async () => !(await gateway.pods()).some(isOld));
      await space.kubectl('rollout', 'status', 'deployment/web', '--timeout=60s');
      return '';
    },
  };
}

/** An Ingress on the ports of all other hosts, with a missing Service and a certificate that is none. */
async function badObject({ sites: { space }, round }: Scene): Promise<Failure> {
  const name = `bad-${round}`;
  const garbage = { certificate: 'not a certificate', key: 'not a key' };
  await space.apply([tlsSecret(name, garbage), site(`${name}.test`, 'missing', {}, name)]);
  return {
    naming: new RegExp(`^(OBJECT +)?Ingress ${space.name}/${name}: .*(missing|certificate).*`, 'm'),
    end: () => space.kubectl('delete', `ingress/${name}`, `secret/${name}`).then(() => ''),
  };
}

/** A renewal is no fault, so nothing has to name it. Every proxy must serve the new certificate afterwards. */
async function renewedCertificate({ gateway, sites, round }: Scene): Promise<Failure> {
  const name = `renewal-${round}.test`;
  await sites.renew(name);
  return {
    naming: null,
    async end() {
      await gateway.settled();
      for (const { component, name: pod, ip } of await gateway.pods()) {
        const target = { host: ip, port: 443, servername: hosts.site, ca: sites.ca };
        const serves = async (): Promise<boolean> => (await namesServed(target)).includes(name);
        if (component === 'proxy') await poll(`${pod} serves the new certificate`, 60, serves);
      }
      return 'served by every proxy';
    },
  };
}
