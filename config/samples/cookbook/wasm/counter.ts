import { response, shared } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  const count = shared.addInteger('counter', 1);
  response.setText('number of requests is ' + count.toString());
  return 0;
}
