import { request } from './easegress';
export { wasm_alloc, wasm_free, wasm_init } from './easegress';

function systemOf(agent: string): string {
  if (agent.includes('Android')) return 'Android';
  if (agent.includes('iPhone') || agent.includes('iPad')) return 'iOS';
  if (agent.includes('Macintosh')) return 'MacOS';
  if (agent.includes('Windows')) return 'Windows';
  return agent.includes('Linux') ? 'Linux' : 'Other';
}

export function wasm_run(): i32 {
  // This also replaces what the client claims.
  request.setHeader('X-UA-OS', systemOf(request.header('User-Agent')));
  return 0;
}
