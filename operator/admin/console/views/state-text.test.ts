import { expect, it } from 'vitest';
import type { ReportedState } from '#proxy/common/contract/reports/live-state.ts';
import { stateText } from './state-text.ts';

const state: ReportedState = {
  unit: 'broker/shop/iot',
  kind: 'broker',
  object: 'MQTTProxy shop/iot',
  pool: '',
  subject: 'broker at proxy-1',
  state: 'refusing clients',
  degraded: true,
  until: null,
  reason: '',
  proxies: 1,
  hosts: ['proxy-1'],
};

it('names the proxy of a broker only to viewers who may see proxies', () => {
  const text = (proxies: boolean): string => stateText({ rights: { proxies }, now: () => 0 }, state, 2);
  expect(text(false)).toBe('MQTTProxy shop/iot: broker is refusing clients');
  expect(text(true)).toContain('broker at proxy-1 is refusing clients on 1 of 2 proxies');
});
