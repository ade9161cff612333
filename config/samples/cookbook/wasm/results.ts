import { request, response } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  if (request.header('Authorization') != '') return 0;
  response.setStatus(401);
  return 1;
}
