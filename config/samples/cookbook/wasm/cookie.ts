import { request } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  if (request.cookie('wasm') == '') request.addCookie('wasm', '2021-07-29');
  return 0;
}
