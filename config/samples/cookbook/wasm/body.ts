import { response } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  response.setHeader('Content-Type', 'text/plain');
  response.setText('I have a new body now');
  return 0;
}
