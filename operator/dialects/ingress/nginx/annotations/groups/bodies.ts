// The size of request bodies, and nginx's buffers, which have no equivalent because bodies are streamed.

import { type Feature, meaningless, works } from '../feature.ts';

const streamed = meaningless('bodies are streamed, without buffers or temporary files');

export const bodies: Feature = {
  title: 'Bodies and buffers',
  keys: {
    'proxy-body-size': works('the default is `1m` for the class `nginx`, otherwise no limit', { global: true }),
    'proxy-buffer-size': meaningless('response headers may always have 250 KiB'),
    'client-body-buffer-size': streamed,
    'proxy-request-buffering': streamed,
    'proxy-buffering': streamed,
    'proxy-buffers-number': streamed,
    'proxy-busy-buffers-size': streamed,
    'proxy-max-temp-file-size': streamed,
  },
  read(keys, route) {
    route.maxBodySize = keys.size('proxy-body-size') ?? (keys.context.isNginxClass ? 1024 * 1024 : 0);
  },
};
