// HTTP/3. Its code and the QUIC module are loaded with the first listener that has it.
//
//   UDP ─▶ transport/ (quic/ as WebAssembly) ─▶ protocol/ ─▶ Exchange

import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import type { Transport, TransportOwner } from '#proxy/listeners/transport.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import type { Staged } from '#proxy/runtime/worker/staged.ts';
import { registerStats } from './stats.ts';

export const http3: ProxyFeature = {
  start({ metrics, serving }) {
    registerStats(metrics, serving.runtime.memory.arena);
    return Promise.resolve({});
  },
  thread(context) {
    let loading: Promise<Staged> | null = null;
    let open: ((content: ListenerContent, owner: TransportOwner) => Transport) | null = null;
    const load = async (): Promise<Staged> => {
      try {
        open = await (await import('./transport/load.ts')).loadHttp3(context);
      } catch (error) {
        loading = null;
        context.log.error({ err: error }, 'cannot load HTTP/3; its ports serve TCP only');
      }
      return { commit() {}, discard() {} };
    };
    return {
      prepare: (unit) => (unit.kind === 'listener' && unit.content.http3 === true ? (loading ??= load()) : null),
      transport: (content, owner) => (content.http3 === true ? open?.(content, owner) : undefined),
    };
  },
};
