// Logs and traces.

import { type Feature, meaningless, unsupported, works } from '../feature.ts';

const tracing = unsupported('the gateway creates no spans; it passes trace headers on, so let the backend create them');

export const observability: Feature = {
  title: 'Logs and traces',
  keys: {
    'enable-access-log': works(),
    'enable-rewrite-log': meaningless('`easegress explain` shows the filters of a request'),
    'enable-opentelemetry': tracing,
    'opentelemetry-trust-incoming-span': tracing,
    'opentelemetry-operation-name': tracing,
  },
  read(keys, route) {
    if (keys.flag('enable-access-log') === false) route.steps.unshift({ do: [{ accessLog: false }] });
    if (keys.flag('enable-opentelemetry') === false) keys.judge('enable-opentelemetry', 'works', '');
  },
};
