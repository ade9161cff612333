import type { PathTracing } from '#proxy/common/contract/units/tracing.ts';
import { type Feature, meaningless, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { originOf } from '../origins.ts';

export const observability: Feature = {
  title: 'Logs and traces',
  keys: {
    'enable-access-log': works(),
    'enable-rewrite-log': meaningless('`easegress explain` shows the filters of a request'),
    'enable-opentelemetry': works('', { global: true }),
    'opentelemetry-trust-incoming-span': works('', { global: true }),
    'opentelemetry-operation-name': works('', { global: true }),
  },
  read(keys, route) {
    if (keys.flag('enable-access-log') === false)
      route.steps.unshift({ do: [{ accessLog: false }], origin: originOf('enable-access-log') });
    const tracing = readTracing(keys);
    if (Object.keys(tracing).length > 0) route.tracing = tracing;
  },
};

function readTracing(keys: Keys): PathTracing {
  const enabled = keys.flag('enable-opentelemetry');
  const trustIncoming = keys.flag('opentelemetry-trust-incoming-span');
  const spanName = keys.line('opentelemetry-operation-name');
  const hasVariables = spanName?.includes('$') === true;
  if (hasVariables) {
    keys.setVerdict(
      'opentelemetry-operation-name',
      'differs',
      'has variables, so spans are named by method and route instead',
    );
  }
  return {
    ...(enabled === undefined ? {} : { enabled }),
    ...(trustIncoming === undefined ? {} : { trustIncoming }),
    ...(spanName === undefined || hasVariables ? {} : { spanName }),
  };
}
