// The main thread's part of logins: it relays the calls by which data threads share token refreshes with the fleet.

import { type RefreshCall, type RefreshReply, withoutLeader } from '#proxy/common/contract/reports/login-refreshes.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';

export const logins: ProxyFeature = {
  start({ serving }) {
    const { fleet, threads } = serving.runtime;
    // All threads get the reply, and the thread that waits for it recognises its ID.
    const reply = (message: RefreshReply | null): void => {
      if (message !== null) void threads.ask('refreshReply', message);
    };
    fleet.onRefreshReply = reply;
    threads.listeners.set('refreshCall', (call: RefreshCall) => {
      if (fleet.sendRefreshCall?.(call) !== true) reply(withoutLeader(call));
    });
    return Promise.resolve({});
  },
};
