import { parameter, request } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

export function wasm_run(): i32 {
  const user = request.header('X-User');
  request.addHeader('Wasm-Added', user == '' ? 'I was added by WebAssembly' : 'I was added by WebAssembly for ' + user);
  const name = parameter('headerName');
  if (name != '') request.setHeader(name, parameter('headerValue'));
  return 0;
}
