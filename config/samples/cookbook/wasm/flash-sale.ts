import { now, parameter, random, request, response, shared } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

// The limits of shared data. A write beyond them would fail the request, so a full store means that the sale is sold out.
const maxKeys = 20000;
const maxKeyBytes = 2048;
const maxBytes = 4 * 1024 * 1024;
// Each value takes at least 20 bytes.
const valueBytes = 20;

function fits(keyBytes: i32): bool {
  // The counter `bytes` needs a key and a value too.
  const used = shared.getInteger('bytes') + 'bytes'.length + valueBytes;
  return keyBytes <= maxKeyBytes && shared.countKeys('id/') < maxKeys - 1 && used + keyBytes + valueBytes <= maxBytes;
}

export function wasm_run(): i32 {
  if (now() < Date.parse(parameter('startTime')).getTime()) {
    response.setText('not start yet.\n');
    return 1;
  }
  const customer = 'id/' + request.header('Authorization');
  if (shared.getString(customer) == 'true') return 0;
  const keyBytes = String.UTF8.byteLength(customer);
  const hasRoom = fits(keyBytes) && shared.countKeys('id/') < I32.parseInt(parameter('maxPermission'));
  if (hasRoom && random() >= parseFloat(parameter('blockRatio', '0'))) {
    shared.addInteger('bytes', keyBytes + valueBytes);
    shared.putString(customer, 'true');
    return 0;
  }
  response.setText('sold out.\n');
  return 2;
}
