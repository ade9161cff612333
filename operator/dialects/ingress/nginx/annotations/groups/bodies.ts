// Annotations for the size and the buffering of request bodies. nginx's response buffers have no equivalent, because
// responses are always streamed.

import { type Feature, meaningless, works } from '../feature.ts';

/** The default of `proxy-body-size` in the class `nginx`, in bytes. */
export const nginxMaxBody = 1024 * 1024;

const streamed = meaningless('response bodies are streamed, without buffers or temporary files');

export const bodies: Feature = {
  title: 'Bodies and buffers',
  keys: {
    'proxy-body-size': works('', { global: true }),
    'proxy-buffer-size': meaningless('response headers may always have 250 KiB'),
    'client-body-buffer-size': meaningless('a buffered request body stays in memory up to 64 KiB'),
    'proxy-request-buffering': works('', { global: true }),
    'proxy-buffering': meaningless(
      'response bodies are streamed either way; only `limit-rate` and `proxy_cache` need the value `on`',
    ),
    'proxy-buffers-number': streamed,
    'proxy-busy-buffers-size': streamed,
    'proxy-max-temp-file-size': streamed,
  },
  read(keys, route) {
    route.maxBodySize = keys.size('proxy-body-size') ?? (keys.context.isNginxClass ? nginxMaxBody : 0);
    const isGrpc = /^grpcs?$/i.test(keys.text('backend-protocol') ?? '');
    const buffers = keys.flag('proxy-request-buffering');
    if (buffers !== undefined || isGrpc) route.decided.push('bufferRequests');
    if ((buffers ?? keys.context.isNginxClass) && !isGrpc) route.pool.bufferRequests = true;
  },
};
