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

/** Throws unless the text has a date, a time and a zone. `Date.parse` alone would skip whatever it cannot read. */
function parseTime(text: string): i64 {
  const time = text.replace(' ', 'T');
  let shape = '';
  for (let at = 0; at < time.length; at++) shape += '0123456789'.includes(time.charAt(at)) ? '0' : time.charAt(at);
  shape = shape.replace('+00:00', 'Z').replace('-00:00', 'Z');
  if (!['0000-00-00T00:00Z', '0000-00-00T00:00:00Z', '0000-00-00T00:00:00.000Z'].includes(shape)) refuseTime(text);
  // `Date.parse` would turn a month 13 or an hour 25 into another day.
  const withoutZone = time.slice(0, time.endsWith('Z') ? -1 : -6);
  if (!Date.parse(withoutZone).toISOString().startsWith(withoutZone)) refuseTime(text);
  if (!time.endsWith('Z') && (time.slice(-5) > '14:00' || time.slice(-2) > '59')) refuseTime(text);
  return Date.parse(time).getTime();
}

function refuseTime(text: string): void {
  throw new Error('startTime is "' + text + '"; write it as 2030-11-29T09:00:00Z or 2030-11-29T09:00:00+01:00');
}

// The first request sets this. An error while loading would keep the former start in force, instead of closing the sale.
let startTime: i64 = -1;

export function wasm_run(): i32 {
  if (startTime == -1) startTime = parseTime(parameter('startTime'));
  if (now() < startTime) {
    response.setText('not start yet.\n');
    return 1;
  }
  // Customers without a name would all share one place. A template prints `<no value>` for a missing claim.
  const name = request.header('Authorization');
  if (name == '' || name == '<no value>') {
    response.setStatus(401);
    response.setText('unknown customer.\n');
    return 3;
  }
  const customer = 'id/' + name;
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
