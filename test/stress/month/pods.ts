// Starts and replaces the Pods of pods-thread.ts, and writes their EndpointSlices as Kubernetes would.

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { demandEqual, eventually } from './activities.ts';
import type { Namespace } from './namespace.ts';
import type { PodCommand } from './pods-thread.ts';
import { endpointSlice } from './services.ts';

/** A terminating Pod accepts requests during its preStop hook, and then finishes them. */
const preStopMs = 10_000;

interface Pod {
  readonly address: string;
  terminating: boolean;
}

const thread = new Worker(new URL('pods-thread.ts', import.meta.url));
let startedPods = 0;

export async function askPods(command: PodCommand, address = ''): Promise<number> {
  const { port1, port2 } = new MessageChannel();
  thread.postMessage([command, address, port2], [port2]);
  const [result] = (await once(port1, 'message')) as [number];
  port1.close();
  return result;
}

export class Deployment {
  private readonly name: string;
  private readonly pods: Pod[];

  private constructor(name: string, pods: Pod[]) {
    this.name = name;
    this.pods = pods;
  }

  static async start(name: string): Promise<Deployment> {
    return new Deployment(name, [await startPod(), await startPod()]);
  }

  get slice(): Mapping {
    const endpoints = this.pods.map(({ address, terminating }) => ({
      addresses: [address],
      conditions: { ready: !terminating, serving: true, terminating },
    }));
    return endpointSlice(this.name, endpoints);
  }

  /** Replaces all Pods. Throws unless the traffic has moved to the new Pods by the end of the preStop hook. */
  async roll(namespace: Namespace, traffic: () => Promise<unknown>): Promise<void> {
    const old = [...this.pods];
    for (const pod of old) {
      this.pods.push(await startPod());
      await namespace.patch(this.slice);
      pod.terminating = true;
      await namespace.patch(this.slice);
    }
    await sleep(preStopMs);
    const inTime = await askEach('requests', old);
    try {
      await traffic();
      await eventually('the old Pods are idle', async () => (await askEach('inProgress', old)) === 0);
    } finally {
      await askEach('stop', this.pods.splice(0, old.length));
      await namespace.patch(this.slice);
    }
    demandEqual('requests for Pods after their preStop hook', (await askEach('requests', old)) - inTime, 0);
    if ((await askEach('requests', this.pods)) === 0) throw new Error('the new Pods got no request');
  }
}

async function startPod(): Promise<Pod> {
  const address = `10.77.200.${++startedPods}`;
  await askPods('start', address);
  return { address, terminating: false };
}

/** Returns the sum of the results. */
async function askEach(command: PodCommand, pods: readonly Pod[]): Promise<number> {
  const results = await Promise.all(pods.map(({ address }) => askPods(command, address)));
  return results.reduce((sum, result) => sum + result, 0);
}
