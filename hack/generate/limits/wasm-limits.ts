// The rows of the limits page for WasmHost.

import { dataLimits } from '#proxy/common/contract/reports/shared-data.ts';
import { maxModuleBytes } from '#proxy/filters/wasm-host/abi.ts';
import { maxHttpCalls } from '#proxy/filters/wasm-host/proxy-wasm/http-calls.ts';
import { wasmHostSchema } from '#proxy/filters/wasm-host/schema.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';

export function wasmRows(size: (bytes: number) => string): (readonly [string, string, string, string])[] {
  const { timeout, maxMemoryMiB } = wasmHostSchema.spec.parse({ code: 'a.wasm' });
  const { keys, bytes, keyBytes, valueBytes, stores, storesPerTenant } = dataLimits;
  const fails = '500, `wasmError`';
  return [
    [
      'size of a WebAssembly module from a URL, or after decompression',
      size(maxModuleBytes),
      'none',
      'it is not loaded',
    ],
    ['body that is buffered for a WebAssembly module', size(maxWholeBody), 'none', '413, or 500 for a response'],
    ['CPU time of a WebAssembly run', timeout, '`timeout`, up to 1s', fails],
    ['memory of a WebAssembly module, in each data thread', `${maxMemoryMiB} MiB`, '`maxMemoryMiB`', fails],
    [
      'open HTTP calls of a proxy-wasm module, in each data thread',
      maxHttpCalls.toLocaleString('en'),
      'none',
      'the module is told of a failure',
    ],
    [
      'shared data of a WebAssembly filter: keys; size; one key; one value',
      [keys.toLocaleString('en'), size(bytes), size(keyBytes), size(valueBytes)].join('; '),
      'none',
      fails,
    ],
    [
      'WebAssembly filters with shared data: in a proxy; in a namespace of a cluster',
      `${stores}; ${storesPerTenant}`,
      'none',
      'proxies reject the pipeline',
    ],
  ];
}
