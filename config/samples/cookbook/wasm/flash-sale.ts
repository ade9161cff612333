import { now, parameter, random, request, response, shared } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  if (now() < Date.parse(parameter('startTime')).getTime()) {
    response.setText('not start yet.\n');
    return 1;
  }
  const customer = 'id/' + request.header('Authorization');
  if (shared.getString(customer) == 'true') return 0;
  const hasRoom = shared.countKeys('id/') < I32.parseInt(parameter('maxPermission'));
  if (hasRoom && random() >= parseFloat(parameter('blockRatio', '0'))) {
    shared.putString(customer, 'true');
    return 0;
  }
  response.setText('sold out.\n');
  return 2;
}
