// Envoy with its overload manager. Envoy's own CPU monitor reads the control group at the root of /sys/fs/cgroup, which
// is only Envoy's group inside a container. The benchmark therefore measures the used share of the quota, and injects it.

import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Contestant } from '../compare/contestant.ts';
import { envoy } from '../peers/envoy.ts';
import type { Peer } from '../peers/peer.ts';
import { preciseCpuMicros } from '../processes.ts';
import type { Cgroup } from './cgroup.ts';

const types = 'type.googleapis.com/envoy.extensions.resource_monitors';
const [heap, cpu] = ['fixed_heap', 'injected_resource'].map((name) => `envoy.resource_monitors.${name}`);
const refreshMs = 250;
const cpuFileOf = (logFile: string): string => path.join(path.dirname(logFile), 'cpu-share');

export function managedEnvoy(heapBytes: number): Peer {
  const heapAbove = (value: number) => ({ name: heap, threshold: { value } });
  const cpuRamp = { name: cpu, scaled: { scaling_threshold: 0.8, saturation_threshold: 1 } };
  return {
    ...envoy,
    prepare(args) {
      const filename = cpuFileOf(args.logFile);
      writeFileSync(filename, '0');
      const manager = {
        refresh_interval: `${refreshMs / 1000}s`,
        resource_monitors: [
          {
            name: heap,
            typed_config: { '@type': `${types}.fixed_heap.v3.FixedHeapConfig`, max_heap_size_bytes: heapBytes },
          },
          { name: cpu, typed_config: { '@type': `${types}.injected_resource.v3.InjectedResourceConfig`, filename } },
        ],
        actions: [
          { name: 'envoy.overload_actions.shrink_heap', triggers: [heapAbove(0.9)] },
          { name: 'envoy.overload_actions.stop_accepting_requests', triggers: [heapAbove(0.95), cpuRamp] },
        ],
      };
      return [...envoy.prepare(args), '--config-yaml', JSON.stringify({ overload_manager: manager })];
    },
  };
}

/** Until disposal, tells Envoy which share of the group's quota it has used in about the last second. */
export function injectCpuShare(gateway: Contestant, group: Cgroup): Disposable {
  const file = cpuFileOf(gateway.logFile);
  const publish = (share: number): void => {
    // Envoy only notices a file that is moved into place.
    writeFileSync(`${file}.new`, share.toFixed(3));
    renameSync(`${file}.new`, file);
  };
  let [share, before] = [0, preciseCpuMicros(gateway.pid)];
  const timer = setInterval(() => {
    const micros = preciseCpuMicros(gateway.pid);
    share += ((micros - before) / refreshMs / (group.millicores ?? Number.POSITIVE_INFINITY) - share) / 4;
    before = micros;
    publish(Math.min(1, share));
  }, refreshMs);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      publish(0);
    },
  };
}
